//! Files that contain one value each, and that a crash cannot tear.

use std::io;

use labrpc::codec::{decode, encode};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::disk::Disk;

/// Replaces a file. A crash can cut the write short, but not the rename.
pub(crate) fn save(disk: &dyn Disk, file: &str, value: &impl Serialize) -> io::Result<()> {
    let draft = format!("{file}.new");
    disk.write(&draft, &encode(value))?;
    disk.rename(&draft, file)
}

/// Returns what `save` has written, or `None` if there is no such file.
pub(crate) fn load<T: DeserializeOwned>(disk: &dyn Disk, file: &str) -> io::Result<Option<T>> {
    disk.read(file)?.map(|bytes| decode(&bytes).map_err(io::Error::other)).transpose()
}
