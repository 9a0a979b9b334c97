//! The log format of ShiViz: each event has a line with its text, and then a line with its host
//! and vector clock. ShiViz's default expression expects this order.

use std::collections::BTreeMap;
use std::io::{self, Write};

use serde_json::json;

use super::calls::{StepKind, SubTrace};

/// For each host, the number of its events that the owner of the clock knows.
type VectorClock = BTreeMap<String, u64>;

pub(super) fn write(run: &SubTrace, out: &mut impl Write) -> io::Result<()> {
    let mut clocks: BTreeMap<&str, VectorClock> = BTreeMap::new();
    // The clocks that messages carry: requests and replies by the number of their call.
    let (mut requests, mut replies) = (BTreeMap::new(), BTreeMap::new());
    // ShiViz takes the first two lines of an uploaded file as its expressions. Empty lines
    // choose the defaults.
    writeln!(out, "\n")?;
    for step in &run.steps {
        let clock = clocks.entry(&step.host).or_default();
        let call = |number: &u64| &run.calls[number];
        let text = match &step.kind {
            StepKind::Send(number) => {
                format!(
                    "call {number}: {} {}",
                    call(number).recorded.method,
                    call(number).recorded.request
                )
            }
            StepKind::Deliver(number) => {
                merge(clock, requests.remove(number));
                format!("gets call {number}: {}", call(number).recorded.method)
            }
            StepKind::Reply(number) => {
                format!("replies to call {number}: {}", call(number).recorded.reply)
            }
            StepKind::End(number) => {
                let outcome = call(number).outcome();
                if !call(number).recorded.has_failed() {
                    merge(clock, replies.remove(number));
                }
                format!("call {number} ends: {outcome}")
            }
            StepKind::Other(text) => text.clone(),
        };
        *clock.entry(step.host.clone()).or_default() += 1;
        match step.kind {
            StepKind::Send(number) => drop(requests.insert(number, clock.clone())),
            StepKind::Deliver(number) | StepKind::Reply(number) => {
                replies.insert(number, clock.clone());
            }
            _ => {}
        }
        let seconds = step.nanos as f64 / 1e9;
        // JavaScript's regular expressions treat all these characters as line ends.
        let text = text.replace(['\n', '\r', '\u{2028}', '\u{2029}'], " ");
        writeln!(out, "{seconds:.6} {}\n{} {}", text.trim_end(), step.host, json!(clock))?;
    }
    Ok(())
}

/// Merges a message's vector clock into the receiver's.
fn merge(clock: &mut VectorClock, message: Option<VectorClock>) {
    for (host, events) in message.into_iter().flatten() {
        let known = clock.entry(host).or_default();
        *known = events.max(*known);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dslogs::export::tests::SAMPLE_TRACE;

    #[test]
    fn clocks_follow_the_messages() {
        let run =
            SubTrace::read(SAMPLE_TRACE.as_bytes(), |_| true).expect("the trace is in memory");
        let mut text = Vec::new();
        write(&run, &mut text).expect("a write to memory cannot fail");
        let text = String::from_utf8(text).expect("the text is UTF-8");
        let expected = r#"

0.000001 call 1: Raft.RequestVote {"term":1}
S1 {"S1":1}
0.000002 gets call 1: Raft.RequestVote
S0 {"S0":1,"S1":1}
0.000003 role role=follower term=1 vote=1
S0 {"S0":2,"S1":1}
0.000003 replies to call 1: true
S0 {"S0":3,"S1":1}
0.000003 call 1 ends: answered
S1 {"S0":3,"S1":2}
0.000004 call 2:
clerk {"clerk":1}
0.000005 gets call 2:
S1 {"S0":3,"S1":3,"clerk":1}
0.000005 replies to call 2: 7
S1 {"S0":3,"S1":4,"clerk":1}
0.000006 call 2 ends: reply lost
clerk {"clerk":2}
0.000007 crash peer=0
S0 {"S0":4,"S1":1}
"#;
        assert_eq!(text, expected);
    }
}
