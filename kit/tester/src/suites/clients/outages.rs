//! Checks that neither clerks nor servers give up on calls during a long outage.

use std::sync::Arc;

use super::large_data::Store;
use super::snapshot_restore::{check_value_with_hint, fault_injector, parties};
use crate::faults::{CALL_TIMEOUT, Fault, Kind, Parties};
use crate::unstable::{Shared, wait_out_outage};
use crate::{Cluster, Node, ms, wait_for};

const HINT: &str = "calls must wait until the outage ends: look for a limit on retries, or for a \
                    handler that replies with success after its timeout";

/// Writes a value to a new key.
pub(crate) type WriteFn<S> = fn(&S, &str, &str);

/// Runs [`check_client_outages`], followed by an outage in which no majority is connected.
#[track_caller]
pub fn check_outages<N: Node, S: Store>(
    group: &Cluster<N>,
    client: impl Fn() -> S,
    writes: &[WriteFn<S>],
) {
    check_client_outages(group, &client, writes);
    let no_majority = Kind::Outage.of(parties(group)).against(parties(group));
    check_outage(group, client, writes, &["3"], &[no_majority], || ());
}

/// Drops all client requests for a long time, and then all replies.
#[track_caller]
pub fn check_client_outages<N: Node, S: Store>(
    group: &Cluster<N>,
    client: impl Fn() -> S,
    writes: &[WriteFn<S>],
) {
    let no_requests = Kind::Outage.of(parties(group)).against(Parties::CLIENTS);
    check_outage(group, &client, writes, &["1"], &[no_requests], || ());
    let no_replies = Kind::OneWay.of(Parties::CLIENTS).against(parties(group));
    check_outage(group, &client, writes, &["2"], &[no_replies], || ());
}

/// Injects the outages and runs `change`. Then, for each key, one client reads it, and others write
/// new keys that begin with it. Keys are numbers, because a controller's keys are gids.
#[track_caller]
pub(crate) fn check_outage<N: Node, S: Store>(
    group: &Cluster<N>,
    client: impl Fn() -> S,
    writes: &[WriteFn<S>],
    keys: &[&'static str],
    outages: &[Fault],
    change: impl FnOnce(),
) {
    let context = group.context();
    // The hint fits only a call that has returned during the outage.
    let hint = Arc::new(Shared::new(Some(HINT)));
    // A clerk's constructor may call the servers, so it runs before the outage.
    let mut calls: Vec<(String, Box<dyn FnOnce() + Send>)> = Vec::new();
    for &key in keys {
        let (reader, read_hint) = (client(), Arc::clone(&hint));
        reader.create(key, "old");
        let read = move || check_value_with_hint(&reader, key, "old", || read_hint.get());
        calls.push((format!("client {key}"), Box::new(read)));
        for (number, &write) in writes.iter().enumerate() {
            let (writer, hint) = (client(), Arc::clone(&hint));
            let key = format!("{key}{number}");
            let name = format!("client {key}");
            let call = move || {
                write(&writer, &key, "new");
                let hint = hint.get();
                check_value_with_hint(&writer, &key, "new", || hint);
            };
            calls.push((name, Box::new(call)));
        }
    }
    // The delay bounds the cost of a clerk that retries without a pause.
    let delay = Kind::SlowReplies.up_to(ms(50)).against(Parties::CLIENTS);
    fault_injector(group).set(outages.iter().copied().chain([delay]));
    change();
    let callers = Vec::from_iter(calls.into_iter().map(|(name, call)| context.spawn(name, call)));
    wait_out_outage(context);
    hint.with(Option::take);
    fault_injector(group).calm();
    for caller in callers {
        wait_for("a reply after the outage", CALL_TIMEOUT, || caller.is_finished().then_some(()));
        caller.join();
    }
}
