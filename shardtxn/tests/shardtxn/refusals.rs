//! Tests that a transaction that can never be executed returns a clear error, has no effect and
//! leaves no lock.

use labrt::time::Duration;
use shardtxn::{Clerk, MAX_KEYS, TxnError, Values};
use tester::{Net, ensure_eq};

use crate::harness::{Calls, Harness, Shape, key, reference};

/// Makes each kind of call that must be rejected. The first two keys exist.
fn refused(clerk: &Clerk, [a, b]: [&str; 2]) -> Vec<(Result<Values, TxnError>, TxnError)> {
    let keys: Vec<String> = (0..=MAX_KEYS).map(|i| key(i % 10, &i.to_string())).collect();
    let too_many: Vec<&str> = keys.iter().map(String::as_str).collect();
    let (both, none) = ([a, b], []);
    vec![
        (clerk.multi_get(&none), TxnError::NoKeys),
        (clerk.multi_put(&[]).map(|()| Default::default()), TxnError::NoKeys),
        (clerk.multi_get(&[a, b, a]), TxnError::RepeatedKey(a.to_owned())),
        (clerk.swap(a, a).map(|()| Default::default()), TxnError::RepeatedKey(a.to_owned())),
        (clerk.multi_get(&too_many), TxnError::TooManyKeys(MAX_KEYS as u64 + 1)),
        (clerk.call("none", "", &both, &both), TxnError::UnknownFunction("none".to_owned())),
        (
            clerk.call("panic", "oh", &both, &both),
            TxnError::Panicked("panic".to_owned(), "oh".to_owned()),
        ),
        (
            clerk.call("everywhere", "new", &both, &both),
            TxnError::UndeclaredWrite("everywhere".to_owned(), "undeclared".to_owned()),
        ),
        // The function also writes `b`, but `b` is only in the list of keys to read.
        (
            clerk.call("everywhere", "new", &both, &[a, "undeclared"]),
            TxnError::UndeclaredWrite("everywhere".to_owned(), b.to_owned()),
        ),
    ]
}

#[test]
fn refusals_X() {
    tester::test("Test: impossible transactions", |ctx| {
        ctx.checks_rules("shardtxn:11,8");
        let h = Harness::new(ctx, reference(), Net::Reliable, Shape::groups(2));
        let client = h.client();
        ensure_eq!(client.clerk().multi_get(&["a"]), Err(TxnError::NoGroup), WrongResult);
        h.join(&[0, 1]);
        let [one, two] = h.shards_of_two_groups();
        for other in [one, two] {
            let (a, b) = (key(one, "a"), key(other, "b"));
            client.multi_put(&[(&a, "1"), (&b, "2")]);
            for (number, (outcome, expected)) in (1..).zip(refused(client.clerk(), [&a, &b])) {
                ensure_eq!(
                    outcome,
                    Err(expected),
                    WrongResult,
                    "the result of call {number} in the test's function `refused`"
                );
                // Another client can use the keys at once.
                h.client().check(&[(&a, Some("1")), (&b, Some("2")), ("undeclared", None)]);
                h.client().multi_put(&[(&a, "1"), (&b, "2")]);
            }
        }
        h.check_no_locks();
        h.let_groups_catch_up();
        h.leave(&[0, 1]);
        // A group serves its shards until it learns that it has left.
        tester::wait_for("a refusal without groups", Duration::from_secs(5), || {
            (client.clerk().multi_get(&["a"]) == Err(TxnError::NoGroup)).then_some(())
        });
    });
}
