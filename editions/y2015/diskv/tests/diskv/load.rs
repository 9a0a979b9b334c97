//! Tests that shards move while clients send requests without a pause.

use tester::clients::check_change_under_load;
use tester::sharded::y2015::SERVERS;

use crate::harness::{Harness, Storage, reference};

#[test]
fn steady_load_X() {
    tester::test("Test: shards move under steady load", |ctx| {
        ctx.checks_rules("diskv:14");
        let h = Harness::new(ctx, reference(), [2, SERVERS], Storage::Memory);
        h.service.join(0);
        check_change_under_load(ctx, || h.service.client(), || h.service.join(1));
    });
}
