//! Clients that transfer money between accounts in all shards.
//!
//! The reply to a transfer shows the balances before it. So each client knows what its
//! transfers have changed. In the end, each account must have exactly the balance that
//! follows from all replies: a transfer that is lost, executed twice or executed in one
//! group only changes a balance.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::{Amount, Helper, ensure_eq, fail};

use crate::calls::Values;
use crate::{Call, Calls, Clerk, Harness, N_SHARDS, key, number};

/// The balance of each account in the beginning.
const BALANCE: u64 = 100;

/// A bank with one account in each shard.
pub struct Bank {
    accounts: Arc<Vec<String>>,
    stop: Arc<AtomicBool>,
    /// The clients. Each returns the changes of the balances by its transfers.
    clients: Vec<Helper<BTreeMap<String, i64>>>,
}

impl Bank {
    /// Opens the accounts and starts clients. After each call, a client pauses for a
    /// random time of at most `pause`.
    pub fn open(h: &Harness<impl Clerk>, clients: usize, pause: Duration) -> Self {
        let accounts = Vec::from_iter((0..N_SHARDS).map(|shard| key(shard, "account")));
        let balance = BALANCE.to_string();
        let balances: Vec<_> = accounts.iter().map(|account| (&**account, &*balance)).collect();
        h.client().multi_put(&balances);
        let (accounts, stop) = (Arc::new(accounts), Arc::new(AtomicBool::new(false)));
        let (customers, stopped) = (Arc::clone(&accounts), Arc::clone(&stop));
        let clients = h.spawn(Amount::Clients.up_to(clients), move |_, client| {
            let mut changes = BTreeMap::new();
            while !stopped.load(Relaxed) {
                match labrt::rng().below(6) {
                    0 => check_sum(client, &customers),
                    _ => transfer(client, &customers, &mut changes),
                }
                sleep(pause * labrt::rng().below(1000) as u32 / 1000);
            }
            changes
        });
        Bank { accounts, stop, clients }
    }

    /// Stops the clients, and checks all balances. There must be no more faults.
    #[track_caller]
    pub fn close(self, h: &Harness<impl Clerk>) {
        self.stop.store(true, Relaxed);
        let mut expected: BTreeMap<String, i64> =
            self.accounts.iter().map(|account| (account.clone(), BALANCE as i64)).collect();
        for (account, change) in self.clients.into_iter().flat_map(Helper::join) {
            *expected.get_mut(&account).expect("an account of the bank") += change;
        }
        let client = h.client();
        let balances = balances(&client, &self.accounts);
        let balances: BTreeMap<_, _> =
            balances.into_iter().map(|(account, balance)| (account, balance as i64)).collect();
        let mut wrong = Vec::from_iter(self.accounts.iter().map(String::as_str));
        wrong.retain(|&account| balances[account] != expected[account]);
        ensure_eq!(
            balances,
            expected,
            WrongResult { key: wrong[0], writes: client.describe_writes(&wrong) },
            "the final balances differ from those that the replies to all transfers imply"
        );
    }
}

/// Returns the balances of all accounts.
fn balances(client: &impl Calls, accounts: &[String]) -> BTreeMap<String, u64> {
    let read = client.make(Call::MultiGet(accounts.to_vec()));
    accounts.iter().map(|account| (account.clone(), balance(client, &read, account))).collect()
}

/// Returns the balance of an account that a transaction has read.
fn balance(client: &impl Calls, read: &Values, account: &str) -> u64 {
    let Some(value) = read.get(account) else {
        fail!(
            WrongResult { key: account, writes: client.describe_writes(&[account]) },
            "rule 2 is broken: a transaction finds no key {account:?}, but a put of it had returned"
        );
    };
    number(value)
}

/// Fails if the sum of all balances is not the sum in the beginning.
fn check_sum(client: &impl Calls, accounts: &[String]) {
    let balances = balances(client, accounts);
    let sum: u64 = balances.values().sum();
    let keys = Vec::from_iter(accounts.iter().map(String::as_str));
    ensure_eq!(
        sum,
        BALANCE * accounts.len() as u64,
        WrongResult { writes: client.describe_writes(&keys) },
        "the sum of the balances that multi_get returns, {balances:?}"
    );
}

/// Transfers a random amount, and records how the balances change.
fn transfer(client: &impl Calls, accounts: &[String], changes: &mut BTreeMap<String, i64>) {
    let mut rng = labrt::rng();
    let from = rng.below(accounts.len() as u64) as usize;
    let to = (from + rng.between(1, accounts.len() as u64 - 1) as usize) % accounts.len();
    let (from, to, amount) = (&accounts[from], &accounts[to], rng.between(1, BALANCE));
    let before = client.make(Call::Transfer(from.clone(), to.clone(), amount));
    let [funds, _] = [from, to].map(|account| balance(client, &before, account));
    if funds >= amount {
        *changes.entry(from.clone()).or_default() -= amount as i64;
        *changes.entry(to.clone()).or_default() += amount as i64;
    }
}
