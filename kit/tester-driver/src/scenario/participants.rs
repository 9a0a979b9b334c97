//! Assigns ids and names to a scenario's servers and clients. Each one's clock has the same id.

/// The largest cluster. Servers have the numbers below this one.
pub(super) const MAX_SERVERS: usize = 9;

/// Returns the number that the client `Ck` has among the parties. Server `Si` has the number `i`.
pub const fn client(k: usize) -> usize {
    MAX_SERVERS + k
}

/// Returns the name of a party, such as `S0` or `C1`.
pub fn name(party: usize) -> String {
    match party.checked_sub(MAX_SERVERS) {
        Some(k) => format!("C{k}"),
        None => format!("S{party}"),
    }
}

/// The numbers of servers and clients in a scenario.
#[derive(Clone, Copy, Debug)]
pub(super) struct PartyCounts {
    pub(super) servers: usize,
    pub(super) clients: usize,
}

impl PartyCounts {
    pub(super) fn all(self) -> Vec<usize> {
        (0..self.servers).chain(client(0)..client(self.clients)).collect()
    }
}
