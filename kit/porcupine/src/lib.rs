//! Porcupine: checks whether a concurrent history is linearizable.
//!
//! Clients of a service call operations that overlap. A history is
//! *linearizable* (Herlihy and Wing, 1990) if each operation seems to take
//! effect at one instant between its call and its return. This is the case if
//! the operations can be put into an order that agrees with real time, and if a
//! single client that calls them in this order could get the same outputs.
//!
//! ```text
//! client 0  |------- put("x", "1") -------|
//! client 1     |-- get("x") -> "1" --|
//! client 2                              |-- get("x") -> "" --|     not linearizable
//! ```
//!
//! The call of client 2 starts after the call of client 1 has returned, so
//! client 2 must not read an older value. Tests that check only final values do
//! not find this bug, but a linearizability checker does.
//!
//! ```
//! use porcupine::kv::{KvInput, KvModel, KvOutput};
//! use porcupine::{Limits, Operation, Verdict, check_operations};
//!
//! let put = |value: &str| KvInput::Put { key: "x".into(), value: value.into() };
//! let get = || KvInput::Get { key: "x".into() };
//! let read = |value: &str| KvOutput::Value(value.into());
//! let history = [
//!     Operation { client: 0, input: put("1"), call: 0, output: KvOutput::Nothing, ret: 31 },
//!     Operation { client: 1, input: get(), call: 3, output: read("1"), ret: 25 },
//!     Operation { client: 2, input: get(), call: 28, output: read(""), ret: 50 },
//! ];
//! let report = check_operations(&KvModel, &history, Limits::NONE);
//! assert_eq!(report.verdict, Verdict::Illegal);
//! ```
//!
//! The binary `porcupine` checks histories in files; see the package
//! `porcupine-cli`.
//!
//! # The search
//!
//! A [`Model`] describes a service that executes one operation at a time: the
//! initial state, whether an output is legal in a state, and which state follows. The
//! checker searches for a legal order with the algorithm of Wing and Gong
//! (1993):
//!
//! 1. Put the calls and returns into a list, in the order of time. At equal
//!    times, calls come before returns, because two operations overlap if one
//!    starts at the moment when the other ends. (`entry_list.rs`)
//! 2. Go through the list. At a call, check whether the model allows the called
//!    operation next. If so, take the operation out of the list, and start
//!    again at the front.
//! 3. A return in the list shows that its operation has not taken effect,
//!    although it should have. So an earlier choice was wrong. Backtrack: put the last chosen
//!    operation back, and continue after its call. (`search.rs`)
//! 4. If the list is empty, the history is linearizable. If there is no choice
//!    left to undo, the history is not linearizable.
//!
//! The further search depends only on two things: the set of operations that
//! have taken effect, and the resulting state. This pair is a *configuration*.
//! The search visits each configuration only once (Lowe, 2017): it rejects a
//! choice that leads to a configuration that it has already visited. The search
//! makes no random choices. So the number of its steps depends only on the
//! history and the model, and tests pin this number. (`cache.rs`, `bitset.rs`)
//!
//! A history is linearizable if, for each object, the operations on this object
//! are linearizable. So a model may [partition](Model::partition) the history,
//! for example by key (Horn and Kroening, 2015). Some partitions are *refuted*
//! immediately: the search finds that they are not linearizable. Others take
//! forever. The checker therefore searches the partitions in turn, a few
//! hundred steps each, on one thread. The first refutation ends the check.
//! (`check.rs`)
//!
//! The problem is NP-complete, so a check may take very long. [`Limits`] end it
//! early. The steps and the memory of a check depend only on the history. So if
//! a check has only limits on steps and memory, another run with the same seed
//! has the same verdict.
//!
//! # Performance
//!
//! * Operations are numbered in the order of their calls. So a set of
//!   linearized operations usually contains all numbers up to some number, and
//!   a few more numbers in a short window after it. The checker copies, hashes
//!   and compares only the window.
//! * Values of the key/value model are [`Text`]s. The value after an append
//!   shares the storage of the value before it, so a new state needs memory
//!   only for the appended chunk. A comparison of two texts starts at their
//!   ends and goes backwards. It stops when the remaining parts are known to be
//!   equal. With a [`TextPool`], recorded values share storage in the same way.
//! * [`kv::ReadAwareKvModel`] knows which values a history reads. If the
//!   current value is not a prefix of any value that is read, no read can
//!   succeed before the next put. The model treats all such values as one
//!   state. So overlapping appends are cheap, even if there are many.
//! * The cache holds configurations in flat arrays. Its table holds four bytes
//!   of each hash. So a lookup of a new configuration usually reads only the
//!   table.
//!
//! # Output
//!
//! [`check_operations_verbose`] keeps the longest partial linearizations.
//! [`explain()`] names the first operation that cannot be linearized, and a [`Page`]
//! shows the history. The page is one HTML file. It has a lane for each client,
//! and a line through the operations that shows their order. Red strokes mark the
//! operations that could have come next, but whose outputs the model does not
//! allow. [`Annotation`]s show what happened to the servers and the network.
//!
//! # What the crate does not have
//!
//! * Threads within a search. [`check_operations`] uses one thread, so it takes the
//!   same steps in every run. Meanwhile the other cores can run tests with other
//!   seeds. [`check_operations_on_all_cores`] searches several partitions at the
//!   same time.
//! * Models that can be interrupted. The checker looks at its limits only between
//!   two steps of the model.
//! * Metadata of operations. The newer page of the Go program shows such
//!   metadata in addition to inputs and outputs.

mod bitset;
mod cache;
mod check;
mod client_order;
mod entry_list;
mod explain;
mod history;
pub mod kv;
pub mod log;
mod longest_linearizations;
mod model;
mod nondeterministic;
mod page;
mod parallel;
pub mod register;
mod report;
mod search;
mod text;
mod text_pool;
pub mod versioned;

pub use check::{Limits, check_events, check_operations, check_operations_verbose};
pub use client_order::InOrder;
pub use explain::explain;
pub use history::{EventError, EventKind, HistoryEvent, Operation, operations_of};
pub use model::{Model, partition_by_key};
pub use nondeterministic::{Nondeterministic, NondeterministicModel, States};
pub use page::{Annotation, Lane, Page};
pub use parallel::check_operations_on_all_cores;
pub use report::{Counts, PartitionReport, Report, Verdict};
pub use text::Text;
pub use text_pool::TextPool;
