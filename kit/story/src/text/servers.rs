//! Formats lists of servers, and their replica groups.

use crate::collections::set;

/// Returns the group of a server. A cluster names its servers by their group and their number in it.
pub(crate) fn group(name: &str) -> &str {
    name.trim_end_matches(|c: char| c.is_ascii_digit()).trim_end_matches(['-', ' '])
}

/// Writes servers in ascending order as `S0 S2`, and three or more in a row as `S3-S5`.
pub(crate) fn server_list(ids: impl IntoIterator<Item = u64>) -> String {
    let ids = Vec::from_iter(set(ids));
    let mut names = Vec::new();
    for row in ids.chunk_by(|one, next| one + 1 == *next) {
        match row {
            [first, _, .., last] => names.push(format!("S{first}-S{last}")),
            _ => names.extend(row.iter().map(|id| format!("S{id}"))),
        }
    }
    names.join(" ")
}

/// Returns each value with the list of the servers that have it.
pub(crate) fn servers_by_value<'a>(
    values: impl IntoIterator<Item = (u64, &'a str)>,
) -> Vec<(String, &'a str)> {
    let mut groups: Vec<(Vec<u64>, &str)> = Vec::new();
    for (id, value) in values {
        match groups.iter_mut().find(|(_, known)| *known == value) {
            Some((ids, _)) => ids.push(id),
            None => groups.push((vec![id], value)),
        }
    }
    groups.into_iter().map(|(ids, value)| (server_list(ids), value)).collect()
}

pub(crate) fn describe_groups(names: &[(u64, String)]) -> Option<String> {
    let mut grouped = Vec::from_iter(names.iter().map(|(id, name)| (*id, group(name))));
    grouped.sort_unstable();
    let groups =
        Vec::from_iter(servers_by_value(grouped).iter().map(|(who, it)| format!("{who} {it}")));
    (groups.len() > 1).then(|| format!("groups: {}", groups.join(", ")))
}
