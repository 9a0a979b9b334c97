//! Analyses the history of one replicated log entry: which servers lack it, whether several entries
//! had its index, and how long the commit took.

use std::collections::{BTreeMap, BTreeSet};

use super::step::{Step, StepKind};
use super::timeline::Timeline;

/// Returns the findings as sentences, the most serious finding first.
pub(crate) fn findings(timeline: &Timeline) -> Vec<String> {
    let mut sentences = Vec::new();
    if timeline.steps().next().is_none() {
        // The log mentions the entry, but has no recognizable Raft steps.
        return sentences;
    }
    sentences.extend(report_divergence(timeline));
    sentences.extend(report_overwrites(timeline));
    sentences.extend(report_missing(timeline));
    sentences.extend(report_latency(timeline));
    sentences
}

/// Reports that state machines applied entries of different terms at this index.
fn report_divergence(timeline: &Timeline) -> Option<String> {
    let terms = appliers_by_term(timeline);
    let entries: Vec<String> = terms
        .iter()
        .map(|(term, servers)| format!("{} applied the entry of T{term}", list_servers(servers)))
        .collect();
    (terms.len() > 1).then(|| {
        let entries = entries.join(", ");
        format!("Servers applied different entries at index #{}: {entries}.", timeline.index)
    })
}

/// Returns which servers applied the entry of each term.
fn appliers_by_term(timeline: &Timeline) -> BTreeMap<u64, BTreeSet<usize>> {
    let mut terms: BTreeMap<u64, BTreeSet<usize>> = BTreeMap::new();
    for step in steps_of_kind(timeline, StepKind::Apply) {
        if let Some(term) = step.term {
            terms.entry(term).or_default().insert(step.server);
        }
    }
    terms
}

/// Reports that more than one command was started at the index.
fn report_overwrites(timeline: &Timeline) -> Option<String> {
    let starts: Vec<String> = steps_of_kind(timeline, StepKind::Start)
        .map(|step| match step.term {
            Some(term) => format!("in T{term} by S{}", step.server),
            None => format!("by S{}", step.server),
        })
        .collect();
    if starts.len() < 2 {
        return None;
    }
    let mut text = format!(
        "#{} was started {} times: {}. Only one of these entries can be committed",
        timeline.index,
        starts.len(),
        starts.join(", ")
    );
    let terms: Vec<u64> = appliers_by_term(timeline).into_keys().collect();
    if let [term] = terms[..] {
        text.push_str(&format!("; the entry of T{term} was"));
    }
    text.push('.');
    Some(text)
}

/// Reports the servers that did not save the entry, and the servers that saved it but
/// did not apply it.
fn report_missing(timeline: &Timeline) -> Vec<String> {
    let servers_with = |kinds: &[StepKind]| -> BTreeSet<usize> {
        let done = timeline.steps().filter(|(_, step)| kinds.contains(&step.kind));
        done.map(|(_, step)| step.server).collect()
    };
    let index = timeline.index;
    // A leader that starts an entry appends it to its own log.
    let applies = [StepKind::Apply, StepKind::Install, StepKind::Restore];
    let applied = servers_with(&applies);
    let has = &servers_with(&[StepKind::Start, StepKind::Save]) | &applied;
    let lacks: BTreeSet<usize> =
        timeline.servers.clone().filter(|server| !has.contains(server)).collect();
    let waits: BTreeSet<usize> = has.difference(&applied).copied().collect();
    let mut sentences = Vec::new();
    if !lacks.is_empty() {
        // If no server logs its saves, we cannot tell whether this one had the entry.
        let verb = if timeline.has_step_kind(StepKind::Save) { "had" } else { "applied" };
        sentences.push(format!("{} never {verb} #{index}.", list_servers(&lacks)));
    }
    if !waits.is_empty() {
        sentences.push(format!("{} had #{index} and never applied it.", list_servers(&waits)));
    }
    let is_committed = !applied.is_empty() || !servers_with(&[StepKind::Commit]).is_empty();
    if !is_committed && timeline.has_step_kind(StepKind::Commit) {
        sentences.push(format!("No server committed #{index}."));
    }
    sentences
}

/// Reports the times from the start of the committed entry to its commit and to its
/// last apply. If several entries were started at this index, only the start in the
/// term of the committed entry counts. If this term is unknown, the last start before
/// the commit counts.
fn report_latency(timeline: &Timeline) -> Option<String> {
    let first = |kind: StepKind| timeline.steps().find(|(_, step)| step.kind == kind);
    let (committed, _) = first(StepKind::Commit).or_else(|| first(StepKind::Apply))?;
    let term = first(StepKind::Apply).and_then(|(_, step)| step.term);
    let before = |(time, step): &(u64, &Step)| {
        let other = term.is_some() && step.term.is_some() && step.term != term;
        step.kind == StepKind::Start && *time <= committed && !other
    };
    let (started, _) = timeline.steps().rfind(before)?;
    let mut text = format!("From start to commit: {}", format_millis(committed - started));
    // A restarted server applies the entry again, so only its first apply counts.
    let mut applied = BTreeMap::new();
    for (time, step) in timeline.steps().filter(|(_, step)| step.kind == StepKind::Apply) {
        applied.entry(step.server).or_insert(time);
    }
    if let Some(last) = applied.values().max() {
        let servers = applied.keys().copied().collect();
        let last = format_millis(last.saturating_sub(started));
        text.push_str(&format!("; to the last apply by {}: {last}", list_servers(&servers)));
    }
    text.push('.');
    Some(text)
}

fn format_millis(micros: u64) -> String {
    format!("{:.1} ms", micros as f64 / 1e3)
}

fn steps_of_kind(timeline: &Timeline, kind: StepKind) -> impl Iterator<Item = &Step> {
    timeline.steps().map(|(_, step)| step).filter(move |step| step.kind == kind)
}

/// Returns `S0`, `S0 and S1` or `S0, S1 and S2`.
fn list_servers(servers: &BTreeSet<usize>) -> String {
    let names: Vec<String> = servers.iter().map(|server| format!("S{server}")).collect();
    match names.split_last() {
        Some((last, rest)) if !rest.is_empty() => format!("{} and {last}", rest.join(", ")),
        _ => names.concat(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn analyse(lines: &[(u64, &str)]) -> Vec<String> {
        let mut timeline = Timeline::new(7, 0);
        for &(time, text) in lines {
            timeline.add_step(time, Step::parse(text.as_bytes()).expect(text));
        }
        findings(&timeline)
    }

    #[test]
    fn servers_that_lack_the_entry_are_reported() {
        let lines = [
            (1_000, "S0 starts #7 in T3"),
            (1_100, "S0 sends #7 to S2"),
            (1_600, "S1 saves #7"),
            (2_000, "S0 commits #7"),
            (2_500, "S0 applies #7"),
        ];
        assert_eq!(
            analyse(&lines),
            [
                "S2 never had #7.",
                "S1 had #7 and never applied it.",
                "From start to commit: 1.0 ms; to the last apply by S0: 1.5 ms."
            ]
        );
        let expected = ["S1 had #7 and never applied it.", "No server committed #7."];
        assert_eq!(analyse(&[(1, "S1 commits #6"), (2, "S1 saves #7")])[1..], expected);
    }

    #[test]
    fn a_restored_snapshot_brings_the_entry() {
        let lines = [(1, "S0 applies #7 of T3"), (2, "S1 restores the snapshot up to #9")];
        assert!(analyse(&lines).is_empty());
    }

    #[test]
    fn overwritten_entries_are_reported() {
        let mut lines = vec![(1, "S0 starts #7 in T3"), (9, "S1 starts #7 in T5")];
        let starts = "#7 was started 2 times: in T3 by S0, in T5 by S1. \
                      Only one of these entries can be committed";
        assert_eq!(analyse(&lines)[0], format!("{starts}."));
        lines.push((10, "S0 applies #7 of T5"));
        assert_eq!(analyse(&lines)[0], format!("{starts}; the entry of T5 was."));
    }

    #[test]
    fn a_start_that_the_server_and_the_test_log_counts_once() {
        for own in ["S0 starts #7 in T3", "S0 starts #7"] {
            let lines = [(1_000, own), (1_100, "S0 starts #7 in T3"), (3_000, "S0 applies #7")];
            let expected = "From start to commit: 2.0 ms; to the last apply by S0: 2.0 ms.";
            assert_eq!(analyse(&lines), [expected]);
            let lines = [(1, own), (2, "S0 starts #7 in T3"), (3, "S0 starts #7 in T5")];
            assert!(analyse(&lines)[0].starts_with("#7 was started 2 times: in T3 by S0, in T5 "));
        }
    }

    #[test]
    fn steps_that_no_server_logs_are_not_missing() {
        let lines = [(1, "S0 starts #7 in T3"), (2, "S1 applies #6")];
        let expected = ["S1 never applied #7.", "S0 had #7 and never applied it."];
        assert_eq!(analyse(&lines), expected);
    }

    #[test]
    fn different_entries_at_one_index_come_first() {
        let lines =
            [(1, "S0 applies #7 of T3"), (2, "S1 applies #7 of T3"), (3, "S2 applies #7 of T5")];
        let expected = "Servers applied different entries at index #7: \
                        S0 and S1 applied the entry of T3, S2 applied the entry of T5.";
        assert_eq!(analyse(&lines)[0], expected);
    }
}
