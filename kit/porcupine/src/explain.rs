//! Explains why a history is not linearizable.

use std::collections::BTreeSet;

use crate::report::{PartitionReport, Verdict};
use crate::{Model, Operation, Report};

/// Longer texts are truncated in the middle.
const MAX_TEXT_CHARS: usize = 200;

/// The characters kept at each end of a truncated text. Appends add to the end, so it keeps more.
const HEAD_TAIL_CHARS: (usize, usize) = (50, 120);

/// Describes the first operation that cannot be linearized, for example:
/// `client 0: get('6') -> 'x 2' between 1.2040 s and 1.3770 s: no valid order of the operations
/// gives this result`.
///
/// `report` must come from a verbose check. Returns `None` if the history is
/// linearizable, or if the check did not decide this.
pub fn explain<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    report: &Report,
) -> Option<String> {
    let at = report.partitions.iter().find_map(|part| part.culprit(history))?;
    Some(describe_failure(model, &history[at], is_in_nanoseconds(history)))
}

/// Describes an operation that cannot be linearized.
pub(crate) fn describe_failure<M: Model>(
    model: &M,
    operation: &Operation<M::Input, M::Output>,
    in_nanoseconds: bool,
) -> String {
    let Operation { client, input, call, output, ret } = operation;
    let what = model.describe_operation(input, output);
    let what = truncated(&what).unwrap_or(what);
    let time = |time: i64| match in_nanoseconds {
        true => format!("{:.4} s", time as f64 / 1e9),
        false => time.to_string(),
    };
    let when = format!("between {} and {}", time(*call), time(*ret));
    format!("client {client}: {what} {when}: no valid order of the operations gives this result")
}

/// Returns whether the times of a history are nanoseconds. Some histories have no
/// times, only an order; their times are small numbers.
pub(crate) fn is_in_nanoseconds<I, O>(history: &[Operation<I, O>]) -> bool {
    const NANOS_PER_MILLI: i64 = 1_000_000;
    history.iter().any(|operation| operation.ret >= NANOS_PER_MILLI)
}

/// Truncates a long text in the middle. Returns `None` if the text is short.
pub(crate) fn truncated(text: &str) -> Option<String> {
    truncated_with_len(text, text.chars().count())
}

/// Truncates a text with a known number of characters, in constant time.
pub(crate) fn truncated_with_len(text: &str, length: usize) -> Option<String> {
    if length <= MAX_TEXT_CHARS {
        return None;
    }
    let (head, tail) = HEAD_TAIL_CHARS;
    let start = &text[..text.char_indices().nth(head)?.0];
    let end = &text[text.char_indices().nth_back(tail - 1)?.0..];
    Some(format!("{start}… {} characters …{end}", length - head - tail))
}

impl PartitionReport {
    /// Returns the operations that the longest partial linearization lacks, as
    /// positions in the history. Without a verbose check, these are all operations.
    pub fn unplaced(&self) -> BTreeSet<usize> {
        let placed: BTreeSet<usize> =
            self.partial_linearizations.first().into_iter().flatten().copied().collect();
        self.operations.iter().copied().filter(|at| !placed.contains(at)).collect()
    }

    /// Returns the position of the first operation that cannot be linearized: the first to return
    /// among those outside the longest partial linearization. `None` unless the partition is
    /// refuted.
    pub fn culprit<I, O>(&self, history: &[Operation<I, O>]) -> Option<usize> {
        if self.verdict != Verdict::Illegal {
            return None;
        }
        self.unplaced().into_iter().min_by_key(|&at| history[at].ret)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Limits;
    use crate::register::{RegisterInput, RegisterModel, RegisterOutput};

    #[test]
    fn explanation_names_the_non_linearizable_operation() {
        let read = |client, value, call: i64, ret: i64| Operation {
            client,
            input: RegisterInput::Read,
            call: call * 1_000_000,
            output: RegisterOutput::Value(value),
            ret: ret * 1_000_000,
        };
        let model = RegisterModel::default();
        let reason = |history: &[_]| {
            explain(
                &model,
                history,
                &crate::check_operations_verbose(&model, history, Limits::NONE),
            )
        };
        assert_eq!(reason(&[read(0, None, 1, 2)]), None);
        let text =
            reason(&[read(0, None, 1, 2), read(3, Some(7), 1204, 1377)]).expect("7 is wrong");
        assert!(text.starts_with("client 3: read"), "{text}");
        assert!(text.contains(" between 1.2040 s and 1.3770 s: no valid order"), "{text}");
    }
}
