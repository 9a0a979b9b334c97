//! Reads legacy test results: infers a failure's [`Finding`] from its message.
//!
//! Older records have a message but no finding. The patterns here match the wording in those
//! records, and must not change with the tester's messages. No other code parses a message.

use crate::FailureKind::{self, *};
use crate::Finding;
use crate::debug::string_at;

const TODO_PREFIX: &str = "not yet implemented: ";

const MESSAGE_PREFIXES: [(&str, FailureKind); 19] = [
    (TODO_PREFIX, Todo),
    ("history is not linearizable", WrongHistory),
    ("get(", WrongResult),
    ("get wrong value", WrongResult),
    ("missing element", WrongResult),
    ("duplicate element", WrongResult),
    ("wrong order for element", WrongResult),
    ("the value before the append", WrongResult),
    ("timeout: waited", NoProgress),
    ("deadlock: ", Deadlock),
    ("stuck: the thread ", Stuck),
    ("stack overflow in simulated thread", Stuck),
    ("stuck: ", TimeLimit),
    ("the virtual time limit", TimeLimit),
    ("test took longer than", TimeLimit),
    ("two runs of one seed differ", NotDeterministic),
    ("this test cannot run with", NotRun),
    ("timed out after", TimedOut),
    ("the run's report is", Forged),
];

/// Returns the finding of a failure that was recorded without one.
pub fn finding(message: &str) -> Finding {
    let line = message.lines().next().unwrap_or_default();
    let known = MESSAGE_PREFIXES.iter().find(|(prefix, _)| line.starts_with(prefix));
    let finding = Finding::new(known.map_or(Unknown, |&(_, kind)| kind));
    if let Some(task) = line.strip_prefix(TODO_PREFIX) {
        // MapReduce's tests have added advice to the task.
        return finding.waiting(task.split("; read ").next().unwrap_or(task));
    }
    let key = line.strip_prefix("get(").and_then(string_at);
    Finding { key: key.and_then(|key| serde_json::from_str(key).ok()), ..finding }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_messages_of_earlier_releases_have_kinds() {
        for (message, expected) in [
            ("get(\"a b\"): expected:\nx", Finding::new(WrongResult).key("a b")),
            ("history is not linearizable\nclient 0: get('6')", Finding::new(WrongHistory)),
            ("stuck: the thread computes", Finding::new(Stuck)),
            ("stuck: 3 threads wait for a lock", Finding::new(TimeLimit)),
            ("not yet implemented: 1: map; read a", Finding::new(Todo).waiting("1: map")),
            ("instance 0: S1 has decided \"1\"", Finding::new(Unknown)),
            ("", Finding::new(Unknown)),
        ] {
            assert_eq!(finding(message), expected, "{message}");
        }
    }
}
