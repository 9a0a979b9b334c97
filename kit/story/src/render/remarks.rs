//! Says what is unusual about a step, such as a lost reply. A report puts this in parentheses.

use crate::selection::evidence::{Evidence, Remark};
use crate::steps::run_stats::Run;
use crate::steps::{Kind, LATE_NANOS, MILLISECOND, Step, Steps};
use crate::text::fmt_time;

/// Returns all remarks on a step, with their parentheses.
pub(crate) fn remarks(run: &Run, index: usize, evidence: &Evidence) -> String {
    let mut all = Vec::new();
    for remark in evidence.remarks.get(&index).into_iter().flatten() {
        all.push(match remark {
            Remark::HasKey(key) => format!("data with key \"{key}\""),
            Remark::Other(text) => text.clone(),
        });
    }
    all.extend(own_remarks(run, index, evidence));
    if all.is_empty() { String::new() } else { format!(" ({})", all.join("; ")) }
}

/// Returns a key if the only remark on a step is that its data has this key.
pub(super) fn only_remarked_key<'a>(
    run: &Run,
    index: usize,
    evidence: &'a Evidence,
) -> Option<&'a str> {
    let [Remark::HasKey(key)] = &evidence.remarks.get(&index)?[..] else { return None };
    own_remarks(run, index, evidence).is_empty().then_some(key)
}

/// Returns the remarks that follow those of the selection.
fn own_remarks(run: &Run, index: usize, evidence: &Evidence) -> Vec<String> {
    let step = &run[index];
    let mut all = Vec::new();
    if let Some(size) =
        step.snapshot().filter(|_| evidence.key_info.is_some() && step.saved().is_none())
    {
        let verb = if step.kind == Kind::Restart { "that save had" } else { "saves" };
        all.push(format!("{verb} a snapshot of {size} bytes"));
    }
    // A key history already lists the relevant repetitions.
    let is_listed = evidence.key_info.is_some()
        && step.kind == Kind::Arrival
        && !evidence.failed_requests.contains(&index);
    let repeated = run.stats[index].repetitions.filter(|_| !is_listed);
    let lost = run.stats[index].lost_repetitions + u32::from(step.is_lost());
    let is_mixed = step.kind == Kind::Arrival
        && repeated.is_some_and(|(count, _)| (1..=count).contains(&lost));
    all.extend(request_remarks(&run.steps, index));
    // A broken rule ends the run before the handler can reply.
    let is_cut_short = evidence.named.marked == Some(index) && may_still_reply(&run.steps, step);
    // If only some repetitions have lost their replies, the last remark counts them.
    if !(is_cut_short || is_mixed && step.reply.is_some()) {
        all.extend(reply_remark(&run.steps, step));
    }
    // Without this remark, the reply would seem to explain the state of its caller.
    if let (Some(call), Some(_)) = (&step.call, &step.reply)
        && call.returned.is_none()
        && !call.is_copy
        && call.caller.server().is_some_and(|id| evidence.servers.contains(&id))
    {
        all.push("reply has not arrived".to_owned());
    }
    if let Some((count, last)) = repeated {
        let lost = if is_mixed { format!(", {lost} with a lost reply") } else { String::new() };
        all.push(format!("{} times, the last at {}{lost}", count + 1, fmt_time(run[last].t)));
    }
    all
}

/// Says where a step's request or value comes from, and whether it is lost or late.
pub(crate) fn request_remarks(steps: &Steps, index: usize) -> Vec<String> {
    let step = &steps.all[index];
    let mut all = Vec::new();
    all.extend(step.sender.as_ref().map(|sender| format!("from {sender}")));
    if step.is_after_kill {
        let server = step.call.as_ref().map_or(&step.party, |call| &call.caller);
        all.push(format!("after {server} was killed"));
    }
    match &step.call {
        Some(_)
            if step.kind == Kind::Loss
                && step.party.server().is_some_and(|id| steps.listeners.lacks(id)) =>
        {
            all.push(format!("{} is not running yet", step.party));
        }
        Some(call) if step.kind == Kind::Loss => {
            let has_failed = call.returned.is_some_and(|(t, _)| t <= steps.end);
            all.push(
                if has_failed { "request lost" } else { "request has not arrived" }.to_owned(),
            );
        }
        Some(call) if call.is_copy => {
            let sent = fmt_time(call.since);
            all.push(format!("the network's duplicate of a request sent at {sent}"));
        }
        Some(call) if step.is_stale() => all.push(format!("sent at {}", fmt_time(call.since))),
        Some(_) => {}
        None => {
            let since = steps.late_send_time(index);
            all.extend(
                since.map(|since| format!("late: the request was sent at {}", fmt_time(since))),
            );
        }
    }
    all
}

/// Says whether a step's reply or result is missing or late.
pub(crate) fn reply_remark(steps: &Steps, step: &Step) -> Option<String> {
    let returned = step.call.as_ref().and_then(|call| call.returned);
    Some(match (step.kind, &step.reply, returned) {
        (Kind::Operation, None, _) => "has not returned".to_owned(),
        // An operation is listed when it begins, and so before the calls that explain its result.
        (Kind::Operation, Some(_), _) if step.answered_at > step.t + MILLISECOND => {
            format!("returns at {}", fmt_time(step.answered_at))
        }
        _ if may_still_reply(steps, step) => "no reply yet".to_owned(),
        (Kind::Arrival, None, _) if step.handler.has_panicked => "its handler panics".to_owned(),
        (Kind::Arrival, None, _) => "no reply".to_owned(),
        (Kind::Arrival, Some(_), _) if step.is_lost() => "reply lost".to_owned(),
        (_, Some(_), _) if step.answered_at > step.t + LATE_NANOS => {
            format!("answered at {}", fmt_time(step.answered_at))
        }
        (_, Some(_), Some((t, true))) if t > step.t + LATE_NANOS => {
            format!("reply arrives at {}", fmt_time(t))
        }
        _ => return None,
    })
}

/// Returns whether the run ends so soon after an arrival that its handler may still be working.
fn may_still_reply(steps: &Steps, step: &Step) -> bool {
    let is_open = step.kind == Kind::Arrival && step.reply.is_none() && !step.handler.has_panicked;
    is_open && steps.end < step.t + LATE_NANOS
}
