//! Checks histories of get and versioned put, and explains contradictory results.

use std::collections::BTreeMap;

use porcupine::versioned::VersionedOutput::{Maybe, NoKey, Value, Written, WrongVersion};
use porcupine::versioned::{
    ReadAwareVersionedModel, VersionedInput, VersionedModel, VersionedOutput,
};
use porcupine::{Limits, Operation, Verdict};
use record::{Finding, SuspectWrite, WriteRole, bundle};

use crate::clients::value_format::Elided;
use crate::clients::{self, Calls, CheckedPage, Frame};

/// A clerk and its connections.
pub type Client<C> = clients::Client<C, VersionedCalls>;

/// A cluster of key/value servers, with a factory for its clerks.
pub type Harness<N, C> = clients::Harness<N, C, VersionedCalls>;

/// The calls of these labs: get, and put with a version.
#[derive(Default)]
pub struct VersionedCalls;

impl Calls for VersionedCalls {
    type Input = VersionedInput;
    type Output = VersionedOutput;

    /// A repeated put finds a new version, and gets an error.
    const KNOWS_REPEATS: bool = false;

    fn key_of(input: &VersionedInput) -> Option<String> {
        Some(input.key().to_string())
    }

    fn check(history: &[Operation<VersionedInput, VersionedOutput>], limits: Limits) -> Verdict {
        ReadAwareVersionedModel::check(history, limits)
    }

    fn page(
        history: &[Operation<VersionedInput, VersionedOutput>],
        limits: Limits,
        frame: &Frame,
    ) -> CheckedPage {
        let faster = || ReadAwareVersionedModel::of(history);
        let mut page = frame.checked_page(&VersionedModel, faster, history, limits);
        let conflict = page.violations(history).into_iter().find_map(|one| {
            let others = history.iter().rev().filter(|it| it.input.key() == one.input.key());
            let pairs = others.flat_map(|other| [(one, other), (other, one)]);
            // If a read also lacks a put that returned Ok, the server has lost data, and a Maybe
            // may well be right.
            let (maybe, certain): (Vec<_>, Vec<_>) =
                pairs.partition(|(_, put)| put.output == Maybe);
            let mut pairs = certain.into_iter().chain(maybe);
            pairs.find_map(|(one, put)| Some((find_conflict(history, one, put)?, one, put)))
        });
        if let Some((line, one, put)) = conflict {
            if let (VersionedInput::Put { version, .. }, Maybe) = (&put.input, &put.output) {
                page.prepend_reason(&format!(
                    "Maybe promises that the key no longer has version {version}: either this put \
                     or another one has changed it"
                ));
            }
            page.named = vec![(one.client, one.call), (put.client, put.call)];
            let is_rejected = matches!(put.output, WrongVersion | NoKey);
            let role = if is_rejected { WriteRole::Rejected } else { WriteRole::Missing };
            for (operation, role) in [(put, role), (one, WriteRole::Involved)] {
                if let VersionedInput::Put { value, .. } = &operation.input {
                    page.writes.push(SuspectWrite::new(operation.call, &value.to_string(), role));
                }
            }
            page.prepend_reason(&line);
        } else if let Some(line) =
            page.violations(history).into_iter().find_map(|op| explain_missing_key(history, op))
        {
            page.prepend_reason(&line);
        }
        page
    }
}

type VersionedOp = Operation<VersionedInput, VersionedOutput>;

/// Finds the first put of a key whose value was read although it returned `WrongVersion`. Describes
/// it, and directs the report of `finding` to that put and that read.
pub(super) fn explain_rejected_put(
    history: &[VersionedOp],
    key: &str,
    finding: &mut Finding,
) -> Option<String> {
    let own = || history.iter().filter(|it| it.input.key().to_string() == key);
    let mut first_reads = BTreeMap::new();
    for read in own() {
        if let Value(_, version) = read.output {
            first_reads.entry(version).or_insert(read);
        }
    }
    for put in own().filter(|it| it.output == WrongVersion) {
        if let VersionedInput::Put { value, version, .. } = &put.input
            && let Some(read) = first_reads.get(&version.wrapping_add(1))
            && let Some(line) = find_conflict(history, read, put)
        {
            for named in [read, put] {
                let mut operation = bundle::Operation::default();
                operation.client = named.client;
                operation.call = named.call;
                operation.ret = named.ret;
                finding.operations.push(operation);
            }
            finding.writes.push(SuspectWrite::new(
                put.call,
                &value.to_string(),
                WriteRole::Rejected,
            ));
            return Some(line);
        }
    }
    None
}

/// Describes the right result of an operation that treats a missing key as an existing one.
fn explain_missing_key(history: &[VersionedOp], op: &VersionedOp) -> Option<String> {
    let key = op.input.key();
    let may_exist = history.iter().any(|it| {
        let is_put = matches!(it.input, VersionedInput::Put { .. });
        is_put && it.input.key() == key && it.call < op.ret && it.call != op.call
    });
    let (call, expected) = match (&op.input, &op.output) {
        (_, Value(_, 0)) if may_exist => {
            return Some(format!(
                "no key has version 0: until a put creates {key:?}, a get must return NoKey"
            ));
        }
        _ if may_exist => return None,
        (VersionedInput::Get { .. }, _) => ("get".to_owned(), "NoKey"),
        (VersionedInput::Put { version, .. }, _) => {
            (format!("put with version {version}"), if *version == 0 { "Ok" } else { "NoKey" })
        }
    };
    Some(format!(
        "no put had created {key:?}, so client {}'s {call} must return {expected}",
        op.client
    ))
}

/// Describes how an operation's result contradicts that of a put on its key, if it does.
fn find_conflict(history: &[VersionedOp], one: &VersionedOp, put: &VersionedOp) -> Option<String> {
    let VersionedInput::Put { key, value, version } = &put.input else { return None };
    let is_earlier = put.ret < one.call;
    let stale;
    let (what, result) = match (&one.input, &one.output, &put.output) {
        (_, Value(read, found), WrongVersion | NoKey)
            if read == value && found.checked_sub(1) == Some(*version) =>
        {
            // An equal put may have written the value.
            if history.iter().any(|it| it.input == put.input && it.output != put.output) {
                return None;
            }
            ("reads the value of", if put.output == NoKey { "NoKey" } else { "WrongVersion" })
        }
        (_, Value(_, found), Written) if is_earlier && found <= version => {
            stale = format!("reads version {found} after");
            (stale.as_str(), "Ok before the get began")
        }
        (_, NoKey, Written) if is_earlier => ("finds no key after", "Ok"),
        (VersionedInput::Put { version: found, .. }, Written, Written)
            if found == version && put.ret < one.ret =>
        {
            ("succeeds with the same version as", "Ok too")
        }
        (_, _, Maybe) if is_earlier => {
            stale = find_unchanged_version(history, one, put)?;
            (stale.as_str(), "Maybe")
        }
        _ => return None,
    };
    let value = value.to_string();
    let put = format!("client {}'s put({key:?}, {}, {version})", put.client, Elided(&value));
    Some(format!("client {} {what} {put}, for which the clerk returned {result}", one.client))
}

/// Describes how an operation shows that the key still had the version of a put after that put.
fn find_unchanged_version(
    history: &[VersionedOp],
    one: &VersionedOp,
    put: &VersionedOp,
) -> Option<String> {
    let VersionedInput::Put { version, .. } = put.input else { return None };
    let what = match (&one.input, &one.output) {
        (_, Value(_, found)) if *found == version => format!("still reads version {version} after"),
        (_, NoKey) if version == 0 => "finds no key after".to_owned(),
        (VersionedInput::Put { version: its, .. }, Written) if *its == version => {
            "succeeds with the same version after".to_owned()
        }
        _ => return None,
    };
    // A put for a future version rightly fails, and the key may get that version later.
    let mut earlier = history.iter().filter(|it| it.ret < put.call);
    let shows_version = |it: &VersionedOp| match (&it.input, &it.output) {
        _ if it.input.key() != put.input.key() => false,
        (_, Value(_, found)) => *found >= version,
        (VersionedInput::Put { version: its, .. }, Written | Maybe) => *its >= version - 1,
        _ => false,
    };
    (version == 0 || earlier.any(shows_version)).then_some(what)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_called_missing_only_before_its_first_put() {
        let put = |version| VersionedInput::Put { key: "k".into(), value: "v".into(), version };
        let get = VersionedInput::Get { key: "k".into() };
        for (call, input, output, expected) in [
            (0, get.clone(), Value("".into(), 0), "client 1's get must return NoKey"),
            (0, put(3), Written, "put with version 3 must return NoKey"),
            (0, put(0), NoKey, "put with version 0 must return Ok"),
            (6, get.clone(), Value("".into(), 0), "no key has version 0"),
            (6, get, Value("u".into(), 1), "nothing to say"),
        ] {
            let history = [
                VersionedOp { client: 1, input, call, output, ret: call + 1 },
                VersionedOp { client: 0, input: put(0), call: 5, output: Written, ret: 9 },
            ];
            let line = explain_missing_key(&history, &history[0]);
            assert!(line.as_deref().unwrap_or("nothing to say").contains(expected), "{line:?}");
        }
    }

    #[test]
    fn a_result_contradicts_a_put() {
        let put = VersionedInput::Put { key: "k".into(), value: "v".into(), version: 1 };
        let get = VersionedInput::Get { key: "k".into() };
        for (of_put, call, input, output, expected) in [
            (WrongVersion, 1, &get, Value("v".into(), 2), "client 1 reads the value of client 0's"),
            (Written, 3, &get, Value("v".into(), 1), "reads version 1 after client 0's put"),
            (Written, 3, &get, NoKey, "finds no key"),
            (Written, 1, &put, Written, "the same version"),
            (Written, 1, &get, Value("u".into(), 1), "nothing to say"),
            (Maybe, 3, &get, Value("v".into(), 2), "nothing to say"),
            (Maybe, 3, &get, Value("u".into(), 1), "still reads version 1 after client 0's put"),
            (Maybe, 1, &get, Value("u".into(), 1), "nothing to say"),
            (Maybe, 3, &put, Written, "succeeds with the same version after"),
        ] {
            let first =
                VersionedOp { client: 0, input: put.clone(), call: 0, output: of_put, ret: 2 };
            let second = VersionedOp { client: 1, input: input.clone(), call, output, ret: 4 };
            let output = Value("u".into(), 1);
            let history =
                [VersionedOp { client: 2, input: get.clone(), call: -2, output, ret: -1 }];
            let line = find_conflict(&history, &second, &first);
            let line = line.unwrap_or("nothing to say".to_owned());
            assert!(line.contains(expected), "{line}");
        }
    }
}
