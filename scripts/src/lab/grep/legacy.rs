//! Reads the matches from the output of the tester of release 1fee1aa3, which writes no file.
//!
//! The patterns match the wording of that release, and must not change with today's messages.

use record::matches::Matches;

const NOTES: [&str; 2] = ["no states to show, ", "note: some states "];

/// Returns the result of the search, or `None` if the output has none.
pub(super) fn parse_matches(output: &str) -> Option<Matches> {
    let mut lines = output.lines().skip_while(|line| !is_heading(line));
    let mut matches = Matches::default();
    matches.heading.push(lines.next()?.to_owned());
    for line in lines {
        let list = if let Some(count) = omitted_count(line) {
            matches.omitted = count;
            continue;
        } else if is_step(line) {
            if matches.omitted == 0 { &mut matches.first } else { &mut matches.last }
        } else if line.starts_with("groups: ") {
            &mut matches.heading
        } else if NOTES.iter().any(|note| line.starts_with(note)) {
            &mut matches.notes
        } else {
            break;
        };
        list.push(line.to_owned());
    }
    Some(matches)
}

/// Recognizes `2 matches in the 84 steps until 1.650 s:`.
fn is_heading(line: &str) -> bool {
    let words = Vec::from_iter(line.split(' '));
    matches!(words[..], [_, "match" | "matches", "in", "the", _, "steps", "until", _, "s" | "s:"])
}

/// Recognizes a line that begins with a step's number or `-`, and a time.
fn is_step(line: &str) -> bool {
    let mut words = line.split_whitespace();
    words.next().is_some_and(|number| number == "-" || number.parse::<u64>().is_ok())
        && words.next().is_some_and(|time| time.parse::<f64>().is_ok())
}

fn omitted_count(line: &str) -> Option<usize> {
    line.strip_prefix("... ")?.split_once(" more: ")?.0.parse().ok()
}
