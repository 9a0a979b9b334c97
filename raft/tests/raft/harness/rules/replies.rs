//! Compares the terms in a handler's request and reply with its view, in the replay of a failure.
//!
//! These mistakes change no view, so the other rules cannot see them. Both messages need a field
//! `term`.

use tester::rules::Request;

use super::memory::Memory;
use super::{Servers, Step, Verdict};

/// Decides by the method's name. A pre-vote also has a later term, but must change nothing.
pub(super) fn is_from_a_leader(request: &Request) -> bool {
    let method = request.method.to_lowercase();
    ["append", "heartbeat", "snapshot"].iter().any(|word| method.contains(word))
}

pub(super) fn a_later_leader_is_followed(
    memory: &Memory,
    step: &Step,
    servers: &Servers,
) -> Verdict {
    let Some(own) = servers.view(step.server).map(|view| view.term) else { return Ok(()) };
    for (&term, leader) in memory.leaders.range(own + 1..) {
        if let Some(request) = step.request()
            && (request.sender, request.number("term")) == (leader.server, Some(term))
            && is_from_a_leader(&request)
            && reply_term(step).is_some_and(|reply| reply < term)
            && servers.is_known(step.server)
        {
            let method = request.method;
            return Err(
                step.broke(format!("it gets {method} of term {term}, but stays in term {own}"))
            );
        }
    }
    Ok(())
}

pub(super) fn a_rejection_has_the_own_term(_: &Memory, step: &Step, _: &Servers) -> Verdict {
    if let Some((before, reply)) = step.before().zip(reply_term(step))
        && reply < before.term
        && let Some(request) = step.request()
        && let Some(term) = request.number("term").filter(|&term| term < before.term)
    {
        return Err(step.broke(format!(
            "it is in term {}, but its reply to {} of term {term} has term {reply}",
            before.term, request.method
        )));
    }
    Ok(())
}

/// In a reply with both fields, `term` may repeat that of the request.
fn reply_term(step: &Step) -> Option<u64> {
    step.reply_number("current_term").or(step.reply_number("term"))
}
