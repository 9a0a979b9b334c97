//! Checks histories of get, put and append.

use std::collections::BTreeMap;
use std::sync::Arc;

use porcupine::kv::{KvInput, KvModel, KvOutput, ReadAwareKvModel};
use porcupine::{Limits, Operation, TextPool, Verdict, log};

use super::wrong_value;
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
        for read in page.violations(history) {
            if wrong_value::explain(history, read, &mut page) {
                break;
            }
        }
        page
    }
}
