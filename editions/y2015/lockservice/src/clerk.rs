//! The lock service's client, which calls the primary and falls back to the backup.

use std::sync::atomic::{AtomicU64, Ordering};

use labrpc::ClientEnd;

use crate::messages::{Action, LockServerClient, Request};

/// A client's access to the service. Make only one call at a time on a clerk.
#[derive(Debug)]
pub struct Clerk {
    primary: LockServerClient,
    backup: LockServerClient,
    /// Identifies this clerk in its requests.
    id: u64,
    /// The number of the clerk's last request.
    sequence: AtomicU64,
}

impl Clerk {
    /// Creates a clerk from its connections to the two servers.
    pub fn new(primary: ClientEnd, backup: ClientEnd) -> Self {
        Clerk {
            primary: LockServerClient::new(primary),
            backup: LockServerClient::new(backup),
            id: rand::random(),
            sequence: AtomicU64::new(0),
        }
    }

    /// Takes a lock. Returns `false` if the lock was held already, or if both servers have
    /// failed.
    pub fn lock(&self, name: &str) -> bool {
        self.call(Action::Lock, name)
    }

    /// Frees a lock, even if another client holds it. Returns `false` if the lock was free
    /// already, or if both servers have failed.
    pub fn unlock(&self, name: &str) -> bool {
        self.call(Action::Unlock, name)
    }

    fn call(&self, action: Action, name: &str) -> bool {
        // The ordering `Relaxed` is enough: a clerk makes one call at a time, so no other
        // thread changes the number.
        let sequence = self.sequence.fetch_add(1, Ordering::Relaxed) + 1;
        let request = Request { action, lock: name.to_owned(), clerk: self.id, sequence };
        // The network loses no messages. So a server that does not reply has failed.
        let execute = |server: &LockServerClient| server.execute(&request)?.ok();
        execute(&self.primary).or_else(|| execute(&self.backup)).unwrap_or(false)
    }
}
