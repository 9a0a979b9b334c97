//! Functions that print the output of this repository's binaries. All crates of
//! the repository may use this crate. It uses none of them. Because all labs depend on it, its
//! build script is what keeps two workspaces with one target folder from running each other's code.
//!
//! | output | function | if writing fails |
//! |---|---|---|
//! | a diagnostic, one line | [`error_line!`] | the program continues |
//! | a report of several lines | [`to_stderr`] | the program continues |
//! | data | [`to_stdout`], or a writer and [`data_written`] | the function returns an error, except if a pipe is closed |
//!
//! `eprintln!` and `println!` panic if the output is closed or its disk is
//! full. With these macros a full disk would end a running job, so
//! `clippy.toml` bans them.
//!
//! Diagnostics may quote text from outside the program, such as a file name, a
//! record, or another program's report. [`error_line!`] and [`to_stderr`]
//! escape the control characters in such text (see [`escaped`]), so that the
//! text cannot control the terminal. Data is written unchanged.

mod abbreviate;
mod diagnostic;
mod escape;
mod panic_hook;
mod portability;
mod quote;
mod stdout;
mod wrap;

pub use abbreviate::{GAP, readable, without_middle};
pub use abbreviate::{break_line, prefix, short_hash, truncated, with_hashed_middle};
#[doc(hidden)]
pub use diagnostic::print_error_line;
pub use diagnostic::{raw_to_captured_stderr, raw_to_stderr, to_captured_stderr, to_stderr};
pub use escape::{escape, escaped, escaped_lines, escaped_name};
pub use panic_hook::escape_panics;
pub use portability::{needs_unix, with_slashes};
pub use quote::{Shell, shell_quoted};
pub use stdout::{data_written, to_stdout};
pub use wrap::{MIN_COLUMNS, columns, wrap};
