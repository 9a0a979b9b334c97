//! Runs the applications in other engines. This module implements the Hadoop
//! Streaming protocol, with which Apache Hadoop and Apache Spark run programs.
//!
//! ```text
//!  lines of a split ──> mrapp map ──> KEY tab VALUE ──> the engine sorts and splits
//!  KEY tab RESULT <── mrapp reduce <── KEY tab VALUE, keys ascending <──┘
//! ```
//!
//! * Map gets all lines of its standard input as one text. The engine passes the
//!   name of the input in `mapreduce_map_input_file`.
//! * A line is split at its first tab, so that values may contain tabs. A line
//!   without a tab is a key with an empty value. Empty lines are skipped, and a line may end
//!   in CR LF.
//! * The engine decides the order of a key's values. Only this crate's coordinator
//!   and workers keep the order of the inputs.
//! * A tab in a key is an error, and so is a line end in a key or a value. Escaping
//!   them would change the order of the keys, and other programs in the pipeline
//!   would not know the escapes.

mod map;
mod pair;
mod reduce;

pub use map::map;
pub use pair::StreamError;
pub use reduce::reduce;
