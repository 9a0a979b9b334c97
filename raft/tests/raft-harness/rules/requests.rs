//! Decides whether the sender or the receiver of a request has caused a violation.
//!
//! Their views look the same in both cases. For example, a follower replaces a new entry with an
//! old one if it ignores the request's term, but also if a deposed leader has put the current term
//! into its request. Only that term tells the two apart, so these functions need a field `term`.

use tester::rules::{Broken, Cause};

use super::memory::{Memory, follows_leader};
use super::{Servers, Step};

pub(super) fn find_cause(memory: &Memory, step: &Step, servers: &Servers) -> Option<Cause> {
    if let Some(broken) = accepted_earlier_term(step) {
        return Some(("raft-2a:5", broken));
    }
    // A wrong request may do its harm only in a later step, but not in an election.
    if !follows_leader(step) {
        return None;
    }
    let mut steps = memory.follower_steps.iter().chain([step]).rev();
    let broken = steps.find_map(|step| sent_without_leading(memory, step, servers))?;
    Some(("raft-2a:19", broken))
}

fn accepted_earlier_term(step: &Step) -> Option<Broken> {
    let request = step.request()?;
    let term = request.number("term")?;
    let own = step.before()?.term;
    let text = format!("it is in term {own}, but accepts {} of term {term}", request.method);
    (term < own && follows_leader(step)).then(|| step.broke(text))
}

/// The time of the call proves nothing: a request that was built while leading may leave later.
fn sent_without_leading(memory: &Memory, step: &Step, servers: &Servers) -> Option<Broken> {
    let request = step.request()?;
    let term = request.number("term")?;
    let sender = memory.servers.get(request.sender)?;
    // Any request can make a wrong handler lose entries, even a correct RequestVote.
    let (before, after) = step.change()?;
    if before.has(after.last()) && after.commit_index <= before.commit_index {
        return None;
    }
    let (_, entry_term) = after.last();
    let problem = match memory.leaders.get(&term) {
        Some(leader) if leader.server != request.sender => {
            format!("which S{} leads", leader.server)
        }
        None if servers.is_known(request.sender) => "which it has not won".to_owned(),
        _ if entry_term > term && after.term == term => {
            format!("but with an entry of term {entry_term}")
        }
        _ => return None,
    };
    let broken = request.broke(format!("it sends {} in term {term}, {problem}", request.method));
    let Some((_, deposed)) = sender.deposals.range(..step.time()).next_back() else {
        return Some(broken);
    };
    let text = format!("stops leading term {}", deposed.before()?.term);
    Some(broken.with_step(deposed, &text))
}
