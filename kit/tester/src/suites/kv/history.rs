//! Checks histories of get, put and append, and explains duplicated or lost writes.

use std::collections::BTreeMap;
use std::sync::Arc;

use porcupine::kv::{KvInput, KvModel, KvOutput, ReadAwareKvModel};
use porcupine::{Limits, Operation, TextPool, Verdict, log};

use crate::clients::value_format::Elided;
use crate::clients::{self, Calls, CheckedPage, Frame};

/// A clerk and its connections.
pub type Client<C> = clients::Client<C, KvCalls>;

/// A cluster of key/value servers, with a factory for its clerks.
pub type Harness<N, C> = clients::Harness<N, C, KvCalls>;

/// Running clients, which put, append and read the same few keys.
pub type Mix<C> = clients::Mix<C, KvCalls>;

/// The calls of these labs: get, put and append.
///
/// Most values that clients read extend an earlier value, so they share prefixes to save memory.
#[derive(Default)]
pub struct KvCalls {
    keys: BTreeMap<String, Arc<str>>,
    values: TextPool,
}

impl KvCalls {
    /// Interns a key, so that all operations on the key share one string.
    pub(super) fn intern_key(&mut self, key: &str) -> Arc<str> {
        if let Some(known) = self.keys.get(key) {
            return Arc::clone(known);
        }
        let new: Arc<str> = key.into();
        self.keys.insert(key.to_owned(), Arc::clone(&new));
        new
    }

    /// Returns the output of an operation that returned the value of a key.
    pub(super) fn intern_value(&mut self, key: &str, value: &str) -> KvOutput {
        KvOutput::Value(self.values.share(key, value))
    }
}

impl Calls for KvCalls {
    type Input = KvInput;
    type Output = KvOutput;

    const KNOWS_REPEATS: bool = true;

    fn log(history: &[Operation<KvInput, KvOutput>]) -> Option<Vec<u8>> {
        let mut bytes = Vec::new();
        log::kv::write(&mut bytes, history).expect("a write to memory cannot fail");
        Some(bytes)
    }

    fn key_of(input: &KvInput) -> Option<String> {
        Some(input.key().to_string())
    }

    fn check(history: &[Operation<KvInput, KvOutput>], limits: Limits) -> Verdict {
        ReadAwareKvModel::check(history, limits)
    }

    fn page(
        history: &[Operation<KvInput, KvOutput>],
        limits: Limits,
        frame: &Frame,
    ) -> CheckedPage {
        let faster = || ReadAwareKvModel::of(history);
        let mut page = frame.checked_page(&KvModel, faster, history, limits);
        let reads = page.violations(history);
        if let Some((append, line)) = reads.iter().find_map(|read| find_duplicate(history, read)) {
            page.mark_duplicate(append, &line);
        } else if let Some(line) = reads.iter().find_map(|read| find_lost_write(history, read)) {
            page.prepend_reason(&line);
        }
        page
    }
}

type KvOperation = Operation<KvInput, KvOutput>;

/// Finds and describes an append that `read` returns more often than clients wrote it.
fn find_duplicate<'a>(
    history: &'a [KvOperation],
    read: &KvOperation,
) -> Option<(&'a KvOperation, String)> {
    let KvOutput::Value(result) = &read.output else { return None };
    let result = result.to_string();
    let earlier = history.iter().filter(|one| one.call < read.ret);
    let writes = earlier.filter_map(|one| match &one.input {
        KvInput::Put { key, value } | KvInput::Append { key, value } => {
            (key == read.input.key() && !value.is_empty()).then(|| (one, value.to_string()))
        }
        KvInput::Get { .. } => None,
    });
    let writes = Vec::from_iter(writes);
    let appends = writes.iter().filter(|(one, _)| matches!(one.input, KvInput::Append { .. }));
    appends.rev().find_map(|(append, value)| {
        let seen = Some(result.matches(value.as_str()).count()).filter(|&seen| seen > 1)?;
        let written: usize =
            writes.iter().map(|(_, all)| all.matches(value.as_str()).count()).sum();
        let (reader, writer, value) = (read.client, append.client, Elided(value));
        let line =
            format!("client {reader} reads client {writer}'s append of {value} {seen} times");
        (seen > written).then_some((*append, line))
    })
}

/// Describes the first completed write that the result of `read` lacks, unless the result begins
/// with a put that may have overwritten it.
fn find_lost_write(history: &[KvOperation], read: &KvOperation) -> Option<String> {
    let KvOutput::Value(result) = &read.output else { return None };
    let result = result.to_string();
    let of_key = history.iter().filter(|one| one.input.key() == read.input.key());
    let mut since = i64::MIN;
    for put in of_key.clone().filter(|one| one.call < read.ret) {
        let KvInput::Put { value, .. } = &put.input else { continue };
        if result.starts_with(&value.to_string()) {
            since = since.max(put.ret);
        } else if put.ret < read.call {
            since = since.max(put.call);
        }
    }
    of_key.filter(|one| since <= one.call && one.ret < read.call).find_map(|write| {
        let (KvInput::Put { value, .. } | KvInput::Append { value, .. }) = &write.input else {
            return None;
        };
        let value = Some(value.to_string()).filter(|value| !result.contains(value))?;
        let (reader, writer, value) = (read.client, write.client, Elided(&value));
        Some(format!(
            "client {reader} reads a value without client {writer}'s earlier write of {value}"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duplicated_and_lost_appends_are_described() {
        let operation = |client: usize, input, output| {
            let call = 2 * client as i64;
            Operation { client, input, call, output, ret: call + 1 }
        };
        let append = |client, key: &str, value: &str| {
            operation(
                client,
                KvInput::Append { key: key.into(), value: value.into() },
                KvOutput::Nothing,
            )
        };
        let history =
            [append(0, "k", "a"), append(1, "k", "b"), append(2, "k", "b"), append(3, "j", "a")];
        let line = |result: &str| {
            let read =
                operation(4, KvInput::Get { key: "k".into() }, KvOutput::Value(result.into()));
            find_duplicate(&history, &read)
                .map(|(_, line)| line)
                .or(find_lost_write(&history, &read))
        };
        assert_eq!(
            line("abab").as_deref(),
            Some(r#"client 4 reads client 0's append of "a" 2 times"#)
        );
        assert_eq!(
            line("bb").unwrap(),
            r#"client 4 reads a value without client 0's earlier write of "a""#
        );
        assert_eq!(line("bba"), None);
    }
}
