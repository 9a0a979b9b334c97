//! Checks that the tests detect servers that keep too much data. Each test here
//! runs in its own process.

use tester::caught;

use crate::broken::{Keeps, leaky};
use crate::many::mem_many_appends;
use crate::values::{mem_get, mem_put};

/// The test must catch the mistake within this many seeds.
const SEEDS: u64 = 1;

caught!(
    keeps_get_replies,
    mem_get,
    leaky(Keeps::GetReplies),
    SEEDS,
    "the server uses too much memory: "
);
caught!(
    keeps_put_arguments,
    mem_put,
    leaky(Keeps::PutArguments),
    SEEDS,
    "the server uses too much memory: "
);
caught!(
    keeps_append_replies,
    mem_many_appends,
    leaky(Keeps::AppendReplies),
    SEEDS,
    "the server uses too much memory: ",
    "`shrink_to_fit`"
);
