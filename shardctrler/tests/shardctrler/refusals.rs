//! Tests the requests that this crate's controller rejects. The course leaves them unspecified.

use shardctrler::{Clerk, N_SHARDS, NO_GROUP, Refusal};
use tester::{Net, ensure_eq, fail};

use crate::harness::{Groups, controller, groups, reference};

/// Each bad request is rejected with its own error, and changes nothing.
#[test]
fn bad_requests_are_refused() {
    tester::test("Test: Bad requests", |ctx| {
        let cluster = controller(ctx, reference(), Net::Reliable);
        let ends = cluster.clerk_ends();
        ends.connect(0..cluster.n());
        let clerk = Clerk::new(ends.ends());
        let two = groups([(1, &["x"]), (2, &["y"])]);
        clerk.join(&two).unwrap_or_else(|error| {
            fail!(WrongResult { found: error }, "two new gids are refused: {error:?}")
        });
        let before = clerk.query(None);

        ensure_eq!(clerk.join(&two), Err(Refusal::GidInUse(1)), WrongResult);
        ensure_eq!(
            clerk.join(&groups([(3, &["z"]), (2, &["y"])])),
            Err(Refusal::GidInUse(2)),
            WrongResult
        );
        ensure_eq!(
            clerk.join(&groups([(NO_GROUP, &["z"])])),
            Err(Refusal::ReservedGid),
            WrongResult
        );
        ensure_eq!(clerk.join(&Groups::new()), Err(Refusal::NoGroup), WrongResult);
        ensure_eq!(clerk.leave(&[1, 3]), Err(Refusal::UnknownGid(3)), WrongResult);
        ensure_eq!(clerk.leave(&[]), Err(Refusal::NoGroup), WrongResult);
        ensure_eq!(clerk.move_shard(N_SHARDS, 1), Err(Refusal::UnknownShard(10)), WrongResult);
        ensure_eq!(clerk.move_shard(0, 9), Err(Refusal::UnknownGid(9)), WrongResult);
        ensure_eq!(
            clerk.query(None),
            before,
            WrongResult,
            "a refused request changed the configuration"
        );
    });
}
