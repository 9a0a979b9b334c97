//! Keeps what tests print outside their runs, and their panics, for a process that ends before
//! libtest shows these. A student's plain `#[test]` has no run at all.

use std::collections::BTreeMap;

use crate::program::invocation::invocation;
use tester_core::run::locks::Shared;
use tester_core::run::options::{RunOptions, workspace_file};
use tester_core::run::printed::PrintBuffer;

/// The text of each thread with a name. libtest names a test's thread after the test. The panic hook
/// writes this, so it must not need the lock of the suite.
static PRINTED: Shared<BTreeMap<String, PrintBuffer>> = Shared::new(BTreeMap::new());

/// Begins to watch all tests, if a student runs them at a terminal. The limit of the memory then
/// also holds between runs. Call this before libtest starts a test.
pub(super) fn watch() {
    if !invocation().is_watched || workspace_file().is_none() {
        return;
    }
    if RunOptions::from_env().report.is_none() {
        labrt::watch_memory(&RunOptions::from_env().config);
    }
    labrt::output::copy_other_text(add);
    let previous = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        previous(info);
        add((file!(), line!()), &format!("{info}\n"));
    }));
}

fn add(site: (&'static str, u32), text: &str) {
    if let Some(test) = std::thread::current().name() {
        PRINTED.with(|all| all.entry(test.to_owned()).or_default().add(site, text));
    }
}

/// Removes and returns the text of a test.
pub(super) fn take(test: &str) -> String {
    PRINTED.with(|all| all.remove(test)).map_or_default(|mut it| it.printed().text)
}
