//! Records the trace and the log of a replay for its failure bundle.

use std::io;
use std::sync::Arc;

use labrt::time::Duration;
use labrt::trace::Recorder;
use record::bundle::{LOG, TRACE};

use super::Draft;
use super::tail::Tail;
use super::trace::TraceFile;
use crate::report::logging;
use crate::report::outcome::Run;
use tester_core::run::locks::Shared;

/// A trace cannot hold the events of more calls, so earlier ones are not even formatted.
const MAX_RECORDED_CALLS: u64 = 40_000;

/// The step that fails ends within this time.
const END_MARGIN: Duration = Duration::from_millis(1);

pub(crate) struct Recording {
    /// `finish` takes it, because Windows does not remove a folder with an open file.
    trace: Arc<Shared<Option<TraceFile>>>,
    log: logging::Recording,
    /// The number of calls before the part that is recorded in full.
    skipped_calls: u64,
}

impl Recording {
    /// Prepares to record a replay, giving priority to the events leading up to `end`.
    pub(crate) fn new(
        draft: &Draft,
        first: &Run,
        end: Duration,
        has_all_levels: bool,
    ) -> io::Result<Self> {
        let end = end + END_MARGIN;
        // If the evidence ends before the run does, the number of calls up to it is unknown.
        let totals = first.counts.totals.filter(|_| first.stats.lab_time <= end);
        let skipped_calls =
            totals.map_or(0, |totals| totals.rpcs.saturating_sub(MAX_RECORDED_CALLS));
        let until = end.as_nanos() as u64;
        let scratch = draft.staging_dir.parent().expect("it is in the hidden folder");
        let trace = Arc::new(Shared::new(Some(TraceFile::new(scratch, until)?)));
        let log = Tail::new(scratch.join(LOG), logging::TAIL_BYTES, until)?;
        let log = logging::start_recording(log, has_all_levels);
        Ok(Recording { trace, log, skipped_calls })
    }

    pub(crate) fn recorder(&self) -> Recorder {
        let trace = Arc::clone(&self.trace);
        let mut to_skip = self.skipped_calls;
        logging::set_replay_capture(to_skip == 0);
        Box::new(move |moment| {
            trace.with(|trace| {
                if let Some(trace) = trace {
                    trace.add(moment, to_skip > 0);
                }
            });
            if to_skip > 0 && moment.event.kind.name() == "send" {
                to_skip -= 1;
                if to_skip == 0 {
                    logging::set_replay_capture(true);
                }
            }
        })
    }

    /// Writes both files.
    pub(crate) fn finish(&self, draft: &Draft) -> io::Result<()> {
        let mut trace = self.trace.with(Option::take).expect("a recording ends once");
        draft.write(TRACE, trace.finish()?)?;
        let kept = self.log.take().finish()?;
        let mut log = kept.lines;
        if kept.lacks_beginning || self.skipped_calls > 0 {
            log.insert_str(0, "000000 WARN the log is very long: its beginning is left out\n");
        }
        if let Some(t) = kept.truncated_at {
            log += &format!("{:06} WARN the log is very long: its end is left out\n", t / 100_000);
        }
        draft.write(LOG, log)
    }
}
