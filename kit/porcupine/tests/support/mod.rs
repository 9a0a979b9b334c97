//! Generates seeded histories of a key/value service that is correct or has a known bug.

#![allow(dead_code, reason = "each test binary uses only a part of this module")]

mod damage;

use std::collections::BTreeMap;
use std::sync::Arc;

use porcupine::Operation;
use porcupine::kv::{KvInput, KvOutput};
use porcupine::{Text, TextPool};

pub(crate) use damage::Random;

pub(crate) type History = Vec<Operation<KvInput, KvOutput>>;

/// The parameters of a history.
#[derive(Clone, Copy)]
pub(crate) struct Plan {
    pub(crate) seed: u64,
    pub(crate) clients: usize,
    /// Operations of each client.
    pub(crate) operations: usize,
    pub(crate) keys: usize,
    /// The upper limit of the pause between two operations of a client. An
    /// operation takes up to 100 units of time.
    pub(crate) pause: u64,
    pub(crate) service: Service,
}

/// The behaviour of a service.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Service {
    Correct,
    /// One get does not see the write before it.
    StaleGet,
    /// One append is confirmed, but never takes effect.
    LostAppend,
}

/// An operation, and the time at which it takes effect.
struct PlannedOp {
    operation: Operation<KvInput, KvOutput>,
    effect_time: i64,
}

/// Returns the history of a plan, in the order of the returns.
pub(crate) fn history(plan: Plan) -> History {
    let mut planned = generate_calls(plan);
    planned.sort_by_key(|one| one.effect_time);
    compute_outputs(&mut planned, plan.service);
    let mut history: History = planned.into_iter().map(|one| one.operation).collect();
    history.sort_by_key(|operation| operation.ret);
    history
}

fn generate_calls(plan: Plan) -> Vec<PlannedOp> {
    let mut random = Random::new(plan.seed);
    let mut planned = Vec::new();
    for client in 0..plan.clients {
        let mut now = random.below(100);
        for number in 0..plan.operations {
            let key: Arc<str> = random.below(plan.keys as u64).to_string().into();
            let value = || Text::from(format!("x {client} {number} y"));
            let input = match random.below(20) {
                0 => KvInput::Put { key, value: value() },
                1..10 => KvInput::Append { key, value: value() },
                _ => KvInput::Get { key },
            };
            let call = now + 1 + random.below(plan.pause);
            let effect_time = call + random.below(50);
            now = effect_time + random.below(50);
            let (call, ret) = (call as i64, now as i64);
            let operation = Operation { client, input, call, output: KvOutput::Nothing, ret };
            planned.push(PlannedOp { operation, effect_time: effect_time as i64 });
        }
    }
    planned
}

/// Sets the outputs in order of effect. A broken service makes one mistake, at the first operation
/// in the second half where no reordering could explain it.
fn compute_outputs(planned: &mut [PlannedOp], service: Service) {
    let wrong = (planned.len() / 2..planned.len()).find(|&at| match service {
        Service::Correct => false,
        Service::StaleGet => last_write(planned, at).is_some(),
        Service::LostAppend => is_observable_append(planned, at),
    });
    assert_eq!(
        wrong.is_some(),
        service != Service::Correct,
        "the plan has no operation that can go wrong"
    );
    // The value of each key, and the value before the last write.
    let mut values: BTreeMap<Arc<str>, (String, String)> = BTreeMap::new();
    let mut pool = TextPool::new();
    for (at, PlannedOp { operation, .. }) in planned.iter_mut().enumerate() {
        let (value, older) = values.entry(Arc::clone(operation.input.key())).or_default();
        match &operation.input {
            KvInput::Get { key } => {
                let read = if wrong == Some(at) { older } else { value };
                operation.output = KvOutput::Value(pool.share(key, read));
            }
            KvInput::Append { .. } if wrong == Some(at) => {}
            KvInput::Append { value: more, .. } => {
                older.clone_from(value);
                value.push_str(&more.to_string());
            }
            KvInput::Put { value: new, .. } => *older = std::mem::replace(value, new.to_string()),
        }
    }
}

/// For a get, returns the last write to its key, if the write returned before
/// the get's call. No value is written twice, so a get that does not see this
/// write returns a wrong value.
fn last_write(planned: &[PlannedOp], get: usize) -> Option<&PlannedOp> {
    let PlannedOp { operation, .. } = &planned[get];
    let is_write = |one: &&PlannedOp| !matches!(one.operation.input, KvInput::Get { .. });
    let same_key = |one: &&PlannedOp| one.operation.input.key() == operation.input.key();
    let write = planned[..get].iter().filter(same_key).rfind(is_write)?;
    (!is_write(&&planned[get]) && write.operation.ret < operation.call).then_some(write)
}

/// Returns whether this is an append that a later get must see: no put can have
/// taken effect between them.
fn is_observable_append(planned: &[PlannedOp], append: usize) -> bool {
    let Operation { input, call, ret, .. } = &planned[append].operation;
    let same_key = |one: &&PlannedOp| one.operation.input.key() == input.key();
    let get = planned[append..].iter().filter(same_key).find(|one| {
        matches!(one.operation.input, KvInput::Get { .. }) && one.operation.call > *ret
    });
    let hides = |one: &PlannedOp, get: &PlannedOp| {
        matches!(one.operation.input, KvInput::Put { .. })
            && one.operation.ret >= *call
            && one.operation.call <= get.operation.ret
    };
    matches!(input, KvInput::Append { .. })
        && get.is_some_and(|get| !planned.iter().filter(same_key).any(|one| hides(one, get)))
}
