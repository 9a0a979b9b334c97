//! Converts the operations of a checked history for the timeline in a failure bundle.

use porcupine::{Model, Operation, Report, Verdict};
use record::bundle::{self, Operation as TimelineOp};

const MAX_TEXT_CHARS: usize = 200;

/// Returns the operations of a checked history, in the order of their calls.
pub(super) fn from_history<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    report: &Report,
) -> Vec<TimelineOp> {
    let mut all = Vec::new();
    for (partition, part) in report.partitions.iter().enumerate() {
        let unplaced = part.unplaced();
        let first_end = unplaced.iter().map(|&position| history[position].ret).min();
        all.extend(part.operations.iter().map(|&position| {
            let Operation { client, input, call, output, ret } = &history[position];
            let verdict = match part.verdict {
                Verdict::Ok => bundle::Verdict::Ok,
                Verdict::Unknown => bundle::Verdict::Unknown,
                Verdict::Illegal if !unplaced.contains(&position) => bundle::Verdict::Ok,
                // It began before any other remaining operation ended. So it could come
                // next, but the model does not allow it.
                Verdict::Illegal if Some(*call) <= first_end => bundle::Verdict::Misfit,
                Verdict::Illegal => bundle::Verdict::Later,
            };
            let mut op = TimelineOp::default();
            op.client = *client;
            op.partition = partition;
            op.call = *call;
            op.ret = *ret;
            op.text =
                printing::prefix(&model.describe_operation(input, output), MAX_TEXT_CHARS).into();
            op.verdict = verdict;
            op
        }));
    }
    all.sort_by_key(|operation| operation.call);
    all
}
