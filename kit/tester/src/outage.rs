//! Waits out a long outage, to test that lab code never stops waiting or retrying.

use labrt::Clock;
use labrt::time::Duration;

use crate::Context;

/// Sleeps for longer than a plausible timeout or retry limit; in real time, for ten seconds.
/// Afterwards the test has at least the usual two minutes again.
pub fn wait_out_outage(context: &Context) {
    let outage = Duration::from_secs(if labrt::clock() == Clock::Virtual { 65 } else { 10 });
    let needed = context.elapsed() + outage + Duration::from_mins(2);
    context.set_limit(context.progress().limit().max(needed));
    context.step("outage", format!("lets {outage:?} pass"), || labrt::thread::sleep(outage));
}
