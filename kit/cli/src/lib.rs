//! The input of the kit's programs: command lines, users' files and pipes, and browsers' requests.
//!
//! This crate is internal to the kit, and may change in any release.
//!
//! [`parse`] reads a command line. [`Text`] and [`read`] handle gzip, UTF-16 and a byte order mark.
//! [`undecorated`] strips colours, and the prefixes of CI and of containers, from a line of output.

pub mod http;

mod arguments;
mod log_prefixes;
mod text;

pub use arguments::{duration, matches, one_line, parse, parse_checked, without_credentials};
pub use log_prefixes::undecorated;
pub use text::{Text, read, read_all, read_to_string};
