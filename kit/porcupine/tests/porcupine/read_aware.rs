//! Checks that `ReadAwareKvModel` reaches the same verdicts as `KvModel` in fewer steps.

use crate::support::{History, Plan, Random, Service, history};
use porcupine::kv::{KvInput, KvModel, KvOutput, ReadAwareKvModel};
use porcupine::{Limits, Model, Operation, Report, Text, Verdict, check_operations};

fn check_read_aware(history: &History) -> Report {
    check_operations(&ReadAwareKvModel::of(history), history, Limits::REPLAYABLE)
}

/// Asserts that the read-aware model finds the same verdict as the plain model,
/// in no more steps. Returns the verdict.
fn compare_models(history: &History) -> Verdict {
    let plain = check_operations(&KvModel, history, Limits::NONE);
    let read_aware = check_read_aware(history);
    assert_eq!(read_aware.verdict, plain.verdict, "{history:?}");
    assert!(read_aware.counts.steps <= plain.counts.steps, "{:?} {history:?}", read_aware.counts);
    read_aware.verdict
}

/// Returns operations at random times with random outputs, most of them wrong.
fn random_history(random: &mut Random) -> History {
    let mut number = |limit: u64| random.below(limit) as i64;
    let mut history = Vec::new();
    for client in 0..=number(6) as usize {
        // The lengths differ, so that several sequences of appends can build the same value.
        let value = Text::from(["a", "b", "ab", ""][number(4) as usize]);
        let read = KvOutput::Value(Text::from(["", "a", "b", "ab", "ba"][number(5) as usize]));
        let (input, output) = match number(5) {
            0 => (KvInput::Put { key: "k".into(), value }, KvOutput::Nothing),
            1 => (KvInput::Append { key: "k".into(), value }, read),
            2 => (KvInput::Append { key: "k".into(), value }, KvOutput::Nothing),
            3 => (KvInput::Get { key: "k".into() }, read),
            _ => (KvInput::Get { key: "k".into() }, KvOutput::Nothing),
        };
        let call = number(10);
        history.push(Operation { client, input, call, output, ret: call + number(5) });
    }
    history
}

#[test]
fn verdicts_are_those_of_the_plain_model() {
    let mut random = Random::new(1);
    let histories = (0..5_000).map(|_| random_history(&mut random));
    let linearizable = histories.filter(|history| compare_models(history) == Verdict::Ok).count();
    assert!((1_000..4_000).contains(&linearizable), "{linearizable} of 5,000 are linearizable");

    for seed in 0..100 {
        for service in [Service::Correct, Service::StaleGet, Service::LostAppend] {
            let plan = Plan { seed, clients: 8, operations: 50, keys: 4, pause: 100, service };
            compare_models(&history(plan));
        }
    }
}

#[test]
fn unread_state_is_described_as_unread() {
    let model = ReadAwareKvModel::of(&[]);
    assert_eq!(model.describe_state(&model.init()), "unread");
    assert!(model.state_bytes(&Some("a".into())) > model.state_bytes(&None));
}

/// Returns a history in which all clients append at the same time. Then one
/// client reads the appended pieces in the reverse order, except the pieces of
/// the first `missing` clients.
fn contended_history(clients: usize, missing: usize) -> History {
    let append = |client: usize| Operation {
        client,
        input: KvInput::Append { key: "k".into(), value: format!("<{client}>").into() },
        call: client as i64,
        output: KvOutput::Nothing,
        ret: 100 + client as i64,
    };
    let value: String = (missing..clients).rev().map(|client| format!("<{client}>")).collect();
    let output = KvOutput::Value(value.into());
    let get = Operation {
        client: 0,
        input: KvInput::Get { key: "k".into() },
        call: 200,
        output,
        ret: 201,
    };
    (0..clients).map(append).chain([get]).collect()
}

/// When a network heals, the operations of all blocked clients overlap like this.
#[test]
fn overlapping_appends_avoid_factorial_search() {
    const CLIENTS: usize = 12;
    for (missing, verdict) in [(0, Verdict::Ok), (1, Verdict::Illegal)] {
        let history = contended_history(CLIENTS, missing);
        let plain = check_operations(&KvModel, &history, Limits::REPLAYABLE);
        assert_eq!(plain.verdict, Verdict::Unknown, "12! orders");
        let read_aware = check_read_aware(&history);
        assert_eq!(read_aware.verdict, verdict);
        let subsets = 1 << CLIENTS;
        assert!(
            read_aware.counts.insertions <= subsets + CLIENTS as u64,
            "{:?}",
            read_aware.counts
        );
    }
}
