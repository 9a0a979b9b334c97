//! Formats the changes of a server's state.

use record::description::{self, Change};

use crate::text::layout::Field;

/// Says how one description of a server differs from the one before.
pub fn state_changes(before: &str, after: &str) -> Vec<String> {
    description::changes(before, after).iter().map(format_change).collect()
}

pub(crate) fn format_change(change: &Change) -> String {
    change_field(change).to_string()
}

/// Formats a change, and keeps its parts apart for a [`Layout`](super::layout::Layout).
pub(crate) fn change_field(change: &Change) -> Field {
    let Change { path, old, new, is_of_items, is_in_some, .. } = change;
    let with_verb =
        |verb: &str, new| Field::Change { head: format!("{path} {verb}"), old: None, new };
    let with_sides = |old, new| Field::Change { head: path.clone(), old, new };
    match (is_of_items, old.is_empty(), new.is_empty()) {
        (true, true, _) => with_verb("gains", format!("[{new}]")),
        (true, _, true) => with_verb("loses", format!("[{old}]")),
        (true, ..) => with_verb(&format!("loses [{old}] and gains"), format!("[{new}]")),
        (false, true, _) => with_verb("=", new.clone()),
        // Different values may have the same abbreviation, as in `config {..} → {..}`.
        _ if old == new => with_sides(None, "changes".to_owned()),
        _ => match old.strip_suffix('"').and_then(|old| new.strip_prefix(old)) {
            Some(end) if old.len() > 20 => with_verb("grows by", format!("\"{end}")),
            _ if *is_in_some => with_sides(Some(format!("Some({old})")), format!("Some({new})")),
            _ => with_sides(Some(old.clone()), new.clone()),
        },
    }
}

/// Returns the last name in a path, and its item: `values` and `"k"` for `shards[3].values["k"]`.
pub(crate) fn last_field(path: &str) -> Option<(&str, &str)> {
    let (rest, item) =
        path.strip_suffix(']').and_then(|it| it.rsplit_once('[')).unwrap_or((path, ""));
    let mut names = rest.rsplit('.').filter_map(|part| part.split('[').next());
    let name = names.find(|name| name.starts_with(char::is_alphabetic))?;
    // `log[5..]` stands for new items, which a different change may have added.
    Some((name, if item.ends_with("..") { "" } else { item }))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_value_that_is_the_end_of_the_old_one_is_shown() {
        let changes = super::state_changes("role=Pre Candidate", "role=Candidate");
        assert_eq!(changes, ["role Pre Candidate → Candidate"]);
    }
}
