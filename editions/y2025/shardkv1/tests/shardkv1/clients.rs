//! Tests in which clients write while groups join and leave.

use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
use tester::versioned::Writers;
use tester::{Context, Net};

use crate::harness::{GROUPS, Harness, MakeServer, reference};

/// How long the clients write.
const RUNNING_TIME: Duration = Duration::from_secs(20);

fn concurrent_clerks(ctx: &Context, make: MakeServer, clerks: usize, net: Net) {
    let h = Harness::with_group_1(ctx, make, net, None);
    let (controller, begin) = (h.first_controller(), Instant::now());
    let writers = Writers::start(h.clerks(), clerks, vec!["k0".to_owned()]);
    let gids = Vec::from_iter((0..GROUPS).map(|_| h.new_gid()));
    controller.join_or_fail(gids.iter().copied());
    controller.leave_or_fail(gids);
    sleep(RUNNING_TIME.saturating_sub(begin.elapsed()));
    writers.stop();
}

/// Defines a test with this number of clerks.
macro_rules! concurrent_clerks_test {
    ($name:ident, $title:literal, $clerks:literal, $net:expr) => {
        tester::lab_test!(
            $name,
            concat!("Test (5A): ", $title),
            |ctx, make| concurrent_clerks(ctx, make, $clerks, $net),
            reference()
        );
    };
}

concurrent_clerks_test!(
    one_concurrent_clerk_reliable_5A,
    "one concurrent clerk reliable (reliable network)",
    1,
    Net::Reliable
);
concurrent_clerks_test!(
    many_concurrent_clerk_reliable_5A,
    "many concurrent clerks reliable (reliable network)",
    10,
    Net::Reliable
);
concurrent_clerks_test!(
    one_concurrent_clerk_unreliable_5A,
    "one concurrent clerk unreliable (unreliable network)",
    1,
    Net::Unreliable
);
concurrent_clerks_test!(
    many_concurrent_clerk_unreliable_5A,
    "many concurrent clerks unreliable (unreliable network)",
    10,
    Net::Unreliable
);
