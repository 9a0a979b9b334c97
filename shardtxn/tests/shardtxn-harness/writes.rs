//! Remembers the clients' writes, so that the report of a wrong result can list them.

use labrt::time::{self, Duration};
use tester::Context;
use tester::unstable::Shared;

use super::Call;

/// How many writes a report lists.
const MAX_SHOWN_WRITES: usize = 5;

/// For how many of them it also shows the requests.
const MAX_DETAILED_WRITES: usize = 2;

/// A call that may change keys.
#[derive(Clone)]
struct Write {
    call: Call,
    start: Duration,
    /// `None` while the call is pending.
    end: Option<Duration>,
}

impl Write {
    fn changes(&self, key: &str) -> bool {
        match &self.call {
            Call::Get(_) | Call::MultiGet(_) => false,
            Call::Put(own, _) | Call::Append(own, _) => own == key,
            Call::MultiPut(pairs) => pairs.iter().any(|(own, _)| own == key),
            Call::Swap(a, b) | Call::Transfer(a, b, _) => a == key || b == key,
        }
    }

    fn line(&self) -> String {
        let end = match self.end {
            Some(end) => format!("{:.3}", end.as_secs_f64()),
            None => "pending".to_owned(),
        };
        format!("\n  {:.3} to {end}  {:?}", self.start.as_secs_f64(), self.call)
    }
}

/// The writes of all clients of a run, also of those that the history does not record.
fn all_writes(ctx: &Context) -> &Shared<Vec<Write>> {
    ctx.state().extension()
}

/// Runs `execute`, and remembers its call if that is a write.
pub(super) fn remember<T>(ctx: &Context, call: &Call, execute: impl FnOnce() -> T) -> T {
    if matches!(call, Call::Get(_) | Call::MultiGet(_)) {
        return execute();
    }
    let write = Write { call: call.clone(), start: time::peek(), end: None };
    let index = all_writes(ctx).with(|writes| {
        writes.push(write);
        writes.len() - 1
    });
    let result = execute();
    all_writes(ctx).with(|writes| writes[index].end = Some(time::peek()));
    result
}

/// Adds all clients' latest writes of these keys to the report, and returns the last ones.
pub(super) fn describe(ctx: &Context, keys: &[&str]) -> Vec<(i64, String)> {
    let mut writes = all_writes(ctx).get();
    writes.retain(|write| keys.iter().any(|key| write.changes(key)));
    if writes.is_empty() {
        ctx.explain(format!("no call has written {keys:?}"));
        return Vec::new();
    }
    let omitted = writes.len().saturating_sub(MAX_SHOWN_WRITES);
    let mut text = format!("the calls that wrote {keys:?}:");
    if omitted > 0 {
        text += &format!("\n  ... {omitted} earlier ones");
    }
    text.extend(writes[omitted..].iter().map(Write::line));
    ctx.explain(text);
    let last = writes.iter().rev().take(MAX_DETAILED_WRITES);
    last.map(|write| (write.start.as_nanos() as i64, format!("{:?}", write.call))).collect()
}
