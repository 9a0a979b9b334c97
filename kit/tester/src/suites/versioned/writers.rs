//! Runs clients that make versioned puts in a closed loop, and counts their results.

use std::collections::BTreeMap;
use std::ops::{Add, AddAssign};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::clerk::{Clerk, KvError};
use super::history::{Client, Harness, explain_rejected_put};
use crate::{Amount, Helper, Node};
use crate::{ensure, fail, finding};

/// Counts of puts, by result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Puts {
    /// Puts that succeeded.
    pub ok: u64,
    /// Puts that returned [`KvError::Maybe`].
    pub maybe: u64,
}

impl Add for Puts {
    type Output = Puts;

    fn add(self, other: Puts) -> Puts {
        Puts { ok: self.ok + other.ok, maybe: self.maybe + other.maybe }
    }
}

impl AddAssign for Puts {
    fn add_assign(&mut self, other: Puts) {
        *self = *self + other;
    }
}

impl Puts {
    /// Fails the test unless the key's version matches these puts, which must be all puts to it.
    /// With `is_exact`, for runs without lost messages, only the successful puts count.
    #[track_caller]
    pub fn check<C: Clerk>(self, client: &Client<C>, key: &str, is_exact: bool) {
        let version = client.get(key).map_or(0, |(_, version)| version);
        let Puts { ok, maybe } = self;
        let max = if is_exact { ok } else { ok + maybe };
        if (ok..=max).contains(&version) {
            return;
        }
        let mut finding = finding!(WrongResult { key, expected: ok..=max, found: version });
        let mut message = format!(
            "{key:?} has version {version} after {ok} puts that succeeded and {maybe} that may \
             have; expected {}",
            if max == ok { ok.to_string() } else { format!("{ok} to {max}") }
        );
        if let Some(line) = client.with_history(|all| explain_rejected_put(all, key, &mut finding))
        {
            // The chapters of kvsrv1 and kvraft1 have the same number for this rule.
            let line = line + "; WrongVersion promises that a put has changed nothing (rule 4)";
            message += &format!("\n{line}");
            finding.reason = Some(line);
        }
        crate::raise(finding, message);
    }
}

/// Clients that put and read as fast as they can, until they are stopped.
#[must_use = "the clients run until `stop` is called"]
pub struct Writers {
    stop: Arc<AtomicBool>,
    threads: Vec<Helper<Puts>>,
}

impl Writers {
    /// Starts `n` clients that pick a random key for each put. The history records their calls.
    #[track_caller]
    pub fn start<N: Node, C: Clerk>(harness: &Harness<N, C>, n: usize, keys: Vec<String>) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let threads = harness.spawn_clients(Amount::Clients.up_to(n), move |number, client| {
            client.record_as(number);
            let (mut puts, mut versions) = (Puts::default(), BTreeMap::new());
            while !stopped.load(Ordering::Relaxed) {
                let key = &keys[labrt::rng().below(keys.len() as u64) as usize];
                let version = versions.entry(key).or_insert(0);
                puts += put_once(client, number, key, version);
            }
            puts
        });
        Writers { stop, threads }
    }

    /// Stops the clients and waits for them. Returns their puts.
    pub fn stop(self) -> Puts {
        self.stop.store(true, Ordering::Relaxed);
        self.threads.into_iter().map(Helper::join).fold(Puts::default(), Puts::add)
    }
}

/// Puts until a put has succeeded, or may have. `version` is the version that the
/// client has last seen. Reads the key after each put.
#[track_caller]
fn put_once<C: Clerk>(client: &Client<C>, number: usize, key: &str, version: &mut u64) -> Puts {
    loop {
        let value = format!("client {number}, version {version}");
        let result = client.put(key, &value, *version);
        if result == Err(KvError::NoKey) {
            fail!(
                WrongResult { key, client: number, found: result },
                "put({key:?}, .., {version}): expected Ok, WrongVersion or Maybe, received NoKey"
            );
        }
        let (found, now) = client.get(key).unwrap_or_else(|error| {
            fail!(
                WrongResult { key, client: number, found: error },
                "get({key:?}) after a put: expected a value, received {error:?}"
            )
        });
        ensure!(
            result != Ok(()) || now != *version + 1 || found == value,
            WrongResult { key, client: number, expected: value, found },
            "{key:?} has the value {found:?} at version {now}, but this client has put {value:?}"
        );
        *version = now;
        match result {
            Ok(()) => return Puts { ok: 1, maybe: 0 },
            Err(KvError::Maybe) => return Puts { ok: 0, maybe: 1 },
            Err(_) => {}
        }
    }
}
