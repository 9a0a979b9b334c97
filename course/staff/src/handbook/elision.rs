//! Shortens a command's new output in the same places as its old sample.
//!
//! This is an edit distance over lines, in which `...` skips any lines at no cost. So a reworded
//! line replaces the old line that it resembles most.

use super::output::{
    LINES_WILDCARD, TEXT_WILDCARD, abridge, line_matches, mask_numbers, truncate_line,
};

/// The costs of edits. Replacing a line costs from 0 for an equal line to 1 for an unrelated one.
const INSERT_COST: f64 = 0.1;
const DELETE_COST: f64 = 0.8;

/// The start of a new sample, and the cost of the edits that lead to it.
#[derive(Clone, Default)]
struct Draft<'a> {
    cost: f64,
    lines: Vec<&'a str>,
}

impl<'a> Draft<'a> {
    fn with(&self, line: Option<&'a str>, cost: f64) -> Self {
        let mut lines = self.lines.clone();
        lines.extend(line);
        Draft { cost: self.cost + cost, lines }
    }

    fn or_cheaper(self, other: Self) -> Self {
        if other.cost < self.cost { other } else { self }
    }
}

/// Returns the sample for a new output, with the wildcards of the old sample.
pub(super) fn renew(sample: &str, output: &str) -> String {
    if !sample.lines().any(|line| line.trim() == LINES_WILDCARD) {
        return abridge(output);
    }
    // `drafts[n]` turns the sample's lines so far into the first `n` lines of the output.
    let mut drafts = vec![Draft::default()];
    for (n, new) in output.lines().enumerate() {
        drafts.push(drafts[n].with(Some(new), INSERT_COST));
    }
    for old in sample.lines() {
        let is_wildcard = old.trim() == LINES_WILDCARD;
        let (line, cost) = if is_wildcard { (Some(old), 0.0) } else { (None, DELETE_COST) };
        let mut next = vec![drafts[0].with(line, cost)];
        for (n, new) in output.lines().enumerate() {
            let covering_new = if is_wildcard {
                next[n].clone()
            } else {
                replace(&drafts[n], old, new).or_cheaper(next[n].with(Some(new), INSERT_COST))
            };
            next.push(covering_new.or_cheaper(drafts[n + 1].with(line, cost)));
        }
        drafts = next;
    }
    let best = drafts.pop().expect("even an empty output has a draft");
    Vec::from_iter(best.lines.into_iter().map(truncate_line)).join("\n")
}

fn replace<'a>(draft: &Draft<'a>, old: &'a str, new: &'a str) -> Draft<'a> {
    let [expected, printed] = [old, new].map(mask_numbers);
    if old.contains(TEXT_WILDCARD) && line_matches(&expected, &printed) {
        return draft.with(Some(old), 0.0);
    }
    draft.with(Some(new), 1.0 - strsim::sorensen_dice(&expected, &printed))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renewed_sample_keeps_its_wildcards() {
        let sample =
            "...\n--- FAIL: a at 1 s\n  two leaders in term 3\n  ...\nseed 0x1; …\n  xyz\n...";
        let output = "running 1 test\n--- FAIL: a at 2 s\n  rule 2\n  term 3 has two leaders\n  \
                      step 1\n  step 2\nseed 0x1; to repeat it:\ntest a ... FAILED";
        let renewed = "...\n--- FAIL: a at 2 s\n  rule 2\n  term 3 has two leaders\n  ...\n\
                       seed 0x1; …\n...";
        assert_eq!(renew(sample, output), renewed);
        assert_eq!(renew("old\n...", ""), "...");
        assert_eq!(renew("old", "new\nlines"), "new\nlines");
    }
}
