//! Checks that the history of a benchmark is linearizable.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Result, anyhow, bail};
use labrt::time::Duration;
use porcupine::kv::{KvInput, KvOutput, ReadAwareKvModel};
use porcupine::versioned::{ReadAwareVersionedModel, VersionedInput, VersionedOutput};
use porcupine::{Limits, Model, Operation, Page, Text, Verdict};

use crate::lab::{Reply, Request};

const CHECKER_LIMITS: Limits =
    Limits { steps: None, bytes: Some(1 << 30), time: Some(Duration::from_mins(1)) };

/// A completed operation. Its times are relative to the start of the benchmark.
#[derive(Debug)]
pub(crate) struct CompletedOp {
    pub(crate) client: usize,
    pub(crate) key: u32,
    pub(crate) request: Request,
    /// The reply. A get's result is moved to `value`.
    pub(crate) reply: Reply,
    pub(crate) value: Text,
    pub(crate) start: Duration,
    pub(crate) end: Duration,
}

/// Returns a key's name. The digits are reversed, because the first byte determines the shard.
pub(super) fn key_name(key: u32) -> String {
    key.to_string().chars().rev().chain("-bench".chars()).collect()
}

impl CompletedOp {
    fn into_operation<I, O>(
        self,
        convert: impl FnOnce(Arc<str>, Request, Reply, Text) -> (I, O),
    ) -> Operation<I, O> {
        let (input, output) =
            convert(key_name(self.key).into(), self.request, self.reply, self.value);
        let [call, ret] = [self.start, self.end].map(|time| time.as_nanos() as i64);
        Operation { client: self.client, input, call, output, ret }
    }
}

/// Checks a history in which the first operation on each key is a put that runs alone. Returns
/// a line with the verdict. If the history is not linearizable, writes it to `page`.
pub(crate) fn check(mut ops: Vec<CompletedOp>, has_versions: bool, page: &Path) -> Result<String> {
    ops.sort_by_key(|op| op.start);
    if !has_versions {
        let history: Vec<_> = ops.into_iter().map(|it| it.into_operation(to_kv_op)).collect();
        return check_model(&ReadAwareKvModel::of(&history), &history, page);
    }
    // The model starts empty, so versions are relative to each key's first put.
    let mut first_versions = BTreeMap::new();
    let convert = |op: CompletedOp| {
        let version = if let Request::Put(_, version) = op.request { version } else { 0 };
        let first = *first_versions.entry(op.key).or_insert(version);
        op.into_operation(|key, request, reply, read| {
            to_versioned_op(key, request, reply, read, first)
        })
    };
    let history: Vec<_> = ops.into_iter().map(convert).collect();
    check_model(&ReadAwareVersionedModel::of(&history), &history, page)
}

fn to_kv_op(key: Arc<str>, request: Request, reply: Reply, read: Text) -> (KvInput, KvOutput) {
    let input = match request {
        Request::Get => KvInput::Get { key },
        Request::Put(value, _) => KvInput::Put { key, value: value.into() },
        Request::Append(value) => KvInput::Append { key, value: value.into() },
    };
    match reply {
        Reply::Value(..) => (input, KvOutput::Value(read)),
        _ => (input, KvOutput::Nothing),
    }
}

fn to_versioned_op(
    key: Arc<str>,
    request: Request,
    reply: Reply,
    read: Text,
    first: u64,
) -> (VersionedInput, VersionedOutput) {
    let input = match request {
        Request::Get => VersionedInput::Get { key },
        Request::Put(value, version) => {
            VersionedInput::Put { key, value: value.into(), version: version.wrapping_sub(first) }
        }
        Request::Append(_) => unreachable!("a lab with versions has no append"),
    };
    let output = match reply {
        Reply::Value(_, version) => VersionedOutput::Value(read, version.wrapping_sub(first)),
        Reply::Done => VersionedOutput::Written,
        Reply::NoKey => VersionedOutput::NoKey,
        Reply::WrongVersion => VersionedOutput::WrongVersion,
        Reply::Maybe => VersionedOutput::Maybe,
    };
    (input, output)
}

fn check_model<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    page: &Path,
) -> Result<String> {
    match porcupine::check_operations(model, history, CHECKER_LIMITS).verdict {
        Verdict::Ok => Ok(format!("history: linearizable ({} operations)\n", history.len())),
        Verdict::Unknown => bail!("the history is too hard to check: use more --keys"),
        Verdict::Illegal => {
            let report = porcupine::check_operations_verbose(model, history, CHECKER_LIMITS);
            let why = porcupine::explain(model, history, &report).map(|why| format!(": {why}"));
            // With --peers, this machine may have no folder yet. After an error, `save` fails too.
            let _ = page.parent().map(labdisk::create_folder);
            let page_hint = match Page::new(model, history, &report).save(page) {
                Ok(()) => format!("see {}", page.display()),
                Err(error) => format!("{}: {error}", crate::data_dir::io_context("write", page)),
            };
            Err(anyhow!("the history is not linearizable ({page_hint}){}", why.unwrap_or_default()))
        }
    }
}
