//! The operations of a history as the bundle's timeline shows them.

use porcupine::{Model, Operation, Report, Verdict};
use serde::Serialize;

/// The number of characters that the timeline shows of an operation.
const LONGEST: usize = 200;

/// An operation with its verdict; `docs/bundle.md` describes the fields.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Shown {
    pub(super) client: usize,
    /// Operations in different partitions, such as keys, do not affect each other.
    partition: usize,
    pub(super) call: i64,
    ret: i64,
    text: String,
    pub(super) verdict: &'static str,
    /// Whether a wrong result has the value of this write too often.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) doubled: bool,
}

/// Returns the operations of a checked history, in the order of their calls.
pub(super) fn operations<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    report: &Report,
) -> Vec<Shown> {
    let mut all = Vec::new();
    for (partition, part) in report.partitions.iter().enumerate() {
        let unplaced = part.unplaced();
        let first_end = unplaced.iter().map(|&position| history[position].ret).min();
        all.extend(part.operations.iter().map(|&position| {
            let Operation { client, input, call, output, ret } = &history[position];
            let verdict = match part.verdict {
                Verdict::Ok => "ok",
                Verdict::Unknown => "unknown",
                Verdict::Illegal if !unplaced.contains(&position) => "ok",
                // It began before any other remaining operation ended. So it could come
                // next, but the model does not allow it.
                Verdict::Illegal if Some(*call) <= first_end => "misfit",
                Verdict::Illegal => "later",
            };
            let text = model.describe_operation(input, output).chars().take(LONGEST).collect();
            let (client, call, ret) = (*client, *call, *ret);
            Shown { client, partition, call, ret, text, verdict, doubled: false }
        }));
    }
    all.sort_by_key(|operation| operation.call);
    all
}

/// Returns the contents of `operations.json`.
pub(super) fn json(operations: &[Shown]) -> Vec<u8> {
    serde_json::to_vec(operations).expect("numbers and strings serialize to JSON")
}
