//! How long Raft waits, and why.
//!
//! The paper asks for `broadcast time << election timeout << time between
//! failures` (section 5.6). In the lab, a call takes about a millisecond on a
//! reliable network. On an unreliable network it takes up to 27 ms, and a tenth
//! of the requests and a tenth of the replies are lost. The tests want a leader
//! within five seconds of a failure, and count the calls of an idle cluster.

use std::time::Duration;

/// The longest time between two messages from the leader to a peer. So an idle
/// leader sends each peer about eight messages a second. The tests allow an
/// average of twenty for each server.
pub(crate) const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(120);

/// The shortest election timeout: three heartbeat intervals. So a follower
/// times out only if two messages in a row are lost and the third is lost or
/// late. On an unreliable network, two messages in a row are lost once in a
/// hundred times.
pub(crate) const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(360);

/// The longest election timeout. It is much longer than the shortest one: the
/// difference is more than ten times the duration of the slowest call. So the
/// first candidate has usually collected its votes before a second server times
/// out. Split votes are rare, and the next random timeouts resolve them. Most
/// elections end within half a second after the failure, a tenth of the time
/// that the tests allow.
pub(crate) const ELECTION_TIMEOUT_MAX: Duration = Duration::from_millis(720);

/// How long the leader waits for further entries before it sends its commit
/// index to the followers. After the same delay it sends new entries to the
/// peers that it does not need for a majority. Under load, one message then
/// carries several entries, and reports several commits at once. On an idle
/// cluster, the followers apply a command 14 ms after the leader. If the commit
/// index waited for the next heartbeat, they would apply it up to a whole
/// heartbeat interval after the leader.
pub(crate) const BATCHING_DELAY: Duration = Duration::from_millis(14);

/// Returns a random election timeout. The timeout is a random number of
/// microseconds, not of milliseconds, so that two servers seldom get the same
/// timeout.
pub(crate) fn election_timeout() -> Duration {
    let micros = |timeout: Duration| timeout.as_micros() as u64;
    let (min, max) = (micros(ELECTION_TIMEOUT_MIN), micros(ELECTION_TIMEOUT_MAX));
    Duration::from_micros(rand::random_range(min..=max))
}
