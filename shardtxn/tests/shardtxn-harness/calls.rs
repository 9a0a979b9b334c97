//! The operations of test clients, and the model of the whole store for the linearizability check.

use std::collections::BTreeMap;
use std::sync::Arc;

use porcupine::{Limits, Model, Operation, Verdict, check_operations, check_operations_verbose};
use tester::clients::{CheckedPage, Frame};
use tester::{ensure_eq, fail};

use super::writes;

// These are the same types as in the lab.
pub(crate) type Values = BTreeMap<String, String>;
type Writes = BTreeMap<String, Option<String>>;
type Function = fn(&str, &Values) -> Writes;

/// A clerk under test.
pub trait Clerk: Send + Sync + 'static {
    /// Executes a call, and returns the values that it has read. An error fails the test.
    fn execute(&self, call: &Call) -> Values;
}

impl Clerk for Box<dyn Clerk> {
    fn execute(&self, call: &Call) -> Values {
        (**self).execute(call)
    }
}

/// A client of the service. After `record_as`, the test's history has the
/// client's calls, and must be linearizable.
pub type Client<C = Box<dyn Clerk>> = tester::clients::Client<C, TxnCalls>;

/// A call of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "a variant has the name of a clerk's method")]
pub enum Call {
    Get(String),
    Put(String, String),
    Append(String, String),
    MultiGet(Vec<String>),
    MultiPut(Vec<(String, String)>),
    Swap(String, String),
    /// Moves an amount from the first account to the second, if the first one has
    /// enough.
    Transfer(String, String, u64),
}

/// Returns the functions that the servers need for these tests.
pub fn functions() -> BTreeMap<&'static str, Function> {
    let functions: [(_, Function); 3] =
        [("transfer", transfer), ("panic", panic), ("everywhere", everywhere)];
    functions.into()
}

/// Panics with its argument.
fn panic(argument: &str, _: &Values) -> Writes {
    panic!("{argument}")
}

/// Writes its argument to each key that it has read, and to the key "undeclared".
fn everywhere(argument: &str, values: &Values) -> Writes {
    let keys = values.keys().cloned().chain(["undeclared".to_owned()]);
    keys.map(|key| (key, Some(argument.to_owned()))).collect()
}

/// Executes a [`Call::Transfer`]. The argument has the two accounts and the
/// amount.
fn transfer(argument: &str, values: &Values) -> Writes {
    let [from, to, amount] = Vec::from_iter(argument.split(' ')).try_into().expect("three words");
    let balance = |account| values.get(account).map_or(0, |value| number(value));
    let amount = number(amount);
    match balance(from).checked_sub(amount) {
        None => Writes::new(),
        Some(rest) => [(from, rest), (to, balance(to) + amount)]
            .map(|(account, balance)| (account.to_owned(), Some(balance.to_string())))
            .into(),
    }
}

/// Returns the number that a value contains.
pub fn number(value: &str) -> u64 {
    value.parse().unwrap_or_else(|error| {
        fail!(
            WrongResult { found: value },
            "an account has the value {value:?}, expected a number: {error}"
        )
    })
}

/// The calls of a [`Client`]. They fail the test if a transaction fails.
#[allow(missing_docs, reason = "a call has the name of a clerk's method")]
pub trait Calls {
    /// Makes a call, and returns the values that it has read.
    fn make(&self, call: Call) -> Values;

    fn put(&self, key: &str, value: &str) {
        self.make(Call::Put(key.to_owned(), value.to_owned()));
    }

    fn append(&self, key: &str, value: &str) {
        self.make(Call::Append(key.to_owned(), value.to_owned()));
    }

    fn multi_get(&self, keys: &[&str]) -> Values {
        self.make(Call::MultiGet(keys.iter().map(|&key| key.to_owned()).collect()))
    }

    fn multi_put(&self, pairs: &[(&str, &str)]) {
        let pairs = pairs.iter().map(|&(key, value)| (key.to_owned(), value.to_owned()));
        self.make(Call::MultiPut(pairs.collect()));
    }

    fn swap(&self, a: &str, b: &str) {
        self.make(Call::Swap(a.to_owned(), b.to_owned()));
    }

    fn transfer(&self, from: &str, to: &str, amount: u64) {
        self.make(Call::Transfer(from.to_owned(), to.to_owned(), amount));
    }

    /// Fails unless the keys have these values. `None` means that the key does not
    /// exist.
    #[track_caller]
    fn check(&self, expected: &[(&str, Option<&str>)]) {
        let keys: Vec<&str> = expected.iter().map(|&(key, _)| key).collect();
        let read = self.multi_get(&keys);
        let found: Vec<_> =
            keys.iter().map(|&key| (key, read.get(key).map(String::as_str))).collect();
        let wrong = found.iter().zip(expected).filter(|(found, expected)| found != expected);
        let wrong = Vec::from_iter(wrong.map(|(&(key, _), _)| key));
        if let Some(key) = wrong.first() {
            let writes = self.describe_writes(&wrong);
            ensure_eq!(found, expected, WrongResult { key, writes }, "the result of multi_get");
        }
    }

    /// Makes the report list the calls that wrote these keys, if they are known. Use it as the
    /// field `writes` of a check, which is evaluated only if the check fails.
    fn describe_writes(&self, _keys: &[&str]) -> Vec<(i64, String)> {
        Vec::new()
    }
}

impl<C: Clerk> Calls for Client<C> {
    fn make(&self, call: Call) -> Values {
        let recorded = self.begin(format_args!("{call:?}"));
        let read = writes::remember(self.context(), &call, || self.clerk().execute(&call));
        self.done(&format_args!("{read:?}"));
        recorded.end(|_| (call, read.clone()));
        read
    }

    fn describe_writes(&self, keys: &[&str]) -> Vec<(i64, String)> {
        writes::describe(self.context(), keys)
    }
}

/// The history of the calls. A call can use several keys, so the history cannot be
/// split by key, and must be short.
#[derive(Default)]
pub struct TxnCalls;

impl tester::clients::Calls for TxnCalls {
    type Input = Call;
    type Output = Values;

    const KNOWS_REPEATS: bool = true;

    fn check(history: &[Operation<Call, Values>], limits: Limits) -> Verdict {
        check_operations(&Store, history, limits).verdict
    }

    fn page(history: &[Operation<Call, Values>], limits: Limits, frame: &Frame) -> CheckedPage {
        frame.page(&Store, history, &check_operations_verbose(&Store, history, limits))
    }
}

/// The model of the whole store: one server that executes one call at a time.
struct Store;

impl Model for Store {
    type Input = Call;
    type Output = Values;
    type State = Arc<Values>;

    fn init(&self) -> Arc<Values> {
        Arc::default()
    }

    fn step(&self, state: &Arc<Values>, call: &Call, read: &Values) -> Option<Arc<Values>> {
        let value = |key: &String| state.get(key).cloned();
        let reads = |keys: &[String]| {
            let existing = keys.iter().filter_map(|key| Some((key.clone(), value(key)?)));
            existing.collect::<Values>() == *read
        };
        let writes: Writes = match call {
            Call::Get(key) => {
                return (read[key] == value(key).unwrap_or_default()).then(|| Arc::clone(state));
            }
            Call::MultiGet(keys) => return reads(keys).then(|| Arc::clone(state)),
            Call::Put(key, new) => [(key.clone(), Some(new.clone()))].into(),
            Call::Append(key, new) => {
                [(key.clone(), Some(value(key).unwrap_or_default() + new))].into()
            }
            Call::MultiPut(pairs) => {
                pairs.iter().map(|(key, new)| (key.clone(), Some(new.clone()))).collect()
            }
            Call::Swap(a, b) => [(a.clone(), value(b)), (b.clone(), value(a))].into(),
            Call::Transfer(from, to, amount) => {
                if !reads(&[from.clone(), to.clone()]) {
                    return None;
                }
                transfer(&format!("{from} {to} {amount}"), read)
            }
        };
        let mut next = BTreeMap::clone(state);
        for (key, value) in writes {
            match value {
                Some(value) => next.insert(key, value),
                None => next.remove(&key),
            };
        }
        Some(Arc::new(next))
    }
}
