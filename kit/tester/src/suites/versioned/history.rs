//! Checks histories of get and versioned put, and explains contradictory results.

use porcupine::versioned::VersionedOutput::{NoKey, Value, Written, WrongVersion};
use porcupine::versioned::{
    ReadAwareVersionedModel, VersionedInput, VersionedModel, VersionedOutput,
};
use porcupine::{Limits, Operation, Verdict};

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
        let line = page.violations(history).into_iter().find_map(|one| {
            let mut others = history.iter().rev().filter(|it| it.input.key() == one.input.key());
            others.find_map(|other| {
                find_conflict(history, one, other).or_else(|| find_conflict(history, other, one))
            })
        });
        if let Some(line) = line {
            page.prepend_reason(&line);
        }
        page
    }
}

type VersionedOp = Operation<VersionedInput, VersionedOutput>;

/// Describes how an operation's result contradicts that of a put on its key, if it does.
fn find_conflict(history: &[VersionedOp], one: &VersionedOp, put: &VersionedOp) -> Option<String> {
    let VersionedInput::Put { value, version, .. } = &put.input else { return None };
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
        _ => return None,
    };
    let put = format!("client {}'s put({}, {version})", put.client, Elided(&value.to_string()));
    Some(format!("client {} {what} {put}, for which the clerk returned {result}", one.client))
}

#[cfg(test)]
mod tests {
    use super::*;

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
            (VersionedOutput::Maybe, 3, &get, Value("v".into(), 2), "nothing to say"),
        ] {
            let first =
                VersionedOp { client: 0, input: put.clone(), call: 0, output: of_put, ret: 2 };
            let second = VersionedOp { client: 1, input: input.clone(), call, output, ret: 4 };
            let line = find_conflict(&[], &second, &first).unwrap_or("nothing to say".to_owned());
            assert!(line.contains(expected), "{line}");
        }
    }
}
