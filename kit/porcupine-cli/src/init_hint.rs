//! Suggests `--init` when a wrong initial value may explain why a history is not linearizable.

use std::collections::BTreeMap;

use porcupine::kv::{KvInput, KvModel, KvOutput};
use porcupine::log::{RegisterCall, RegistersModel};
use porcupine::register::{RegisterInput, RegisterOutput};
use porcupine::{Model, Operation};
use printing::{escaped, shell_quoted};

pub(crate) fn for_registers(
    model: &RegistersModel,
    history: &[Operation<RegisterCall, RegisterOutput>],
) -> Option<String> {
    let value = find_unwritten_value(model, history, model.init(), |call, output| {
        match (call.input(), *output) {
            (RegisterInput::Read, RegisterOutput::Value(value)) => (value, None),
            (RegisterInput::Cas(from, to), RegisterOutput::Swapped(true)) => (Some(from), Some(to)),
            (
                RegisterInput::Cas(_, value) | RegisterInput::Write(value),
                RegisterOutput::Unknown,
            )
            | (RegisterInput::Write(value), _) => (None, Some(value)),
            _ => (None, None),
        }
    })?;
    Some(format_hint(model.value(value)?, "--init"))
}

pub(crate) fn for_kv(history: &[Operation<KvInput, KvOutput>]) -> Option<String> {
    // Only registers have an initial value, and they cannot append.
    if history.iter().any(|operation| matches!(operation.input, KvInput::Append { .. })) {
        return None;
    }
    let value =
        find_unwritten_value(&KvModel, history, Some(String::new()), |input, output| {
            match (input, output) {
                (KvInput::Put { value, .. }, _) => (None, Some(value.to_string())),
                (_, KvOutput::Value(value)) => (Some(value.to_string()), None),
                _ => (None, None),
            }
        })?;
    Some(format_hint(&format!("{value:?}"), "--model register --init"))
}

fn format_hint(value: &str, options: &str) -> String {
    format!(
        "{} was found before anybody wrote it; if it is the initial value, pass {options} {}",
        escaped(value),
        shell_quoted(value)
    )
}

/// Returns a value that was read before any write to its key returned, and before any write of that
/// value began. `effect` returns what an operation read and what it wrote.
fn find_unwritten_value<M: Model, V: Ord>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    initial: Option<V>,
    effect: impl Fn(&M::Input, &M::Output) -> (Option<V>, Option<V>),
) -> Option<V> {
    model.partition(history).into_iter().find_map(|partition| {
        let mut first_writes = BTreeMap::new();
        let mut first_return = i64::MAX;
        let mut reads = Vec::new();
        for operation in partition.into_iter().map(|at| &history[at]) {
            let (found, written) = effect(&operation.input, &operation.output);
            if let Some(value) = written {
                let first = first_writes.entry(value).or_insert(operation.call);
                *first = operation.call.min(*first);
                first_return = first_return.min(operation.ret);
            }
            if found != initial {
                reads.extend(found.map(|value| (value, operation)));
            }
        }
        let is_unwritten = |(value, operation): &(V, &Operation<_, _>)| {
            operation.call <= first_return
                && first_writes.get(value).is_none_or(|&call| call > operation.ret)
        };
        reads.into_iter().find(is_unwritten).map(|(value, _)| value)
    })
}
