//! Reads text as people save it. The tools open their users' files and pipes with this crate.
//!
//! [`Text`] undoes what has happened to the whole file: gzip, UTF-16, a byte order mark.
//! [`undecorated`] undoes what has happened to each line of a program's output: colours, and the
//! prefixes of CI and of containers.

mod decorations;
mod gzip;
mod refused;
mod text;
mod utf16;

pub use decorations::undecorated;
pub use text::{Text, read, read_to_string};
