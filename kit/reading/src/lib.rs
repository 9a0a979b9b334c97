//! Decodes and normalizes text input. The tools open their users' files and pipes with this crate.
//!
//! [`Text`] handles the encoding of the whole file: gzip, UTF-16, a byte order mark.
//! [`undecorated`] strips colours, and the prefixes of CI and of containers, from a line of output.

mod log_prefixes;
mod text;

pub use log_prefixes::undecorated;
pub use text::{Text, read, read_all, read_to_string};
