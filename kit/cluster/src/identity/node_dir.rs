//! Opens a node's directory, and verifies it against a marker file.
//!
//! The marker `disk-of-NODE` is next to the directory, and holds the disk's ID and boot count. It
//! lets a node with a lost, foreign or stale directory exit immediately, even when all peers are
//! down or have lost their data too.

use std::fs;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, Result};
use labdisk::Disk;
use labrt::storage::Persister;

use super::{Roster, Stamp, random_id};
use crate::data_dir::{DataDir, MARKER_PREFIX, io_context};
use crate::layout::Layout;
use crate::node;

/// The exit code of a node that has the wrong disk and leaves the repair hint to its supervisor.
pub(crate) const EXIT_WRONG_DISK: i32 = 3;

/// The repair hint for a group without a majority of intact disks.
pub(crate) const RECOVERY_HINT: &str =
    "restore a backup of the whole cluster, or `recover` from one intact folder";

/// Explains how to repair a node with the wrong disk. `has_majority` is whether the rest of its
/// group can elect a leader to copy from, if that is known.
pub(crate) fn repair_hint(name: &str, has_majority: Option<bool>) -> String {
    let repair = match has_majority {
        Some(true) => format!("run `replace {name}`"),
        Some(false) => RECOVERY_HINT.to_owned(),
        None => {
            format!("run `replace {name}` if most of its group is intact, or else {RECOVERY_HINT}")
        }
    };
    format!("put the right folder back, or {repair}")
}

/// A node's directory and its marker file.
pub(crate) struct NodeDir {
    pub(crate) layout: Layout,
    pub(crate) node: usize,
    /// False under a supervisor, which knows the state of the other nodes.
    pub(crate) prints_repair_hint: bool,
    folder: PathBuf,
    marker: PathBuf,
}

impl NodeDir {
    pub(crate) fn new(layout: &Layout, node: usize, dir: &DataDir) -> Self {
        let name = layout.name(node);
        let folder = dir.0.join(&name);
        let marker = dir.0.join(format!("{MARKER_PREFIX}{name}"));
        NodeDir { layout: layout.clone(), node, prints_repair_hint: true, folder, marker }
    }

    /// Opens the disk and records a boot. Exits the process if the disk contradicts the marker.
    pub(super) fn open(&self) -> Result<(Stamp, Arc<Disk>, Persister)> {
        let marker = self.read_marker()?;
        if marker.is_some() && !Disk::exists(&self.folder) {
            self.exit_wrong_disk("has lost its data");
        }
        let mut stamp = Stamp::for_empty_disk(random_id()?);
        let owner = self.layout.identity(self.node);
        let (disk, persister) = Disk::open_stamped(&self.folder, &owner, |found| {
            match found {
                None => {}
                // Assume that a legacy journal, which has no stamp, belongs to this node.
                Some("") => {
                    stamp.roster = Roster::with_size(self.layout.nodes().len());
                    stamp.roster.add_first_disk(self.node, stamp.disk);
                }
                Some(text) => stamp = Stamp::parse(text).context("the data is from a newer kit")?,
            }
            if let Some(marker) = &marker {
                self.check_marker(&stamp, marker);
            }
            stamp.starts += 1;
            if stamp.has_joined() {
                stamp.roster.add_boot(self.node, random_id()?);
            }
            anyhow::Ok(stamp.to_string())
        })?;
        if stamp.has_joined() {
            self.write_marker(&stamp)?;
        }
        Ok((stamp, disk, persister))
    }

    /// Writes a new disk with the state of a peer.
    pub(crate) fn import_state(&self, stamp: &Stamp, state: &[u8]) -> Result<()> {
        Disk::import(&self.folder, &self.layout.identity(self.node), stamp.to_string(), state)?;
        self.write_marker(stamp)
    }

    fn check_marker(&self, stamp: &Stamp, marker: &Stamp) {
        let problem = if stamp.disk != marker.disk {
            "is not the disk that this node had"
        } else if stamp.starts < marker.starts || !stamp.has_joined() {
            "is an old copy"
        } else {
            return;
        };
        self.exit_wrong_disk(&format!("{problem}, says {}", self.marker.display()))
    }

    fn read_marker(&self) -> Result<Option<Stamp>> {
        let bytes = match fs::read(&self.marker) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            read => read.with_context(|| io_context("read", &self.marker))?,
        };
        let stamp = Stamp::parse(&String::from_utf8_lossy(&bytes));
        stamp.map(Some).with_context(|| format!("{} is damaged: delete it", self.marker.display()))
    }

    pub(super) fn write_marker(&self, stamp: &Stamp) -> Result<()> {
        let marker = Stamp { roster: Roster::default(), ..*stamp };
        Ok(labdisk::write_file(&self.marker, &format!("{marker}\n"))?)
    }

    /// Exits the process because the peers reject its disk.
    pub(super) fn exit_rejected(&self, problem: &str) -> ! {
        // The marker would reject the correct disk. If removal fails, that later error names it.
        let _ = fs::remove_file(&self.marker);
        self.exit_wrong_disk(problem)
    }

    fn exit_wrong_disk(&self, problem: &str) -> ! {
        let line = format!("{} {problem}", self.folder.display());
        if !self.prints_repair_hint {
            node::fatal_with_code(EXIT_WRONG_DISK, &line);
        }
        let has_majority = if self.layout.group_size <= 2 { Some(false) } else { None };
        node::fatal(&format!("{line}: {}", repair_hint(&self.layout.name(self.node), has_majority)))
    }
}
