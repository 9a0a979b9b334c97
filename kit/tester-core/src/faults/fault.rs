//! Defines a [`Fault`], the set of servers that it affects, and its trace events.

use std::fmt;
use std::ops::{BitAnd, BitOr, Not};

use labrt::time::Duration;
use record::trace::CLIENTS_BIT as CLIENTS;

use super::kinds::Kind;

labrt::trace_events! {
    /// A fault of a torture test begins. `servers` and `others` have one bit for each server,
    /// and bit 47 for the clients.
    Begin = "fault_begin" { fault: Kind, servers: u64, others: u64, per_mille: u64, nanos: u64 }

    /// The fault just begun ends by itself at the time `nanos`. Its `fault_end` may come later.
    Expires = "fault_expires" { nanos: u64 }

    /// A fault of a torture test ends.
    End = "fault_end" { fault: Kind, servers: u64, others: u64 }

    /// A fault loses, holds or repeats the request or the reply of the thread's call.
    Hit = "fault_hit" { fault: Kind, to: Option<usize> }

    /// A fault keeps the thread's latest reply from reaching its code.
    Withheld = "fault_withhold" {}
}

/// A set of servers, by their [ids](crate::Cluster::server_id). It may also contain the
/// clients: all threads that work for no server. Ids from 47 on count as clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Parties(u64);

impl Parties {
    /// No party.
    pub const NONE: Parties = Parties(0);
    /// The clients.
    pub const CLIENTS: Parties = Parties(1 << CLIENTS);
    /// All servers and the clients.
    pub const ALL: Parties = Parties((2 << CLIENTS) - 1);

    /// Returns whether the set has this server, or the clients for `None`.
    pub fn has(self, server: Option<usize>) -> bool {
        self & Parties::from(server.unwrap_or(CLIENTS)) != Parties::NONE
    }

    /// Returns the bitmask that trace events use.
    pub(crate) fn bits(self) -> u64 {
        self.0
    }

    /// Returns the ids of the servers.
    pub fn ids(self) -> impl Iterator<Item = usize> {
        let mut rest = (self & !Parties::CLIENTS).0;
        std::iter::from_fn(move || {
            if rest == 0 {
                return None;
            }
            let id = rest.trailing_zeros();
            rest &= !(1 << id);
            Some(id as usize)
        })
    }
}

impl From<usize> for Parties {
    fn from(server: usize) -> Self {
        Parties(1 << server.min(CLIENTS))
    }
}

impl FromIterator<usize> for Parties {
    fn from_iter<I: IntoIterator<Item = usize>>(servers: I) -> Self {
        servers.into_iter().fold(Parties::NONE, |all, server| all | server.into())
    }
}

impl BitOr for Parties {
    type Output = Parties;

    fn bitor(self, other: Parties) -> Parties {
        Parties(self.0 | other.0)
    }
}

impl BitAnd for Parties {
    type Output = Parties;

    fn bitand(self, other: Parties) -> Parties {
        Parties(self.0 & other.0)
    }
}

impl Not for Parties {
    type Output = Parties;

    fn not(self) -> Parties {
        Parties(self.0 ^ Parties::ALL.0)
    }
}

/// Writes `S0 S2`, `all`, or `all but S1 clients`.
impl fmt::Display for Parties {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        record::step::Parties(self.0).fmt(f)
    }
}

/// A fault. Its [`Kind`] says what the other fields mean.
///
/// ```
/// # use tester::faults::Kind;
/// let fault = Kind::LostReplies.of(1).against(2).per_mille(300);
/// assert_eq!(fault.to_string(), "lost replies (replies from S1 to S2 may be lost), 30 %");
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fault {
    pub(super) kind: Kind,
    /// The victims. For a message fault: the callees.
    pub(super) servers: Parties,
    /// The other side of a partition. For a message fault: the callers.
    pub(super) others: Parties,
    /// How many of 1000 messages, saves or operations the fault hits.
    pub(super) per_mille: u64,
    pub(super) max_delay: Duration,
}

impl Kind {
    /// Returns a fault between these parties and all others, with probability 1.
    pub fn of(self, servers: impl Into<Parties>) -> Fault {
        let (servers, others) = (servers.into(), Parties::ALL);
        Fault { kind: self, servers, others, per_mille: 1000, max_delay: Duration::ZERO }
    }

    /// Returns a fault that affects all parties, with this probability in thousandths.
    pub fn per_mille(self, per_mille: u64) -> Fault {
        self.of(Parties::ALL).per_mille(per_mille)
    }

    /// Returns a fault that always delays all parties by up to `time`.
    pub fn up_to(self, time: Duration) -> Fault {
        self.of(Parties::ALL).up_to(time)
    }
}

impl Fault {
    /// Limits the fault to calls of these parties, or to a cut from them.
    #[must_use]
    pub fn against(self, others: impl Into<Parties>) -> Self {
        Fault { others: others.into(), ..self }
    }

    /// Sets the fault's probability, in thousandths.
    #[must_use]
    pub fn per_mille(self, per_mille: u64) -> Self {
        Fault { per_mille, ..self }
    }

    /// Sets the longest delay.
    #[must_use]
    pub fn up_to(self, time: Duration) -> Self {
        Fault { max_delay: time, ..self }
    }

    pub(super) fn should_fire(&self) -> bool {
        labrt::rng().chance(self.per_mille.min(1000), 1000)
    }

    pub(super) fn sample_delay(&self) -> Duration {
        random_delay(self.max_delay)
    }

    /// Samples a delay of any magnitude: half of the delays shrink by a factor of up to 1024.
    pub(super) fn sample_wide_delay(&self) -> Duration {
        let mut rng = labrt::rng();
        random_delay(self.max_delay / if rng.chance(1, 2) { 1 } else { 1 << rng.between(1, 10) })
    }

    pub(super) fn begin_event(&self) -> Begin {
        let End { fault, servers, others } = self.end_event();
        let nanos = u64::try_from(self.max_delay.as_nanos()).unwrap_or(u64::MAX);
        Begin { fault, servers, others, per_mille: self.per_mille, nanos }
    }

    pub(super) fn end_event(&self) -> End {
        End { fault: self.kind, servers: self.servers.0, others: self.others.0 }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [servers, others] = [self.servers.0, self.others.0].map(record::step::Parties);
        f.write_str(&record::step::describe_fault(self.kind.name(), servers, others))?;
        if self.per_mille < 1000 {
            write!(f, ", {} %", self.per_mille as f64 / 10.0)?;
        }
        if self.max_delay.is_zero() { Ok(()) } else { write!(f, ", up to {:.0?}", self.max_delay) }
    }
}

pub(super) fn random_delay(limit: Duration) -> Duration {
    Duration::from_micros(labrt::rng().below(limit.as_micros().max(1) as u64))
}

/// Picks one of these values at random.
pub fn one_of<T: Copy>(values: &[T]) -> T {
    values[labrt::rng().below(values.len() as u64) as usize]
}
