//! Formats the changes of a server's state.

use record::description::{self, Change};

use crate::text::layout::without_equal_sides;

/// Says how one description of a server differs from the one before.
#[doc(hidden)]
pub fn state_changes(before: &str, after: &str) -> Vec<String> {
    description::changes(before, after).iter().map(format_change).collect()
}

pub(crate) fn format_change(change: &Change) -> String {
    let Change { path, old, new, is_of_items, is_in_some, .. } = change;
    match (is_of_items, old.is_empty(), new.is_empty()) {
        (true, true, _) => format!("{path} gains [{new}]"),
        (true, _, true) => format!("{path} loses [{old}]"),
        (true, ..) => format!("{path} loses [{old}] and gains [{new}]"),
        (false, true, _) => format!("{path} = {new}"),
        _ => match old.strip_suffix('"').and_then(|old| new.strip_prefix(old)) {
            Some(end) if old.len() > 20 && old != new => format!("{path} grows by \"{end}"),
            _ if *is_in_some => without_equal_sides(&format!("{path} Some({old}) → Some({new})")),
            _ => without_equal_sides(&format!("{path} {old} → {new}")),
        },
    }
}
