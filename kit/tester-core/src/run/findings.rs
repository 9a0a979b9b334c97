//! Attaches a structured [`Finding`] to each failure: its kind and its evidence.
//!
//! A check states both with the macros here. All other failures get their finding from
//! [`labrt::Cause`]. Nothing reads a message, so a check may word it freely.
//!
//! A message states only what the check observed. A possible cause goes into the `hint` field.

use std::sync::Arc;

use labrt::{Cause, Failure, Waiter};
use record::{FailureKind, Finding};

/// Builds a [`Finding`] from a [kind](crate::FailureKind) and evidence fields. Each field names a
/// method of `Finding`, and its value is only borrowed.
///
/// ```
/// let (index, first, second) = (7, 0, 2);
/// let finding = tester::finding!(Disagreement { index, servers: [first, second] });
/// assert_eq!((finding.index, finding.servers), (Some(7), vec![0, 2]));
/// ```
#[macro_export]
macro_rules! finding {
    ($kind:ident $({ $($field:ident $(: $value:expr)?),* $(,)? })?) => {
        $crate::Finding::new($crate::FailureKind::$kind)
            .check(file!(), line!())
            $($(.$field($crate::finding!(@first $($value,)? $field)))*)?
    };
    (@first $value:expr $(, $name:expr)?) => {
        &$value
    };
}

/// Fails the test as `panic!` does, with a [`finding!`](crate::finding!) for the tools.
///
/// The tester groups failures without a known cause by the first line of their message.
///
/// ```should_panic
/// tester::fail!(NoProgress { waiting: "a leader" }, "no leader after {} seconds", 5);
/// ```
#[macro_export]
macro_rules! fail {
    ($kind:ident $({ $($fields:tt)* })?, $($message:tt)+) => {
        $crate::raise($crate::finding!($kind $({ $($fields)* })?), format!($($message)+))
    };
}

/// Checks a condition as `assert!` does. If it is false, the rest goes to [`fail!`](crate::fail!).
///
/// ```
/// let (rpcs, limit) = (12, 30);
/// tester::ensure!(rpcs <= limit, TooCostly { expected: limit, found: rpcs }, "{rpcs} RPCs");
/// ```
#[macro_export]
macro_rules! ensure {
    ($condition:expr, $($failure:tt)+) => {{
        let holds: bool = $condition;
        if !holds {
            $crate::fail!($($failure)+);
        }
    }};
}

/// Checks that a value equals the expected one. Both become evidence and end the message; for long
/// values, the difference comes first. The default message is the first expression.
///
/// ```
/// let (key, value) = ("k", "ab");
/// tester::ensure_eq!(value, "ab", WrongResult { key }, "get({key:?})");
/// ```
#[macro_export]
macro_rules! ensure_eq {
    ($found:expr, $expected:expr, $kind:ident $({ $($fields:tt)* })? $(,)?) => {
        $crate::ensure_eq!($found, $expected, $kind $({ $($fields)* })?, "{}", stringify!($found))
    };
    ($found:expr, $expected:expr, $kind:ident $({ $($fields:tt)* })?, $($message:tt)+) => {
        match (&$found, &$expected) {
            (found, expected) if *found == *expected => {}
            (found, expected) => $crate::raise(
                $crate::finding!($kind $({ $($fields)* })?).expected(expected).found(found),
                $crate::unequal(format_args!($($message)+), &expected, &found),
            ),
        }
    };
}

/// Fails the test and ends the calling thread, as [`fail!`](crate::fail!) does.
///
/// # Panics
///
/// Always, with this message.
#[track_caller]
pub fn raise(finding: Finding, message: String) -> ! {
    Cause::Own(Arc::new(finding)).raise(message)
}

/// Returns the tester's own value in a cause, if it has this type.
pub fn downcast<T: 'static>(cause: &Cause) -> Option<&T> {
    match cause {
        Cause::Own(value) => value.downcast_ref(),
        _ => None,
    }
}

/// Returns the finding of a failure that labrt has reported.
pub fn from_cause(failure: &Failure, cause: &Cause) -> Finding {
    match cause {
        Cause::Deadlock(threads) => with_waiters(FailureKind::Deadlock, threads),
        Cause::TimeLimit(threads) => with_waiters(FailureKind::TimeLimit, threads),
        Cause::TooManyThreads => Finding::new(FailureKind::TooManyThreads),
        _ => downcast(cause).cloned().unwrap_or_else(|| from_panic(failure)),
    }
}

pub(crate) fn with_waiters(kind: FailureKind, threads: &[Waiter]) -> Finding {
    let mut servers = Vec::from_iter(threads.iter().filter_map(|thread| thread.server));
    servers.sort_unstable();
    servers.dedup();
    let mut finding = Finding::new(kind).servers(servers);
    finding.threads = threads.iter().map(|thread| thread.thread.into()).collect();
    finding.places = threads.iter().map(|thread| thread.place.clone()).collect();
    threads.iter().fold(finding, |finding, thread| finding.waiting(&thread.text))
}

/// Returns the finding of a plain panic. One in a folder `tests` is an assertion of the test.
pub fn from_panic(failure: &Failure) -> Finding {
    let place = failure.location.as_deref().unwrap_or_default();
    let folder_of_code = place.split(['/', '\\']).rfind(|name| ["src", "tests"].contains(name));
    match failure.todo() {
        Some(task) => Finding::new(FailureKind::Todo).waiting(task),
        None if folder_of_code == Some("tests") => Finding::new(FailureKind::Assertion),
        None => Finding::new(FailureKind::Panic),
    }
}
