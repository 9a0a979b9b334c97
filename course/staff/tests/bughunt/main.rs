//! Tests bughunt as a process, on a small workspace (`support.rs`).

#![cfg(unix)]

#[path = "../../../../scripts/tests/common/mod.rs"]
mod common;
mod hunt;
mod patches;
mod play;
mod stored_reports;
mod support;
mod verdicts;

/// Bugs of the small workspace: name, kind, old code, new code.
const TWO_LEADERS: (&str, &str, &str, &str) = ("two-leaders", "safety", "/ 2 + 1", "/ 2");
const VOTES_TWICE: (&str, &str, &str, &str) = ("votes-twice", "safety", "!voted", "true");
const SLOW_BUG: (&str, &str, &str, &str) = ("slow", "cost", "    10", "    1000");
