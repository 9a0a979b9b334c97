//! Lets the clerks of a case write and read, and checks their results.
//!
//! A key has at most one put at a time, and version 2 has the value "v2".

use std::collections::BTreeMap;
use std::sync::Arc;

use labrt::time::Duration;
use tester::fail;
use tester::unstable::Shared;
use tester::versioned::KvError;

use super::journal::Job;
use super::{Actor, Configs, FIXED_SHARD, SHARD, Service, Stop};
use crate::shardcfg::key2shard;
use crate::{KvClerk, ms};

/// How long the test waits for a clerk that may itself be waiting for a new configuration.
const CLERK_TIMEOUT: Duration = ms(500);

type Clerk = Actor<KvClerk>;

/// The versions that a key may have.
#[derive(Clone, Copy, Default)]
struct Versions {
    least: u64,
    /// One more than `least` while a put is under way.
    most: u64,
    /// The job of the latest put that has returned.
    last_put: usize,
    /// Whether the result of that put was `Ok`, and not `Maybe`.
    is_confirmed: bool,
}

#[derive(Default)]
pub(super) struct Clerks {
    keys: Arc<Shared<BTreeMap<String, Versions>>>,
    /// Those whose last call was under an earlier configuration, which they may remember.
    idle: Vec<Clerk>,
    /// Those whose put the network holds.
    slow: Vec<Clerk>,
    /// Those that may not have their result yet.
    waiting: Vec<Clerk>,
}

impl Clerks {
    /// Lets the puts of the slow clerks arrive.
    pub(super) fn release_slow(&mut self) {
        for clerk in self.slow.drain(..) {
            clerk.caller.release(Stop::Never);
            self.waiting.push(clerk);
        }
    }
}

/// Returns the key with this index among those of a shard.
fn key_of(shard: usize, index: usize) -> String {
    let mut keys = (0..).map(|i| format!("k{i}")).filter(|key| key2shard(key) == shard);
    keys.nth(index).expect("each shard has any number of keys")
}

fn result_of_get(version: u64) -> Result<(String, u64), KvError> {
    if version == 0 { Err(KvError::NoKey) } else { Ok((format!("v{version}"), version)) }
}

impl<C: Configs> Service<C> {
    fn new_clerk(&self, name: &str) -> Clerk {
        Actor::new(&self.wires, name, self.harness.solution.clerk)
    }

    /// Begins the next put of a key, unless one is under way.
    fn put(&self, clerk: &Clerk, key: String, stop: Stop) {
        let keys = Arc::clone(&self.clerks.keys);
        let known = keys.with(|all| *all.entry(key.clone()).or_default());
        if known.least < known.most {
            return;
        }
        let version = known.least;
        keys.with(|all| all.insert(key.clone(), Versions { most: version + 1, ..known }));
        let value = format!("v{}", version + 1);
        let text = format!("put({key:?}, {value:?}, {version})");
        let wires = self.wires.clone();
        let job = Job { text, key: Some(key.clone()), ..Job::default() };
        clerk.start(job, stop, move |clerk, job| {
            let result = clerk.put(&key, &value, version);
            if let Err(found @ (KvError::NoKey | KvError::WrongVersion)) = result {
                wires.journal.with(|it| it.blame(job));
                fail!(
                    WrongResult { key, found },
                    "{} returns {found:?}, but this version was right, and nobody else writes the key",
                    job.text
                );
            }
            // Nobody else writes, so the put has taken effect even if its result is `Maybe`.
            let least = version + 1;
            let is_confirmed = result.is_ok();
            let versions = Versions { least, most: least, last_put: job.number, is_confirmed };
            keys.with(|all| all.insert(key, versions));
            wires.context.progress().add_op();
        });
    }

    /// Begins a get. `rule` is the rule that a wrong result breaks, if it is not the usual one.
    fn get(&self, clerk: &Clerk, key: String, stop: Stop, rule: Option<u32>) {
        let keys = Arc::clone(&self.clerks.keys);
        let before = keys.with(|all| *all.entry(key.clone()).or_default());
        let wires = self.wires.clone();
        let job = Job { text: format!("get({key:?})"), key: Some(key.clone()), ..Job::default() };
        clerk.start(job, stop, move |clerk, job| {
            let found = clerk.get(&key);
            let most = keys.with(|all| all[&key].most);
            if !(before.least..=most).any(|version| found == result_of_get(version)) {
                wires.journal.with(|it| it.blame(job));
                let expected = result_of_get(before.least);
                let is_old = found.as_ref().map_or(0, |(_, version)| *version) < before.least;
                let remark = match rule {
                    Some(rule) => format!(", its result just before the late copy (rule {rule})"),
                    None if is_old && before.is_confirmed => " (rule 17)".to_owned(),
                    None if is_old => ", although the last put has returned Maybe".to_owned(),
                    None => String::new(),
                };
                fail!(
                    WrongResult { key, expected, found },
                    "{} returns {found:?} instead of {expected:?}{remark}",
                    job.text
                );
            }
            wires.context.progress().add_op();
        });
    }

    /// Writes the first key of a shard that has no other put under way. `rule` demands a result.
    #[track_caller]
    pub fn write(&mut self, shard: usize, rule: u32) {
        let clerk = self.new_clerk("new clerk");
        self.put(&clerk, key_of(shard, 0), Stop::Never);
        self.demand(&clerk, rule);
    }

    /// Reads the first key of [`SHARD`]. `rule` demands a result.
    #[track_caller]
    pub fn read(&mut self, rule: u32) {
        let clerk = self.new_clerk("new clerk");
        self.get(&clerk, key_of(SHARD, 0), Stop::Never, None);
        self.demand(&clerk, rule);
    }

    /// Reads that key again, when only a late copy has arrived since. Any change breaks `rule`.
    #[track_caller]
    pub fn read_after_copy(&mut self, rule: u32) {
        let clerk = self.new_clerk("new clerk");
        self.get(&clerk, key_of(SHARD, 0), Stop::Never, Some(rule));
        self.demand(&clerk, rule);
    }

    /// Begins a put whose reply is lost. The clerk repeats it when the other clerks next call.
    #[track_caller]
    pub fn write_without_reply(&mut self) {
        self.start_slow_clerk(Stop::GroupReplyLost);
    }

    #[track_caller]
    fn start_slow_clerk(&mut self, stop: Stop) {
        let clerk = self.new_clerk("slow clerk");
        let unused_key = key_of(SHARD, self.clerks.keys.with(|all| all.len()));
        self.put(&clerk, unused_key, stop);
        self.demand(&clerk, 14);
        self.clerks.slow.push(clerk);
    }

    /// Writes [`SHARD`], and leaves two clerks behind that know the current configuration. A clerk
    /// need not remember one, so the second has already sent a put, which the network holds.
    #[track_caller]
    pub fn use_configuration(&mut self) {
        self.finish_clerks();
        let current = self.current();
        let idle = self.new_clerk(&format!("clerk of {}", self.name_of(&current)));
        self.put(&idle, key_of(SHARD, 0), Stop::Never);
        self.demand(&idle, 14);
        self.clerks.idle.push(idle);
        self.start_slow_clerk(Stop::BeforeGroup);
    }

    /// Lets clerks call in the middle of a change. A shard that does not move must be served.
    #[track_caller]
    pub fn let_clerks_try(&mut self) {
        self.try_moving_shard();
        self.write(FIXED_SHARD, 8);
    }

    /// Lets new and old clerks write and then read [`SHARD`]. They may have to wait, and each asks
    /// a group only once.
    fn try_moving_shard(&mut self) {
        let once = Stop::BeforeRetry(Vec::new());
        let clerk = self.new_clerk("new clerk");
        self.put(&clerk, key_of(SHARD, 0), once.clone());
        self.let_wait(clerk);
        for clerk in std::mem::take(&mut self.clerks.slow) {
            clerk.caller.release(once.clone());
            self.let_wait(clerk);
        }
        let mut written = Vec::from_iter(self.clerks.keys.get());
        written.retain(|(key, versions)| key2shard(key) == SHARD && versions.least > 0);
        written.sort_by_key(|(_, versions)| versions.last_put);
        for (key, _) in &written {
            let clerk = self.new_clerk("new clerk");
            self.get(&clerk, key.clone(), once.clone(), None);
            self.let_wait(clerk);
        }
        let (newest, _) = written.last().expect("the case has begun with a put");
        for clerk in std::mem::take(&mut self.clerks.idle) {
            self.get(&clerk, newest.clone(), once.clone(), None);
            self.let_wait(clerk);
        }
    }

    fn let_wait(&mut self, clerk: Clerk) {
        self.wait(&clerk, CLERK_TIMEOUT);
        self.clerks.waiting.push(clerk);
    }

    #[track_caller]
    fn finish_clerks(&mut self) {
        for clerk in std::mem::take(&mut self.clerks.waiting) {
            clerk.caller.release(Stop::Never);
            self.demand(&clerk, 14);
        }
    }

    /// Fails unless all clerks get their results, and each key then has its last value.
    #[track_caller]
    pub(super) fn check_keys(&mut self) {
        self.finish_clerks();
        if !self.clerks.slow.is_empty() {
            self.try_moving_shard();
            self.finish_clerks();
        }
        let clerk = self.new_clerk("new clerk");
        for key in self.clerks.keys.get().into_keys() {
            self.get(&clerk, key, Stop::Never, None);
            self.demand(&clerk, 14);
        }
    }
}
