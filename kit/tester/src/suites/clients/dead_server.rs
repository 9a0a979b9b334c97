//! Checks that each kind of call moves on from a server that never replies.

use super::large_data::Store;
use super::outages::WriteFn;
use super::snapshot_restore::check_value;
use crate::faults::CALL_TIMEOUT;
use crate::{Amount, Cluster, Node, wait_for};

/// Crashes one server for good, and then makes a read, a `create` and each of the named
/// `updates` of an existing key. The group must serve all keys.
///
/// The test does not know which server a clerk tries first, so it has a case for each server. Each
/// call has its own clerk: a correct put would otherwise find the new leader for a faulty get.
#[track_caller]
pub fn check_dead_server<N: Node, S: Store>(
    group: &Cluster<N>,
    client: impl Fn() -> S,
    updates: &[(&str, WriteFn<S>)],
) {
    Amount::Servers.need(3);
    let context = group.context();
    let mut calls: Vec<(&str, WriteFn<S>)> = vec![
        ("a read", |client, key, _| check_value(client, key, "old")),
        ("a write", |client, key, value| client.create(&format!("{key}00"), value)),
    ];
    calls.extend(updates);
    let mut jobs = Vec::new();
    for (number, (name, call)) in calls.into_iter().enumerate() {
        // Keys are positive numbers, because a controller's keys are gids.
        let key = (number + 1).to_string();
        let client = client();
        client.create(&key, "old");
        jobs.push((name, move || call(&client, &key, "new")));
    }

    let dead = context.cases().each_of(&Vec::from_iter(0..group.n()));
    group.crash(dead);
    for (number, (name, job)) in jobs.into_iter().enumerate() {
        let what = format!("{name} to return while only S{} is down", group.server_id(dead));
        context.set_limit(context.elapsed() + 2 * CALL_TIMEOUT);
        let caller = context.spawn(format!("client {number}"), job);
        wait_for(&what, CALL_TIMEOUT, || caller.is_finished().then_some(()));
        caller.join();
    }
}
