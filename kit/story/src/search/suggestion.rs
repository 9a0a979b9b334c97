//! Suggests a search for a report with steps. `no_progress/search.rs` does so for a stuck run.

use record::story::Story;
use record::{Finding, WriteRole};

use crate::steps::run_stats::Run;
use crate::text::changes::last_field;
use crate::text::{payload, search_word};

/// A shorter text would match inside other words, so it is quoted.
const MIN_UNQUOTED_LEN: usize = 3;

const MAX_TEXT_LEN: usize = 40;

/// Returns the field in which replicas differ, a repeated value, the key, the client of a wrong
/// reply, or the changes of a server. It must occur in the run.
pub(crate) fn words(run: &Run, finding: &Finding, story: &Story, main: usize) -> Option<String> {
    let changes = || run.steps.all.iter().flat_map(|step| &step.changes);
    if let Some((name, _)) = finding.breach.as_ref().and_then(|it| last_field(&it.field))
        && changes().any(|it| it.change.path.contains(name))
    {
        return Some(name.to_owned());
    }
    let key = story.life.as_ref().map(|life| &life.key).or(finding.key.as_ref());
    let repeated = finding.writes.first().filter(|write| write.role == WriteRole::Repeated);
    for text in repeated.map(|write| &write.value).into_iter().chain(key) {
        if (1..=MAX_TEXT_LEN).contains(&text.len())
            // A step has these characters only in escaped form.
            && !text.contains(|c: char| c.is_control() || "\"\\".contains(c))
            && run.steps.all.iter().any(|step| payload::mentions(&step.text, text))
        {
            let is_short = text.len() < MIN_UNQUOTED_LEN;
            return Some(if is_short { format!("\"{text}\"") } else { search_word(text) });
        }
    }
    if story.life.is_some() && run[main].is_client_call() {
        return Some(search_word(&run[main].call.as_ref()?.caller.to_string()));
    }
    let accused = finding.breach.iter().map(|breach| breach.server);
    let mut servers = accused.chain(finding.servers.clone()).chain(run[main].party.server());
    // `S0:` precedes the changes of S0. A plain `S0` would find all its heartbeats too.
    servers.find(|&id| changes().any(|it| it.server == id)).map(|id| format!("S{id}:"))
}
