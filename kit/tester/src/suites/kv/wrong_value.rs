//! Explains a wrong value by its writes: those that it repeats or lacks, and the put that begins it.
//!
//! A value shows which write it contains only if no other write has the same text. Half of the
//! random loads repeat their values on purpose, and there it often does not.

use porcupine::Operation;
use porcupine::kv::{KvInput, KvOutput};
use record::{SuspectWrite, WriteRole};

use crate::clients::CheckedPage;
use crate::clients::value_format::Elided;

const MAX_WRITES: usize = 3;

type KvOperation = Operation<KvInput, KvOutput>;

struct Write<'a> {
    op: &'a KvOperation,
    value: String,
    is_put: bool,
}

/// A write, and the sentence that says what is wrong with it, if anything is.
type Suspect<'a> = (&'a Write<'a>, WriteRole, String);

/// A read that cannot be linearized, and the operations on its key that began before it returned.
struct WrongRead<'a> {
    read: &'a KvOperation,
    result: String,
    writes: Vec<Write<'a>>,
    other_reads: Vec<&'a KvOperation>,
}

/// Adds the writes that explain a read to the page. Returns whether there are any.
pub(super) fn explain(history: &[KvOperation], read: &KvOperation, page: &mut CheckedPage) -> bool {
    let Some(wrong) = WrongRead::new(history, read) else { return false };
    let suspects = wrong.suspects();
    for (write, role, line) in suspects.iter().rev() {
        if !line.is_empty() {
            page.prepend_reason(line);
        }
        if wrong.is_unique(write) {
            page.writes.insert(0, SuspectWrite::new(write.op.call, &write.value, *role));
            if *role == WriteRole::Repeated {
                page.mark_duplicate(write.op);
            }
        }
    }
    if let [(append, WriteRole::Repeated, _), .., (put, WriteRole::First, _)] = suspects[..]
        && wrong.result.matches(&append.value).count() == 1
        && let Some(other) = wrong.read_without_put(append, put)
    {
        page.named = vec![(read.client, read.call), (other.client, other.call)];
    }
    !suspects.is_empty()
}

fn result_of(op: &KvOperation) -> Option<String> {
    if let KvOutput::Value(text) = &op.output { Some(text.to_string()) } else { None }
}

impl Write<'_> {
    fn name(&self) -> String {
        let kind = if self.is_put { "put" } else { "append" };
        format!("client {}'s {kind} of {}", self.op.client, Elided(&self.value))
    }

    fn begins(&self, read: &KvOperation) -> bool {
        result_of(read).is_some_and(|result| result.starts_with(&self.value))
    }
}

impl<'a> WrongRead<'a> {
    fn new(history: &'a [KvOperation], read: &'a KvOperation) -> Option<Self> {
        let result = result_of(read)?;
        let mut wrong = WrongRead { read, result, writes: Vec::new(), other_reads: Vec::new() };
        for op in history.iter().filter(|it| it.input.key() == read.input.key()) {
            if op.call >= read.ret {
                continue;
            }
            if let KvInput::Put { value, .. } | KvInput::Append { value, .. } = &op.input {
                let is_put = matches!(op.input, KvInput::Put { .. });
                wrong.writes.push(Write { op, value: value.to_string(), is_put });
            }
            if matches!(op.output, KvOutput::Value(_)) && op.call != read.call {
                wrong.other_reads.push(op);
            }
        }
        Some(wrong)
    }

    fn times_written(&self, value: &str) -> usize {
        self.writes.iter().map(|write| write.value.matches(value).count()).sum()
    }

    fn is_unique(&self, write: &Write) -> bool {
        !write.value.is_empty() && self.times_written(&write.value) == 1
    }

    /// Returns the writes that explain the result, the most important first.
    fn suspects(&self) -> Vec<Suspect<'_>> {
        let mut puts = self.writes.iter().filter(|write| write.is_put);
        let first = puts.find(|put| self.result.starts_with(&put.value) && self.is_unique(put));
        let mut suspects = self.repeated_appends();
        suspects.extend(first.map_or_default(|put| self.appends_that_survive(put)));
        suspects.extend(self.missing_writes(first));
        if suspects.first().is_none_or(|(write, ..)| !self.is_unique(write)) {
            suspects.truncate(1);
            return suspects;
        }
        suspects.truncate(MAX_WRITES - usize::from(first.is_some()));
        suspects.retain(|(write, ..)| self.is_unique(write));
        if let Some(put) = first {
            let mut line = String::new();
            if suspects[0].1 == WriteRole::Missing {
                line = format!(
                    "the value begins with {}, which is older than the missing data",
                    put.name()
                );
            }
            suspects.push((put, WriteRole::First, line));
        }
        suspects
    }

    /// Finds the appends that the result has more often than clients wrote them, the latest first.
    fn repeated_appends(&self) -> Vec<Suspect<'_>> {
        let mut found = Vec::new();
        for append in self.writes.iter().rev().filter(|it| !it.is_put && !it.value.is_empty()) {
            let seen = self.result.matches(&append.value).count();
            if seen < 2 || found.len() == MAX_WRITES {
                continue;
            }
            let (reader, written) = (self.read.client, self.times_written(&append.value));
            let line = if written == 1 {
                format!("client {reader} reads {} {seen} times", append.name())
            } else {
                let value = Elided(&append.value);
                format!(
                    "client {reader} reads {value} {seen} times, after only {written} writes of it"
                )
            };
            if seen > written {
                found.push((append, WriteRole::Repeated, line));
            }
        }
        found
    }

    /// Finds the appends that the result has once, although they also took effect without the put
    /// that begins it. For example, an append runs, the put overwrites it, and its retry runs again.
    fn appends_that_survive(&self, put: &Write) -> Vec<Suspect<'_>> {
        let appends = self.writes.iter().filter(|it| !it.is_put && it.op.call < put.op.ret);
        let mut found = Vec::new();
        for append in appends.filter(|it| self.result.matches(&it.value).count() == 1) {
            let (reader, name, put_name) = (self.read.client, append.name(), put.name());
            if !self.is_unique(append) {
                continue;
            }
            if let Some(other) = self.read_without_put(append, put) {
                let line = format!(
                    "{name} took effect twice: client {reader} reads it in a value that begins \
                     with {put_name}, and client {} in a value that does not",
                    other.client
                );
                found.push((append, WriteRole::Repeated, line));
            } else if append.op.ret < put.op.call {
                let line =
                    format!("client {reader} reads {name}, which returned before {put_name} began");
                found.push((append, WriteRole::Late, line));
            }
        }
        found
    }

    /// Finds another read whose result has an append, but does not begin with a put.
    fn read_without_put(&self, append: &Write, put: &Write) -> Option<&KvOperation> {
        // A read that returns after the wrong one may have seen a later write of the same text.
        let period = append.op.call + 1..=self.read.ret;
        let mut reads = self.other_reads.iter().copied().filter(|read| period.contains(&read.ret));
        reads.find(|read| {
            result_of(read).is_some_and(|it| it.contains(&append.value)) && !put.begins(read)
        })
    }

    /// Finds the writes that the result lacks, although no put can have overwritten them.
    fn missing_writes(&self, first: Option<&Write>) -> Vec<Suspect<'_>> {
        let mut since = i64::MIN;
        for put in self.writes.iter().filter(|write| write.is_put) {
            if self.result.starts_with(&put.value) {
                since = since.max(self.in_effect_at(put));
            } else if put.op.ret < self.read.call {
                since = since.max(put.op.call);
            }
        }
        // While the same put begins the value, the value can only grow.
        let previous = self.other_reads.iter().rfind(|read| read.ret < self.read.call);
        let previous = previous.filter(|read| first.is_some_and(|put| put.begins(read)));
        let previous = previous.and_then(|read| result_of(read)).unwrap_or_default();
        let mut found = Vec::new();
        for write in self.writes.iter().filter(|write| !self.result.contains(&write.value)) {
            let is_complete = since <= write.op.call && write.op.ret < self.read.call;
            if is_complete || previous.contains(&write.value) && self.is_unique(write) {
                let (reader, writer) = (self.read.client, write.op.client);
                let line = format!(
                    "client {reader} reads a value without client {writer}'s earlier write of {}",
                    Elided(&write.value)
                );
                found.push((write, WriteRole::Missing, line));
            }
        }
        found
    }

    /// Returns a time at which a put has certainly taken effect. If its reply is lost, a read may
    /// show that long before the put returns.
    fn in_effect_at(&self, put: &Write) -> i64 {
        let mut reads = self.other_reads.iter();
        let read = reads.find(|it| (put.op.call..put.op.ret).contains(&it.ret) && put.begins(it));
        read.filter(|_| self.is_unique(put)).map_or(put.op.ret, |read| read.ret)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Explains the last of some operations on one key, such as `put a 0 1` with its call and its
    /// return. The number of a client is the position of its operation.
    fn explain_last(operations: &[&str]) -> CheckedPage {
        let mut history = Vec::new();
        for (client, text) in operations.iter().enumerate() {
            let words = Vec::from_iter(text.split(' '));
            let (key, value) = ("k".into(), words[1].into());
            let (input, output) = match words[0] {
                "put" => (KvInput::Put { key, value }, KvOutput::Nothing),
                "append" => (KvInput::Append { key, value }, KvOutput::Nothing),
                _ => (KvInput::Get { key }, KvOutput::Value(value)),
            };
            let [call, ret] = [words[2], words[3]].map(|time| time.parse().unwrap());
            history.push(Operation { client, input, call, output, ret });
        }
        let (html, reason) = (Vec::new(), Some(String::new()));
        let mut page = CheckedPage {
            html,
            reason,
            operations: Vec::new(),
            named: Vec::new(),
            writes: Vec::new(),
        };
        explain(&history, history.last().unwrap(), &mut page);
        page
    }

    #[test]
    fn a_wrong_value_names_only_the_writes_that_are_certain() {
        use WriteRole::{First, Late, Missing, Repeated};
        for (history, sentence, writes) in [
            (
                &["append a 0 1", "append b 2 3", "get aba 4 5"][..],
                r#"client 2 reads client 0's append of "a" 2 times"#,
                &[("a", Repeated)][..],
            ),
            (
                &["get a 1 2", "put p 3 4", "append a 0 5", "get pa 6 7"],
                r#"client 2's append of "a" took effect twice: client 3 reads it in a value"#,
                &[("a", Repeated), ("p", First)],
            ),
            (
                &["append a 0 1", "put p 2 3", "get pa 4 5"],
                r#"append of "a", which returned before client 1's put of "p" began"#,
                &[("a", Late), ("p", First)],
            ),
            (
                &["put p 0 3", "append a 1 2", "append b 4 5", "get a 6 20", "get pa 7 8"],
                r#"without client 2's earlier write of "b""#,
                &[("b", Missing), ("p", First)],
            ),
            (
                &["put p 0 1", "append a 2 3", "append b 4 5", "append c 6 7", "get p 8 9"],
                r#"the value begins with client 0's put of "p", which is older than"#,
                &[("a", Missing), ("b", Missing), ("p", First)],
            ),
            (
                &["append a 1 2", "get pa 3 4", "put p 0 5", "get p 6 7"],
                r#"without client 0's earlier write of "a""#,
                &[("a", Missing), ("p", First)],
            ),
            (
                &["get p 1 2", "put q 3 4", "put p 0 5", "get p 6 7"],
                r#"without client 1's earlier write of "q""#,
                &[("q", Missing), ("p", First)],
            ),
            (
                &["append a 0 1", "append a 2 3", "get aaa 4 5"],
                r#"client 2 reads "a" 3 times, after only 2 writes of it"#,
                &[],
            ),
        ] {
            let page = explain_last(history);
            let reason = page.reason.unwrap();
            assert!(reason.contains(sentence), "{history:?}: {reason}");
            let named = Vec::from_iter(page.writes.iter().map(|it| (&*it.value, it.role)));
            assert_eq!(named, writes, "{history:?}");
            let reads = if sentence.contains("twice") { &[(3, 6), (0, 1)][..] } else { &[] };
            assert_eq!(page.named, reads, "{history:?}");
        }
        for history in [
            ["append a 1 2", "put p 0 3", "get p 4 5"],
            ["put p 1 2", "append a 0 3", "get pa 4 5"],
        ] {
            let page = explain_last(&history);
            assert!(
                page.reason.unwrap().is_empty() && page.writes.is_empty(),
                "{history:?} is legal"
            );
        }
    }
}
