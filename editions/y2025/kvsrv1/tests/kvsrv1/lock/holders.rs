//! Tracks which client holds each lock, and reports the puts that led to two holders or a long wait.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use tester::unstable::{CustomReport, Shared, trace_call};
use tester::versioned::{Client, KvError};
use tester::{Context, fail};

use crate::harness::Clerk;

/// A report shows a clerk that returns `Maybe` this many times in a row.
pub(crate) const MANY_MAYBES: usize = 20;

/// After this many seconds in a function of a lock, a client appears in any failure report.
const LONG_WAIT_SECS: f64 = 10.0;

/// The holders of a test's locks, and the puts of these locks.
pub(crate) struct Holders {
    context: Context,
    by_lock: Shared<BTreeMap<String, Holder>>,
    puts: Arc<Shared<Vec<Put>>>,
    /// The clients that are in `acquire` or `release`.
    calls: Arc<Shared<BTreeMap<String, LockCall>>>,
    first_overlap: Shared<Option<Overlap>>,
}

/// A client between the return of `acquire` and its call of `release`.
#[derive(Clone)]
struct Holder {
    client: String,
    since: f64,
    /// The index of the put with which it has taken the lock.
    put: Option<usize>,
}

/// A call of `acquire` or `release` that has not returned.
struct LockCall {
    began: f64,
    /// The key of its last get, and the version and the value that this get has returned.
    read: Option<(String, u64, String)>,
}

struct Put {
    began: f64,
    client: String,
    /// The function of the lock that has made the put.
    caller: &'static str,
    key: String,
    value: String,
    version: u64,
    /// `None` until the put returns.
    result: Option<Result<(), KvError>>,
    returned: Option<f64>,
}

impl fmt::Display for Put {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Put { began, client, caller, value, version, .. } = self;
        write!(f, "{began:.3} {client} in {caller}: {value:?}, version {version} ⇒ ")?;
        match self.result {
            None => f.write_str("no result yet"),
            Some(Ok(())) => f.write_str("Ok"),
            Some(Err(error)) => write!(f, "{error:?}"),
        }
    }
}

/// Two clients that hold a lock at the same time, and the report's lines about the puts.
#[derive(Clone)]
struct Overlap {
    lock: String,
    holders: [Holder; 2],
    lines: Vec<String>,
}

/// The lab's lock. A report names the call that hangs.
pub(crate) struct Lock<'a> {
    lock: kvsrv1::lock::Lock<'a>,
    name: String,
}

/// A client that uses locks. It is also their clerk, and records their puts.
pub(crate) struct Contender<'a> {
    holders: &'a Holders,
    client: &'a Client<Clerk>,
    name: String,
    /// The function of a lock that the client has called last.
    caller: Shared<&'static str>,
    /// The index of its last put since `acquire` began. A rejected put counts only as the first.
    last_put: Shared<Option<usize>>,
}

impl Holders {
    pub(crate) fn new(context: &Context) -> Self {
        let holders = Holders {
            context: context.clone(),
            by_lock: Shared::default(),
            puts: Arc::default(),
            calls: Arc::default(),
            first_overlap: Shared::default(),
        };
        let puts = Arc::clone(&holders.puts);
        let calls = Arc::clone(&holders.calls);
        context.describe(move || puts.with(|puts| calls.with(|calls| format_wait(puts, calls))));
        holders
    }

    /// Adds a client, which reports call `name`.
    pub(crate) fn watch<'a>(&'a self, client: &'a Client<Clerk>, name: String) -> Contender<'a> {
        let caller = Shared::new("new");
        Contender { holders: self, client, name, caller, last_put: Shared::default() }
    }

    /// Fails the test if a lock has had two holders. `symptom` is a wrong result that has followed.
    #[track_caller]
    pub(crate) fn check(&self, symptom: Option<&str>) {
        let Some(Overlap { lock, holders: [first, second], lines }) = self.first_overlap.get()
        else {
            return;
        };
        self.context.report().customize(move || CustomReport { lines, ..CustomReport::default() });
        // Tools group failures by the first line, so it must not have a lock's random name.
        fail!(
            Violation { key: lock },
            "two clients acquired the lock: {} and {}\n\
             {0} has held the lock {lock:?} since {:.3}, and {1} since {:.3}{}",
            first.client,
            second.client,
            first.since,
            second.since,
            symptom.map(|text| format!("\nlater: {text}")).unwrap_or_default()
        );
    }
}

/// Lists the puts that took the lock, and the other puts to its key since the first of them.
fn format_puts(puts: &[Put], holders: &[Holder; 2]) -> Vec<String> {
    let taking = Vec::from_iter(holders.iter().filter_map(|holder| holder.put));
    if taking.is_empty() {
        return vec!["neither acquire() has made a put".to_owned()];
    }
    let start = taking.iter().map(|&index| puts[index].began).fold(holders[0].since, f64::min);
    // A lock's key need not be its name.
    let keys = BTreeSet::from_iter(taking.iter().map(|&index| &puts[index].key));
    let names = Vec::from_iter(keys.iter().map(|key| format!("{key:?}"))).join(" and ");
    let mut lines =
        vec![format!("puts to {names} that took the lock, or may have succeeded since:")];
    for (index, put) in puts.iter().enumerate() {
        let is_relevant = keys.contains(&put.key) && put.returned.is_none_or(|at| at > start);
        if taking.contains(&index) || is_relevant && may_have_succeeded(puts, put) {
            lines.push(format!("  {put}"));
        }
    }
    lines
}

/// Explains a long wait: shows the put that wrote the value which a waiting client has last
/// read, and a client whose puts keep returning `Maybe`.
fn format_wait(puts: &[Put], calls: &BTreeMap<String, LockCall>) -> String {
    let mut lines = Vec::new();
    let waiting = || calls.iter().filter(|(_, call)| call.began + LONG_WAIT_SECS < now());
    // A later version of a key replaces an earlier one.
    let reads = BTreeSet::from_iter(waiting().filter_map(|(_, call)| call.read.as_ref()));
    let values =
        BTreeMap::from_iter(reads.into_iter().map(|(key, version, value)| (key, (version, value))));
    for (key, (version, value)) in values {
        let has_written = |put: &&Put| {
            put.key == *key
                && put.version.checked_add(1) == Some(*version)
                && put.value == *value
                && may_have_succeeded(puts, put)
        };
        let Some(put) = puts.iter().find(has_written) else { continue };
        lines.push(format!("the put whose value the waiting clients read from {key:?}:\n  {put}"));
        if calls.get(&put.client).is_some_and(|call| call.began <= put.began) {
            lines.push(format!("{} is still in this call of `{}`", put.client, put.caller));
        }
    }
    let repeating = waiting().find_map(|(client, call)| {
        let own = puts.iter().rev().filter(|it| it.client == *client && it.began >= call.began);
        let own = own.skip_while(|put| put.result.is_none());
        let maybes = Vec::from_iter(own.take_while(|put| put.result == Some(Err(KvError::Maybe))));
        (maybes.len() >= MANY_MAYBES).then(|| {
            format!("the last {} puts of {client} returned Maybe:\n  {}", maybes.len(), maybes[0])
        })
    });
    lines.extend(repeating);
    lines.join("\n")
}

/// Only one put succeeds for each version, so a different put's `Ok` decides a `Maybe`.
fn may_have_succeeded(puts: &[Put], put: &Put) -> bool {
    let is_winner = |other: &Put| {
        other.key == put.key && other.version == put.version && other.result == Some(Ok(()))
    };
    match put.result {
        None | Some(Err(KvError::Maybe)) => !puts.iter().any(is_winner),
        Some(result) => result.is_ok(),
    }
}

impl Contender<'_> {
    pub(crate) fn new_lock(&self, name: &str) -> Lock<'_> {
        Lock { lock: kvsrv1::lock::Lock::new(self, name), name: name.to_owned() }
    }

    pub(crate) fn acquire(&self, lock: &Lock<'_>) {
        self.last_put.with(Option::take);
        self.call("acquire", &lock.name, || lock.lock.acquire());
        let Holders { by_lock, puts, first_overlap, .. } = self.holders;
        let holder = Holder { client: self.name.clone(), since: now(), put: self.last_put.get() };
        if let Some(first) = by_lock.with(|all| all.insert(lock.name.clone(), holder.clone())) {
            let holders = [first, holder];
            let lines = puts.with(|puts| format_puts(puts, &holders));
            let overlap = Overlap { lock: lock.name.clone(), holders, lines };
            first_overlap.with(|slot| _ = slot.get_or_insert(overlap));
        }
    }

    pub(crate) fn release(&self, lock: &Lock<'_>) {
        self.holders.by_lock.with(|all| all.remove(&lock.name));
        self.call("release", &lock.name, || lock.lock.release());
    }

    fn call<T: fmt::Debug>(&self, name: &'static str, lock: &str, function: impl FnOnce() -> T) {
        self.caller.with(|caller| *caller = name);
        let call = LockCall { began: now(), read: None };
        self.holders.calls.with(|calls| calls.insert(self.name.clone(), call));
        trace_call(|| format!("{name}() of the lock {lock:?}"), function);
        self.holders.calls.with(|calls| calls.remove(&self.name));
    }
}

impl kvsrv1::KvClerk for Contender<'_> {
    fn get(&self, key: &str) -> Result<(String, u64), kvsrv1::KvError> {
        let (value, version) = self.client.get(key).map_err(own)?;
        self.holders.calls.with(|calls| {
            if let Some(call) = calls.get_mut(&self.name) {
                call.read = Some((key.to_owned(), version, value.clone()));
            }
        });
        Ok((value, version))
    }

    fn put(&self, key: &str, value: &str, version: u64) -> Result<(), kvsrv1::KvError> {
        let put = Put {
            began: now(),
            client: self.name.clone(),
            caller: self.caller.get(),
            key: key.to_owned(),
            value: value.to_owned(),
            version,
            result: None,
            returned: None,
        };
        let index = self.holders.puts.with(|puts| {
            puts.push(put);
            puts.len() - 1
        });
        let result = self.client.put(key, value, version);
        // After `Maybe`, a correct lock may repeat its put, and get `WrongVersion`.
        if matches!(result, Ok(()) | Err(KvError::Maybe)) || self.last_put.get().is_none() {
            self.last_put.with(|last| *last = Some(index));
        }
        let returned = now();
        self.holders.puts.with(|puts| {
            puts[index].result = Some(result);
            puts[index].returned = Some(returned);
        });
        result.map_err(own)
    }
}

/// Converts the tester's error to an error of this crate.
fn own(error: KvError) -> kvsrv1::KvError {
    match error {
        KvError::NoKey => kvsrv1::KvError::NoKey,
        KvError::WrongVersion => kvsrv1::KvError::WrongVersion,
        KvError::Maybe => kvsrv1::KvError::Maybe,
    }
}

/// Returns the run's time in seconds, without side effects.
fn now() -> f64 {
    labrt::time::peek().as_secs_f64()
}
