//! The test program as libtest runs it: its arguments, the names of its tests, and its exit.

pub(crate) mod child_test;
pub(crate) mod early_exit;
pub(crate) mod invocation;
pub(crate) mod part_filters;
pub(crate) mod test_name;
