//! What a controller may do: the model of the linearizability check.
//!
//! The course leaves the choice of the new owners to the controller, within two
//! rules: the shards are spread evenly, and as few shards as possible move. So
//! the model takes the controller's own list of configurations, and checks that
//! the clients' calls can have created this list.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt;

use porcupine::NondeterministicModel;
use shardctrler::{Config, N_SHARDS};

use crate::harness::{Gid, Groups};
use crate::history::History;

/// A call of a client.
#[derive(Clone, Debug)]
pub(crate) enum Call {
    /// Adds groups.
    Join(Groups),
    /// Removes groups.
    Leave(Vec<Gid>),
    /// Gives a shard to a group.
    Move {
        /// The shard.
        shard: usize,
        /// The group.
        gid: Gid,
    },
    /// Reads a configuration.
    Query(Option<u64>),
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Call::Join(groups) => write!(f, "join({:?})", groups.keys()),
            Call::Leave(gids) => write!(f, "leave({gids:?})"),
            Call::Move { shard, gid } => write!(f, "move_shard({shard}, {gid})"),
            Call::Query(num) => write!(f, "query({num:?})"),
        }
    }
}

/// A controller whose configurations are this list at the end of the test. Its
/// state is the number of the newest configuration.
pub(crate) struct Controller(pub(crate) Vec<Config>);

impl NondeterministicModel for Controller {
    type Input = Call;
    /// What a query returned. Other calls return nothing.
    type Output = Option<Config>;
    type State = usize;

    fn init(&self) -> Vec<usize> {
        vec![0]
    }

    fn step(&self, &num: &usize, call: &Call, output: &Option<Config>) -> Vec<usize> {
        let newest = &self.0[num];
        if let Call::Query(asked) = call {
            let found = asked.filter(|&asked| asked < newest.num).unwrap_or(newest.num);
            let is_right = output.as_ref() == Some(&self.0[found as usize]);
            return if is_right { vec![num] } else { vec![] };
        }
        // If a shard is moved to the group that already owns it, the controller may
        // create a configuration, but need not.
        let changes_nothing =
            matches!(call, Call::Move { shard, gid } if newest.shards[*shard] == *gid);
        let creates_next = self.0.get(num + 1).is_some_and(|next| leads_to(newest, call, next));
        let next = [(changes_nothing, num), (creates_next, num + 1)];
        next.into_iter().filter_map(|(is_legal, num)| is_legal.then_some(num)).collect()
    }
}

/// Returns whether a change may turn one configuration into another.
pub(crate) fn leads_to(before: &Config, change: &Call, after: &Config) -> bool {
    match change {
        Call::Join(_) | Call::Leave(_) => {
            after.groups == groups_after(before, change) && check_balance(before, after).is_ok()
        }
        Call::Move { shard, gid } => {
            let mut shards = before.shards;
            shards[*shard] = *gid;
            (after.shards, &after.groups) == (shards, &before.groups)
        }
        Call::Query(_) => false,
    }
}

fn groups_after(before: &Config, change: &Call) -> Groups {
    let mut groups = before.groups.clone();
    match change {
        Call::Join(joining) => groups.extend(joining.clone()),
        Call::Leave(leaving) => groups.retain(|gid, _| !leaving.contains(gid)),
        Call::Move { .. } | Call::Query(_) => {}
    }
    groups
}

/// Returns the change that has made configuration `num` of `count`, or `None` if this is uncertain.
/// By rule 1 it is the `num`-th change, unless changes overlap or, for example, one has run twice.
fn request_of(history: &History, count: usize, num: usize) -> Option<&Call> {
    let mut changes = Vec::from_iter(history.iter().filter(|it| it.output.is_none()));
    changes.sort_by_key(|it| it.call);
    let change = *changes.get(num - 1)?;
    let overlapping = changes.iter().filter(|it| it.call <= change.ret && change.call <= it.ret);
    (changes.len() + 1 == count && overlapping.count() == 1).then_some(&change.input)
}

/// Checks what holds between two configurations, whichever call has made the change.
/// The error names the rule.
pub(crate) fn check_change(before: &Config, after: &Config) -> Result<(), String> {
    if before.groups != after.groups {
        return check_balance(before, after);
    }
    match moves(before, after) {
        0 | 1 => Ok(()),
        moved => Err(format!(
            "rule 5 (a move changes only one shard) or 8 (a repeated request changes nothing): \
             it moves {moved} shards, but no group joins or leaves"
        )),
    }
}

/// Fails the test at the first configuration that breaks a rule. `symptom` is what the test has
/// noticed in the last one. To name the request, `list` must begin with configuration 0.
#[track_caller]
pub(crate) fn check_changes(list: &[Config], symptom: Option<&str>, history: &History) {
    for (i, (before, after)) in list.iter().zip(&list[1..]).enumerate() {
        let Err(rule) = check_change(before, after) else { continue };
        let mut text = comparison(before, after, rule, request_of(history, list.len(), i + 1));
        if let Some((symptom, last)) = symptom.zip(list.last()) {
            let line = format!("\nthe test's check of configuration {}: {symptom}\n", last.num);
            text = text.replacen('\n', &line, 1);
        }
        let moved = (0..N_SHARDS).find(|&it| before.shards[it] != after.shards[it]);
        tester::fail!(
            WrongResult { index: after.num, shard: moved.unwrap_or(0), found: after.shards },
            "configuration {} breaks {text}",
            after.num
        );
    }
}

/// Returns the broken rule, and the lines that compare a configuration with the one before it.
/// `rule` comes from [`check_change`], which takes each change of the groups for a join or a leave.
fn comparison(before: &Config, after: &Config, rule: String, request: Option<&Call>) -> String {
    let mut lines = vec![rule];
    if let Some(call) = request {
        let (expected, found) = (groups_after(before, call), &after.groups);
        let mut gids = expected.keys().chain(found.keys());
        if matches!(call, Call::Move { .. }) {
            lines[0] =
                "rule 5: a move changes only one shard, and must not add or remove a group".into();
        } else if let Some(gid) = gids.find(|&gid| expected.get(gid) != found.get(gid)) {
            let (expected, found) = (expected.get(gid), found.get(gid));
            lines[0] =
                format!("rule 1: groups.get(&{gid}): expected {expected:?}, found {found:?}");
        }
        lines.push(format!("the test's request after configuration {} was {call}", before.num));
    }
    for (verb, with, without) in [("added", after, before), ("removed", before, after)] {
        let gids = Vec::from_iter(with.groups.keys().filter(|it| !without.groups.contains_key(it)));
        if !gids.is_empty() && matches!(request, None | Some(Call::Move { .. })) {
            lines.push(format!("the controller has {verb} the groups {gids:?}"));
        }
    }
    lines.extend(shard_table(before, after));
    // A group can keep a shard in place of one that it gets, or that a larger group gets.
    let moved = Vec::from_iter((0..N_SHARDS).filter(|&it| before.shards[it] != after.shards[it]));
    let mut needless = Vec::new();
    for &shard in moved.iter().filter(|&&it| after.groups.contains_key(&before.shards[it])) {
        let giver = &before.shards[shard];
        let mut takers = moved.iter().map(|&it| &after.shards[it]);
        if takers.any(|it| it == giver || count(after, it) > count(after, giver)) {
            needless.push(format!("shard {shard} ({giver}→{})", after.shards[shard]));
        }
    }
    // If the result is uneven, fewer moves need not make it better.
    let is_even = check_balance(after, after).is_ok();
    if before.groups != after.groups && is_even && !needless.is_empty() {
        lines.push(format!("{} did not need to move", needless.join(" or ")));
    }
    lines.join("\n")
}

/// Lists the shards of each group. Only a group whose shards have changed gets a row.
fn shard_table(before: &Config, after: &Config) -> Vec<String> {
    let mut rows = vec![["group", "shards before", "shards after"].map(str::to_owned)];
    let mut unchanged = Vec::new();
    for gid in BTreeSet::from_iter(after.groups.keys().chain(&before.shards).chain(&after.shards)) {
        let [old, new] = [before, after].map(|config| {
            format!("{:?}", Vec::from_iter((0..N_SHARDS).filter(|&it| config.shards[it] == *gid)))
        });
        if old == new {
            unchanged.push(format!("{gid}={old}"));
        } else {
            rows.push([gid.to_string(), old, new]);
        }
    }
    let [first, second] = [0, 1].map(|at| rows.iter().map(|row| row[at].len()).max().unwrap_or(0));
    let mut lines = Vec::new();
    for [gid, old, new] in &rows {
        lines.push(format!("  {gid:first$}  {old:second$}  {new}"));
    }
    lines.extend((!unchanged.is_empty()).then(|| format!("  unchanged: {}", unchanged.join(", "))));
    lines
}

fn count(config: &Config, gid: &Gid) -> usize {
    config.shards.iter().filter(|&owner| owner == gid).count()
}

fn moves(before: &Config, after: &Config) -> usize {
    before.shards.iter().zip(&after.shards).filter(|(old, new)| old != new).count()
}

/// Checks that the shards are spread evenly over the groups of `after`, and
/// as few shards as possible have moved.
fn check_balance(before: &Config, after: &Config) -> Result<(), String> {
    let n = after.groups.len();
    for (shard, owner) in after.shards.iter().enumerate() {
        let is_known = if n == 0 { *owner == 0 } else { after.groups.contains_key(owner) };
        if !is_known {
            return Err(format!(
                "rule 3: shard {shard} belongs to {owner}, which is not a present group"
            ));
        }
    }
    if n == 0 {
        return Ok(());
    }
    let owned = |config| Vec::from_iter(after.groups.keys().map(|gid| count(config, gid)));
    let (share, one_more) = (N_SHARDS / n, N_SHARDS % n);
    let counts = owned(after);
    if !counts.iter().all(|count| (share..=share + 1).contains(count)) {
        let [max, min] = [counts.iter().max(), counts.iter().min()].map(|it| it.unwrap_or(&0));
        return Err(format!(
            "rule 3: one group has {max} shards and another {min}; the allowed difference is 1"
        ));
    }
    // The fewest shards move if the groups that own the most shards may keep one shard more.
    let mut old = owned(before);
    old.sort_by_key(|&count| Reverse(count));
    let can_stay = |(i, &count): (usize, &usize)| count.min(share + usize::from(i < one_more));
    let fewest = N_SHARDS - old.iter().enumerate().map(can_stay).sum::<usize>();
    let moved = moves(before, after);
    if moved != fewest {
        return Err(format!("rule 4: it moves {moved} of the shards, and {fewest} would suffice"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(shards: [Gid; N_SHARDS], gids: &[Gid]) -> Config {
        let groups = gids.iter().map(|&gid| (gid, vec![])).collect();
        Config { num: 0, shards, groups }
    }

    #[test]
    #[cfg_attr(false, ignore = "in a workspace")]
    fn any_even_spread_with_the_fewest_moves_is_legal() {
        let before = config([1, 1, 1, 1, 1, 1, 1, 2, 2, 2], &[1, 2]);
        for shards in [[1, 1, 1, 1, 3, 3, 3, 2, 2, 2], [3, 3, 3, 1, 1, 1, 1, 2, 2, 2]] {
            assert_eq!(check_change(&before, &config(shards, &[1, 2, 3])), Ok(()));
        }
        assert_eq!(check_change(&before, &config([0; N_SHARDS], &[])), Ok(()));
        for (shards, gids, expected) in [
            ([1, 1, 1, 3, 3, 3, 3, 2, 2, 2], &[1, 2, 3][..], "4: it moves 4 of the shards, and 3"),
            ([1, 1, 1, 1, 1, 3, 3, 2, 2, 2], &[1, 2, 3], "3: one group has 5 shards and another 2"),
            ([1, 1, 1, 1, 3, 3, 3, 2, 2, 0], &[1, 2, 3], "3: shard 9 belongs to 0"),
            ([1, 1, 1, 1, 1, 2, 2, 2, 2, 2], &[1, 2], "5 (a move changes only one shard) or 8"),
        ] {
            let error = check_change(&before, &config(shards, gids)).unwrap_err();
            assert!(error.starts_with(&format!("rule {expected}")), "{error}");
        }
        let join = Call::Join([(3, vec![])].into());
        let compare =
            |shards| comparison(&before, &config(shards, &[1, 2, 3]), String::new(), Some(&join));
        let text = compare([1, 1, 1, 1, 3, 3, 2, 2, 2, 3]);
        for part in [
            "was join([3])",
            "1      [0, 1, 2, 3, 4, 5, 6]  [0, 1, 2, 3]\n",
            "2      [7, 8, 9]              [6, 7, 8]\n",
            "3      []                     [4, 5, 9]\n",
            "shard 9 (2→3) did not need",
        ] {
            assert!(text.contains(part), "{text}");
        }
        let text = compare([1, 1, 1, 2, 2, 2, 2, 2, 2, 2]);
        assert!(!text.contains("did not need"), "{text}");
    }

    #[test]
    #[cfg_attr(false, ignore = "in a workspace")]
    fn the_request_decides_the_rule() {
        let before = config([1, 1, 1, 1, 1, 1, 1, 2, 2, 3], &[1, 2, 3]);
        let compare = |gids: &[Gid], request: Option<&Call>| {
            let after = config([1, 1, 1, 1, 1, 1, 1, 2, 2, 1], gids);
            comparison(&before, &after, "rule 3".into(), request)
        };
        let text = compare(&[1, 2], Some(&Call::Move { shard: 9, gid: 1 }));
        assert!(text.starts_with("rule 5: "), "{text}");
        assert!(text.contains("was move_shard(9, 1)\nthe controller has removed"), "{text}");
        let text = compare(&[1, 2, 3], Some(&Call::Leave(vec![3])));
        assert!(text.starts_with("rule 1: groups.get(&3): expected None, found Some"), "{text}");
        let text = compare(&[1, 2], None);
        assert!(text.starts_with("rule 3\nthe controller has removed the groups [3]"), "{text}");
    }

    #[test]
    #[cfg_attr(false, ignore = "in a workspace")]
    fn only_a_certain_request_is_named() {
        let history = Vec::from([(4, 5), (0, 2), (1, 3)].map(|(call, ret)| {
            let input = Call::Move { shard: call as usize, gid: 1 };
            porcupine::Operation { client: 0, input, call, output: None, ret }
        }));
        assert!(matches!(request_of(&history, 4, 3), Some(Call::Move { shard: 4, .. })));
        assert!(request_of(&history, 4, 2).is_none(), "the first two moves overlap");
        assert!(request_of(&history, 5, 3).is_none(), "a move has run twice");
    }
}
