//! Tests that a server can read the journals that earlier releases wrote.

use std::sync::Arc;

use diskv::Disk;
use tester::kv::Clerk;
use tester::sharded::y2015::Member;
use tester::{Factory, Setup};

use crate::harness::{Harness, Storage, reference};

/// Journals of the only server of a group. Each checkpoint has `a = "one"` and `b = "two"`.
/// Only the votes have the later operations: `append(a, " more")` and `put(c, "three")`.
const JOURNALS: [&[u8]; 2] =
    [include_bytes!("releases/ec1a568.journal"), include_bytes!("releases/5b7197e4.journal")];

#[test]
fn a_server_has_the_values_of_a_stored_journal() {
    for journal in JOURNALS {
        tester::test("Test: the journal of a release", move |ctx| {
            let make =
                Factory::new(move |setup: Setup, (member, disk): (Member, Arc<dyn Disk>)| {
                    disk.write("journal", journal).expect("the disk works");
                    reference().make(setup, (member, disk))
                });
            let h = Harness::one_group(ctx, make, 1, Storage::Memory);
            // The clerk records no history, which would lack the writes.
            let client = h.client();
            let values = ["a", "b", "c"].map(|key| client.clerk().get(key));
            assert_eq!(values, ["one more", "two", "three"]);
        });
    }
}
