//! The tests of 2014 to 2017. They split one input into pieces, and have many more tasks
//! than the tests of 2018. (In 2016 and 2017, the tests wrote the pieces themselves.)
//!
//! The word count of 2014 and 2015 (Part I) is the same as `word_count_1B`.
//!
//! Since 2017, every worker must do a task. Until 2016 this check could not fail in Go, because
//! it counted the request to shut down as a task. So the workspaces of those years omit it.

use mapreduce_library::split;
use tester::{Context, ensure_eq};

use crate::harness::Harness;

/// The number of pieces of the input, which is the number of map tasks.
const MAPS: usize = 100;

/// The number of reduce tasks.
const REDUCES: usize = 50;

/// Returns a job whose input is one file of numbers, split into pieces.
fn with_pieces(ctx: &Context) -> Harness {
    let mut h = Harness::new(ctx, 1, REDUCES);
    h.job.files = split(h.folder.path(), &h.job.files[0], MAPS);
    ensure_eq!(h.job.files.len(), MAPS, WrongResult, "the number of pieces");
    h
}

#[test]
fn basic_1C() {
    tester::test("Test (1C): two workers, 100 maps", |ctx| {
        with_pieces(ctx).run_with_two(None);
    });
}

#[test]
fn one_failure_1D() {
    tester::test("Test (1D): one worker is lost, 100 maps", |ctx| {
        with_pieces(ctx).run_with_two(Some(10));
    });
}

#[test]
fn many_failures_1D() {
    tester::test("Test (1D): all workers are lost, and new ones come, 100 maps", |ctx| {
        let h = with_pieces(ctx);
        let master = h.distributed();
        h.replace_workers(&master);
        h.check();
    });
}
