//! The course's tests of lab 4B of 2013 to 2015, and harder tests, whose names end in `X`.
//!
//! Ported from `shardkv/test_test.go` of MIT 6.824, 2015. The bodies of the course's tests
//! are in `tester::sharded::y2015::moves`, because the tests of diskv run them too. What
//! differs: the tests of 2014 accept a hash other than FNV-1a, with a warning.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

mod harness;
mod mine;
mod sweeps;
mod walk;

use harness::{KvClerk, reference, service};
use tester::sharded::y2015::moves::{self, SIZE, Write};

#[test]
fn basic_4B() {
    tester::test("Test: Basic Join/Leave", |ctx| moves::basic(&service(ctx, reference(), SIZE)));
}

#[test]
fn move_4B() {
    tester::test("Test: Shards really move", |ctx| {
        moves::shards_move(&service(ctx, reference(), SIZE));
    });
}

#[test]
fn limp_4B() {
    tester::test("Test: Reconfiguration with some dead replicas", |ctx| {
        moves::limp(&service(ctx, reference(), SIZE));
    });
}

#[test]
fn concurrent_4B() {
    tester::test("Test: Concurrent Put/Get/Move", |ctx| {
        moves::concurrent(&service(ctx, reference(), SIZE), true);
    });
}

#[test]
fn concurrent_unreliable_4B() {
    tester::test("Test: Concurrent Put/Get/Move (unreliable)", |ctx| {
        moves::concurrent(&service(ctx, reference(), SIZE), false);
    });
}

#[test]
fn basic_2014() {
    tester::test("Test: Basic Join/Leave", |ctx| {
        moves::basic_with(&service(ctx, reference(), SIZE), Write::PutHash(KvClerk::hashes));
    });
}

#[test]
fn concurrent_2014() {
    tester::test("Test: Concurrent PutHash/Get/Move", |ctx| {
        moves::concurrent_with(
            &service(ctx, reference(), SIZE),
            true,
            Write::PutHash(KvClerk::hashes),
        );
    });
}

#[test]
fn concurrent_unreliable_2014() {
    tester::test("Test: Concurrent PutHash/Get/Move (unreliable)", |ctx| {
        moves::concurrent_hashes(&service(ctx, reference(), SIZE), KvClerk::hashes);
    });
}

#[test]
fn basic_2013() {
    tester::test("Test: Basic Join/Leave", |ctx| {
        moves::basic_with(&service(ctx, reference(), SIZE), Write::Put);
    });
}

#[test]
fn concurrent_2013() {
    tester::test("Test: Concurrent Put/Get/Move", |ctx| {
        moves::concurrent_with(&service(ctx, reference(), SIZE), true, Write::Put);
    });
}

#[test]
fn concurrent_unreliable_2013() {
    tester::test("Test: Concurrent Put/Get/Move (unreliable)", |ctx| {
        moves::concurrent_with(&service(ctx, reference(), SIZE), false, Write::Put);
    });
}

tester::unstable::parts![("4B", 5), ("2013", 3), ("2014", 3), ("X", 10)];
