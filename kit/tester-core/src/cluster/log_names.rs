//! Makes a debug line begin with the id of the server that wrote it.
//!
//! A lab knows a server only by `me`, its index in its group, and logs `S{me}`. The tester numbers
//! the servers of all groups consecutively. So in the second group of three, `S0` means `S3`.

use std::ops::Range;

use crate::run::allocator::outside_run;
use crate::run::locks::Shared;

/// The ids of each group on the newest network. A run whose lines are kept has the process to
/// itself, so these are its groups.
static GROUPS: Shared<Vec<Range<usize>>> = Shared::new(Vec::new());

/// Forgets the groups of the previous run.
pub fn forget_groups() {
    GROUPS.with(Vec::clear);
}

pub(super) fn add_group(ids: Range<usize>) {
    if ids.start == 0 {
        forget_groups();
    }
    outside_run(|| GROUPS.with(|groups| groups.push(ids)));
}

/// Returns a new text for a message of this server, if the test has several groups and the message
/// begins with the name of a different server.
pub fn corrected(message: &str, server: usize) -> Option<String> {
    let group = GROUPS.with(|groups| match &groups[..] {
        [_] => None,
        all => all.iter().find(|group| group.contains(&server)).cloned(),
    })?;
    let (named, rest) = split_server(message).filter(|(named, _)| *named != server)?;
    let rest = if named == server - group.start { rest } else { &format!(" {message}") };

    // The other names stay, because they may mean a shard, or a server of another group.
    let mut peers = Vec::new();
    for (index, _) in rest.split(|it: char| !it.is_alphanumeric()).filter_map(split_server) {
        if group.start > 0 && index < group.len() {
            let peer = format!("S{index} is S{}", group.start + index);
            if !peers.contains(&peer) {
                peers.push(peer);
            }
        }
    }
    let mut text = format!("S{server}{rest}");
    if !peers.is_empty() {
        text += &format!(" (in this group, {})", peers.join(", "));
    }
    Some(text)
}

/// Splits `S12 votes` into 12 and ` votes`.
fn split_server(text: &str) -> Option<(usize, &str)> {
    let text = text.strip_prefix('S')?;
    let rest = text.trim_start_matches(|it: char| it.is_ascii_digit());
    Some((text.strip_suffix(rest)?.parse().ok()?, rest))
}
