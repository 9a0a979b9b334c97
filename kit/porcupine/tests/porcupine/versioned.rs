//! Tests that `ReadAwareVersionedModel` finds the same verdicts as `VersionedModel`, in
//! fewer steps.

use crate::support::Random;
use porcupine::versioned::{
    ReadAwareVersionedModel, VersionedInput, VersionedModel, VersionedOutput,
};
use porcupine::{Limits, Operation, Report, Text, Verdict, check_operations};

type History = Vec<Operation<VersionedInput, VersionedOutput>>;

fn check_read_aware(history: &History) -> Report {
    check_operations(&ReadAwareVersionedModel::of(history), history, Limits::REPLAYABLE)
}

fn get(value: &str, version: u64) -> (VersionedInput, VersionedOutput) {
    let input = VersionedInput::Get { key: "k".into() };
    match version {
        0 => (input, VersionedOutput::NoKey),
        _ => (input, VersionedOutput::Value(value.into(), version)),
    }
}

fn put(value: Text, version: u64, output: VersionedOutput) -> (VersionedInput, VersionedOutput) {
    (VersionedInput::Put { key: "k".into(), value, version }, output)
}

/// Returns operations at random times with random outputs, many of them wrong.
fn random_history(random: &mut Random) -> History {
    let mut number = |limit: u64| random.below(limit) as i64;
    let mut history = Vec::new();
    for client in 0..=number(7) as usize {
        let (value, version) = (["a", "b"][number(2) as usize], number(3) as u64);
        let (input, output) = match number(7) {
            0..=2 => get(value, version),
            3 => put(value.into(), version, VersionedOutput::Written),
            4 => put(value.into(), version, VersionedOutput::Maybe),
            5 => put(value.into(), version, VersionedOutput::WrongVersion),
            _ => put(value.into(), 1 + version, VersionedOutput::NoKey),
        };
        let call = number(10);
        history.push(Operation { client, input, call, output, ret: call + number(12) });
    }
    history
}

#[test]
fn verdicts_are_those_of_the_plain_model() {
    let mut random = Random::new(1);
    let mut linearizable = 0;
    for _ in 0..20_000 {
        let history = random_history(&mut random);
        let plain = check_operations(&VersionedModel, &history, Limits::NONE);
        let read_aware = check_read_aware(&history);
        assert_eq!(read_aware.verdict, plain.verdict, "{history:?}");
        assert!(read_aware.counts.steps <= plain.counts.steps, "{history:?}");
        linearizable += u32::from(plain.verdict == Verdict::Ok);
    }
    assert!((2_000..18_000).contains(&linearizable), "{linearizable} of 20,000 are linearizable");
}

/// Returns a history in which all clients put and get at the same time, again and again.
/// In each round one put succeeds, and each client reads either the version before this
/// put or the version after it.
fn contended_history(clients: usize, rounds: u64) -> History {
    let mut history = Vec::new();
    for round in 0..rounds {
        let value = |version: u64| version.to_string();
        for client in 0..clients {
            let winner = round as usize % clients;
            let output = match client {
                _ if client == winner => VersionedOutput::Written,
                _ if client % 3 == 0 => VersionedOutput::Maybe,
                _ if round == 0 && client % 3 == 1 => VersionedOutput::Maybe,
                _ => VersionedOutput::WrongVersion,
            };
            let written = if client == winner { value(round + 1) } else { "lost".to_owned() };
            let seen = round + u64::from(client % 2 == 0);
            let calls = [put(written.into(), round, output), get(&value(seen), seen)];
            for (number, (input, output)) in calls.into_iter().enumerate() {
                let client = 2 * client + number;
                let call = (round * 1000) as i64 + client as i64;
                history.push(Operation { client, input, call, output, ret: call + 500 });
            }
        }
    }
    history
}

/// Such histories occur when many clients use one key. Most puts fail, and can be linearized at
/// many positions.
#[test]
fn overlapping_operations_cost_few_steps() {
    let history = contended_history(20, 100);
    let plain = check_operations(&VersionedModel, &history, Limits::REPLAYABLE);
    assert_eq!(plain.verdict, Verdict::Unknown);
    let read_aware = check_read_aware(&history);
    assert_eq!(read_aware.verdict, Verdict::Ok);
    let (steps, operations) = (read_aware.counts.steps, history.len() as u64);
    assert!(steps < 40 * operations, "{steps} steps for {operations} operations");
}
