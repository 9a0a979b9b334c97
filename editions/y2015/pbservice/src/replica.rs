//! One server's view and data, and the logic of the primary and backup roles.
//!
//! No function here blocks. A server holds the replica's lock while it calls them, but never during
//! an RPC.

use viewservice::View;

use crate::database::Database;
use crate::messages::{PbError, Update, UpdateArgs, WriteArgs};

/// The state of a server.
#[derive(Debug, Default)]
pub(crate) struct Replica {
    me: String,
    /// A random number, which is different after a restart.
    pub(crate) incarnation: u64,
    /// The newest view that the server knows.
    view: View,
    /// The number of the last view whose data the server has. Every server has the data
    /// of view 0, which is empty.
    data_of: u64,
    /// The number of the last view that the server has confirmed to the view service.
    confirmed: u64,
    /// Whether the backup of the view has all data of this server. Only the primary uses
    /// this.
    is_backup_current: bool,
    data: Database,
}

/// An update, and the name of the backup that needs it.
pub(crate) struct BackupUpdate {
    pub(crate) backup: String,
    pub(crate) args: UpdateArgs,
}

impl Replica {
    /// Creates the state of a server that has just started.
    pub(crate) fn new(me: &str) -> Self {
        Replica { me: me.to_owned(), incarnation: rand::random(), ..Replica::default() }
    }

    /// The number for the next ping: that of the current view if the server has its data.
    /// An older number or 0 tells the view service that the server is not ready.
    pub(crate) fn data_of(&self) -> u64 {
        self.data_of
    }

    /// The view service has replied with `view` to a ping with the number `pinged`.
    pub(crate) fn pinged(&mut self, pinged: u64, view: View) {
        self.confirmed = pinged;
        self.learn(view);
    }

    /// Enters a view if it is newer than the server's view.
    fn learn(&mut self, view: View) {
        if view.viewnum <= self.view.viewnum {
            return;
        }
        let View { viewnum, primary, backup } = &view;
        log::debug!(
            target: "LEAD",
            "{} enters view {viewnum}: primary={primary} backup={backup}", self.me
        );
        // The primary of a view has the data of the view before it. If not, it has
        // restarted, and must never serve.
        if view.primary == self.me && self.data_of + 1 == view.viewnum {
            self.data_of = view.viewnum;
        }
        self.view = view;
        self.is_backup_current = false;
    }

    /// Fails unless the server may execute requests: it is the primary, it has the data,
    /// and the view service knows that.
    fn check_primary(&self) -> Result<(), PbError> {
        let View { viewnum, primary, .. } = &self.view;
        if *primary != self.me || self.confirmed != *viewnum {
            return Err(PbError::WrongServer);
        }
        assert_eq!(self.data_of, *viewnum, "a primary has confirmed a view without its data");
        Ok(())
    }

    /// Reads a key as the primary. The value is valid only after the backup has confirmed
    /// the update.
    pub(crate) fn get(&self, key: &str) -> Result<(Option<String>, Option<BackupUpdate>), PbError> {
        self.check_primary()?;
        Ok((self.data.get(key).cloned(), self.update(self.data.version(), None)))
    }

    /// Executes a write as the primary. The reply is valid only after the backup has
    /// confirmed the update.
    pub(crate) fn write(
        &mut self,
        write: WriteArgs,
    ) -> Result<(String, Option<BackupUpdate>), PbError> {
        self.check_primary()?;
        let version = self.data.version();
        let reply = self.data.write(&write);
        let is_new = self.data.version() > version;
        Ok((reply, self.update(version, is_new.then_some(write))))
    }

    /// Returns an update without a write, if this server is a primary with a backup.
    pub(crate) fn heartbeat(&self) -> Option<BackupUpdate> {
        self.check_primary().ok()?;
        self.update(self.data.version(), None)
    }

    /// Returns the update that makes the backup equal to this server, if there is a
    /// backup. `version` and `write` describe the last write.
    fn update(&self, version: u64, write: Option<WriteArgs>) -> Option<BackupUpdate> {
        if self.view.backup.is_empty() {
            return None;
        }
        let update = match self.is_backup_current {
            true => Update::Next { version, write },
            // The server asks the backup for its incarnation, because that is an RPC.
            false => Update::Everything { incarnation: 0, data: self.data.clone() },
        };
        let args = UpdateArgs { viewnum: self.view.viewnum, update };
        Some(BackupUpdate { backup: self.view.backup.clone(), args })
    }

    /// Records whether the backup of view `viewnum` has confirmed the last update.
    pub(crate) fn set_backup_current(&mut self, viewnum: u64, is_current: bool) {
        if self.view.viewnum == viewnum {
            self.is_backup_current = is_current;
        }
    }

    /// Executes an update as the backup. Returns whether this server is the sender's
    /// backup and has all its data now.
    ///
    /// The server must know the view from the view service. If it believed the sender, a
    /// restarted server could accept the data of an old view, and become the primary with
    /// old data.
    ///
    /// A late copy of an earlier update has a lower version. It changes nothing.
    pub(crate) fn accept(&mut self, UpdateArgs { viewnum, update }: UpdateArgs) -> bool {
        if self.view.viewnum != viewnum || self.view.backup != self.me {
            return false;
        }
        let has_data = self.data_of == viewnum;
        match update {
            Update::Everything { incarnation, .. } if incarnation != self.incarnation => false,
            Update::Everything { data, .. } => {
                if !has_data || data.version() > self.data.version() {
                    self.data = data;
                    self.data_of = viewnum;
                }
                true
            }
            Update::Next { version, write } => {
                if !has_data || version > self.data.version() {
                    return false;
                }
                if let Some(write) = write.filter(|_| version == self.data.version()) {
                    self.data.write(&write);
                }
                true
            }
        }
    }
}
