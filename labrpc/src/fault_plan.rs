//! Samples the delays and message losses that the simulated network applies to an RPC.
//!
//! The network samples them when it accepts the call. Each call has its own random generator, so
//! that one call never changes the faults of another. The ranges and probabilities are MIT's; see
//! [`Profile`]. On channels, a request is also delayed while the run is [throttled](labrt::work).

use labrt::Generator;
use labrt::time::Duration;

use crate::latency::Latency;
use crate::profile::Profile;

/// An unreliable network delays requests by less than this many ms.
const REQUEST_DELAY_MS: u64 = 27;
/// Calls that reach no server fail within this many ms.
const FAIL_DELAY_MS: u64 = 100;
/// With long delays, calls that reach no server fail within this many ms.
const LONG_FAIL_DELAY_MS: u64 = 7000;
/// The default loss rate of an unreliable network, for both requests and replies.
pub(crate) const LOST_PER_MILLE: u64 = 100;
/// Unreliable sockets lose more replies than requests.
const SOCKET_REPLIES_LOST_PER_MILLE: u64 = 200;
/// The minimum and maximum duration of a failed call on sockets.
const SOCKET_FAIL_MICROS: [u64; 2] = [100, 300];
/// The probability that long reordering delays a reply, as a fraction.
const REORDER_NUMERATOR: u64 = 600;
const REORDER_DENOMINATOR: u64 = 900;
/// Long reordering delays a reply by at least this many ms.
const REORDER_MIN_MS: u64 = 200;
/// Long reordering adds less than this to [`REORDER_MIN_MS`].
const REORDER_SPREAD_MS: u64 = 2000;

/// The network's settings when it accepts a call. A later change does not
/// affect calls in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Conditions {
    pub(crate) profile: Profile,
    /// If false, requests are delayed, and requests and replies can get lost.
    pub(crate) reliable: bool,
    /// How many of 1000 messages unreliable channels lose.
    pub(crate) lost_per_mille: u64,
    /// If true, a call that reaches no server fails after up to 7 s instead of
    /// 100 ms.
    pub(crate) long_delays: bool,
    /// If true, most replies are delayed, so that later replies overtake them.
    pub(crate) long_reordering: bool,
    /// The additional time that a call spends on the wire.
    pub(crate) latency: Latency,
}

/// One direction of a call: to the server, or back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MessageFaults {
    /// The time until the message arrives. If the message is lost, the time
    /// until the call fails.
    pub(crate) delay: Duration,
    pub(crate) lost: bool,
}

/// The delays and losses of a call that has a route to a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FaultPlan {
    pub(crate) request: MessageFaults,
    /// From the handler to the caller. Not used if the request is lost, because
    /// then there is no reply.
    pub(crate) reply: MessageFaults,
    /// If set, the connection breaks this long after the request has arrived.
    /// The handler runs to its end, but the caller does not wait for it.
    pub(crate) disconnect_after: Option<Duration>,
}

impl FaultPlan {
    /// Samples the plan of one call, in the same order as MIT's code: request delay, request loss,
    /// reply loss, reordering. The latency, which MIT's code lacks, comes last.
    pub(crate) fn sample(conditions: &Conditions, rng: &mut Generator) -> Self {
        match conditions.profile {
            Profile::Channels => Self::sample_for_channels(conditions, rng),
            Profile::Sockets => Self::sample_for_sockets(conditions, rng),
        }
    }

    fn sample_for_channels(conditions: &Conditions, rng: &mut Generator) -> Self {
        let mut request = MessageFaults { delay: Duration::ZERO, lost: false };
        let mut reply = MessageFaults { delay: Duration::ZERO, lost: false };
        if !conditions.reliable {
            request.delay = millis(rng.below(REQUEST_DELAY_MS));
            request.lost = rng.chance(conditions.lost_per_mille, 1000);
            if request.lost {
                return Self { request, reply, disconnect_after: None };
            }
            reply.lost = rng.chance(conditions.lost_per_mille, 1000);
        }
        if !reply.lost
            && conditions.long_reordering
            && rng.chance(REORDER_NUMERATOR, REORDER_DENOMINATOR)
        {
            // Sampling the upper bound first favours short delays, as in MIT's code.
            let spread = 1 + rng.below(REORDER_SPREAD_MS);
            reply.delay = millis(REORDER_MIN_MS + rng.below(spread));
        }
        let round_trip = conditions.latency.sample(rng);
        // Not the sum, so that no request is slower than an unreliable network can make it.
        request.delay = request.delay.max(labrt::work::delay()) + round_trip / 2;
        if !reply.lost {
            reply.delay += round_trip - round_trip / 2;
        }
        Self { request, reply, disconnect_after: None }
    }

    fn sample_for_sockets(conditions: &Conditions, rng: &mut Generator) -> Self {
        let round_trip = conditions.latency.sample(rng);
        let outbound = round_trip / 2;
        let mut request = MessageFaults { delay: outbound, lost: false };
        let reply = MessageFaults { delay: round_trip - outbound, lost: false };
        let mut disconnect_after = None;
        if !conditions.reliable {
            request.lost = rng.chance(LOST_PER_MILLE, 1000);
            if request.lost {
                request.delay = socket_fail_delay(rng);
            } else if rng.chance(SOCKET_REPLIES_LOST_PER_MILLE, 1000) {
                disconnect_after = Some(reply.delay);
            }
        }
        Self { request, reply, disconnect_after }
    }
}

/// Samples how long a call takes to fail if it reaches no server.
pub(crate) fn fail_delay(conditions: &Conditions, rng: &mut Generator) -> Duration {
    match conditions.profile {
        Profile::Channels if conditions.long_delays => millis(rng.below(LONG_FAIL_DELAY_MS)),
        Profile::Channels => millis(rng.below(FAIL_DELAY_MS)),
        Profile::Sockets => socket_fail_delay(rng),
    }
}

fn socket_fail_delay(rng: &mut Generator) -> Duration {
    let [min, max] = SOCKET_FAIL_MICROS;
    Duration::from_micros(rng.between(min, max))
}

fn millis(count: u64) -> Duration {
    Duration::from_millis(count)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAMPLES: u64 = 100_000;

    const RELIABLE: Conditions = Conditions {
        profile: Profile::Channels,
        reliable: true,
        lost_per_mille: LOST_PER_MILLE,
        long_delays: false,
        long_reordering: false,
        latency: Latency::NONE,
    };

    /// Samples many plans under the same conditions, from a fixed seed.
    fn sample_plans(conditions: Conditions) -> Vec<FaultPlan> {
        let mut rng = Generator::from_seed(1);
        (0..SAMPLES).map(|_| FaultPlan::sample(&conditions, &mut rng)).collect()
    }

    /// Asserts that a share is within four standard deviations of `wanted`.
    fn assert_rate(hits: usize, total: usize, wanted: f64) {
        let sigma = (wanted * (1.0 - wanted) / total as f64).sqrt();
        let share = hits as f64 / total as f64;
        assert!((share - wanted).abs() < 4.0 * sigma, "share={share} wanted={wanted} of={total}");
    }

    /// Asserts the exact range of delays, in ms.
    fn assert_range(delays: impl Iterator<Item = Duration> + Clone, low: u64, high: u64) {
        assert_eq!(delays.clone().min(), Some(millis(low)));
        assert_eq!(delays.max(), Some(millis(high)));
    }

    #[test]
    fn reliable_network_delays_and_loses_nothing() {
        let leg = MessageFaults { delay: Duration::ZERO, lost: false };
        let unharmed = FaultPlan { request: leg, reply: leg, disconnect_after: None };
        assert!(sample_plans(RELIABLE).iter().all(|plan| *plan == unharmed));
    }

    #[test]
    fn unreliable_network_delays_and_loses() {
        let all = sample_plans(Conditions { reliable: false, ..RELIABLE });
        assert_range(all.iter().map(|f| f.request.delay), 0, 26);
        let mean = all.iter().map(|f| f.request.delay.as_secs_f64()).sum::<f64>() / SAMPLES as f64;
        assert!((mean - 0.013).abs() < 0.0002, "mean={mean}");
        let arrived: Vec<_> = all.iter().filter(|f| !f.request.lost).collect();
        assert_rate(all.len() - arrived.len(), all.len(), 0.1);
        assert_rate(arrived.iter().filter(|f| f.reply.lost).count(), arrived.len(), 0.1);
        assert!(all.iter().all(|f| f.reply.delay.is_zero()));
    }

    #[test]
    fn the_share_of_losses_can_be_set() {
        let all = sample_plans(Conditions { reliable: false, lost_per_mille: 200, ..RELIABLE });
        let arrived: Vec<_> = all.iter().filter(|f| !f.request.lost).collect();
        assert_rate(all.len() - arrived.len(), all.len(), 0.2);
        assert_rate(arrived.iter().filter(|f| f.reply.lost).count(), arrived.len(), 0.2);
    }

    #[test]
    fn long_reordering_delays_two_thirds() {
        let all = sample_plans(Conditions { long_reordering: true, ..RELIABLE });
        let held = all.iter().map(|f| f.reply.delay).filter(|d| !d.is_zero());
        assert_rate(held.clone().count(), all.len(), 2.0 / 3.0);
        assert_eq!(held.clone().min(), Some(millis(200)));
        let longest = held.clone().max().expect("some replies are delayed");
        assert!(longest > millis(2100) && longest < millis(2200), "{longest:?}");
        let mean = held.clone().map(|d| d.as_secs_f64()).sum::<f64>() / held.count() as f64;
        assert!((mean - 0.7).abs() < 0.01, "mean={mean}");
    }

    #[test]
    fn lost_reply_is_not_delayed_too() {
        let all = sample_plans(Conditions { reliable: false, long_reordering: true, ..RELIABLE });
        assert!(all.iter().filter(|f| f.reply.lost).all(|f| f.reply.delay.is_zero()));
    }

    #[test]
    fn latency_is_split_between_request_and_reply() {
        let latency = Latency::round_trip(Duration::from_micros(500), Duration::from_micros(1500));
        let all = sample_plans(Conditions { latency, ..RELIABLE });
        for plan in &all {
            let round_trip = plan.request.delay + plan.reply.delay;
            assert!(round_trip >= Duration::from_micros(500));
            assert!(round_trip <= Duration::from_micros(1500));
            assert!(plan.reply.delay - plan.request.delay <= Duration::from_nanos(1));
        }
    }

    #[test]
    fn lost_reply_takes_half_the_latency() {
        let latency = Latency::round_trip(millis(100), millis(100));
        for plan in sample_plans(Conditions { reliable: false, latency, ..RELIABLE }) {
            let limits =
                if plan.request.lost { millis(0)..=millis(26) } else { millis(50)..=millis(76) };
            assert!(limits.contains(&plan.request.delay), "{plan:?}");
            let lost = plan.request.lost || plan.reply.lost;
            assert_eq!(plan.reply.delay, if lost { millis(0) } else { millis(50) });
        }
    }

    #[test]
    fn unreliable_sockets_lose_and_do_not_delay() {
        let conditions = Conditions { profile: Profile::Sockets, reliable: false, ..RELIABLE };
        let all = sample_plans(conditions);
        let arrived: Vec<_> = all.iter().filter(|plan| !plan.request.lost).collect();
        assert_rate(all.len() - arrived.len(), all.len(), 0.1);
        let lost = arrived.iter().filter(|plan| plan.disconnect_after.is_some()).count();
        assert_rate(lost, arrived.len(), 0.2);
        assert!(all.iter().all(|plan| plan.request.delay <= Duration::from_micros(300)));
        assert!(arrived.iter().all(|plan| plan.request.delay.is_zero()));
    }

    #[test]
    fn call_without_a_server_fails_after_a_delay() {
        let mut rng = Generator::from_seed(1);
        let mut delays = |long_delays| -> Vec<Duration> {
            let conditions = Conditions { long_delays, ..RELIABLE };
            (0..SAMPLES).map(|_| fail_delay(&conditions, &mut rng)).collect()
        };
        assert_range(delays(false).iter().copied(), 0, 99);
        assert_range(delays(true).iter().copied(), 0, 6999);
    }
}
