//! Finds the caller of a helper that takes a lock, such as `fn lock(&self) -> MutexGuard`.
//!
//! Without `#[track_caller]`, every lock has the one call site inside that helper. So a recorded run
//! walks the stack there. Nobody can construct a [`Location`], but its copies have different
//! addresses. Each caller therefore gets its own copy of the helper's call site. The simulator
//! passes it on like any other, and [`source_line`] returns the caller's line for it.

use std::collections::BTreeMap;
use std::panic::Location;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use parking_lot::Mutex;
use printing::with_slashes;

use super::{capture, is_under_test, lines_under_test, source};
use crate::platform;
use crate::sim::CallSite;

/// Enough calls to reach from the simulator to the caller of a helper, even without optimisation.
const STACK_DEPTH: usize = 20;

/// Whether each call site is in a helper, by its address.
static IS_IN_HELPER: Mutex<BTreeMap<usize, bool>> = Mutex::new(BTreeMap::new());

/// The copy for each stack. Looking up the lines of a stack takes far longer than walking it.
static COPIES: Mutex<BTreeMap<Vec<usize>, CallSite>> = Mutex::new(BTreeMap::new());

/// The caller's file and line for each copy, by its address.
static CALLERS: Mutex<BTreeMap<usize, (&str, u32)>> = Mutex::new(BTreeMap::new());

static HAS_COPIES: AtomicBool = AtomicBool::new(false);

/// Returns the file and the line that a report shows for a call site of the simulator. In a
/// recorded run, a lock that a helper takes has the line of the helper's caller.
#[inline]
pub fn source_line(site: &'static Location<'static>) -> (&'static str, u32) {
    let caller = if HAS_COPIES.load(Relaxed) { caller_of(site) } else { None };
    caller.unwrap_or((site.file(), site.line()))
}

/// Formats the [`source_line`] as `FILE:LINE`. Reports recognize a location in a text by this form.
pub fn file_and_line(site: &'static Location<'static>) -> String {
    let (file, line) = source_line(site);
    format!("{}:{line}", with_slashes(file))
}

fn caller_of(copy: CallSite) -> Option<(&'static str, u32)> {
    CALLERS.lock().get(&address(copy)).copied()
}

fn address(site: CallSite) -> usize {
    std::ptr::from_ref(site).addr()
}

/// Returns the call site for a lock that the calling thread takes at `site`.
#[cold]
pub(crate) fn with_caller(site: CallSite) -> CallSite {
    let is_in_helper = *IS_IN_HELPER.lock().entry(address(site)).or_insert_with(|| {
        let line = file_and_line(site);
        is_under_test(&line) && is_helper(&line)
    });
    if !is_in_helper {
        return site;
    }
    let stack = platform::return_addresses(STACK_DEPTH);
    let known = COPIES.lock().get(&stack).copied();
    known.unwrap_or_else(|| {
        let copy = copy_for_caller(site).unwrap_or(site);
        COPIES.lock().insert(stack, copy);
        copy
    })
}

fn copy_for_caller(site: CallSite) -> Option<CallSite> {
    let caller = lines_under_test(&capture()).into_iter().find(|line| !is_helper(line))?;
    let (file, line) = caller.leak().rsplit_once(':')?;
    let copy = Box::leak(Box::new(*site));
    CALLERS.lock().insert(address(copy), (file, line.parse().ok()?));
    HAS_COPIES.store(true, Relaxed);
    Some(copy)
}

fn is_helper(line: &str) -> bool {
    source::function_at(line).is_some_and(|function| lends_state(&function.signature))
}

/// Returns whether a function returns a guard, perhaps under another name such as `Locked<'_>`, or
/// passes a reference to a closure.
fn lends_state(signature: &str) -> bool {
    let result = signature.rsplit_once("->").map_or("", |(_, result)| result);
    ["Guard", "Deref", "<'"].iter().any(|it| result.contains(it))
        || ["Fn(&", "FnMut(&", "FnOnce(&"].iter().any(|it| signature.contains(it))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_helper_returns_a_guard_or_calls_a_closure() {
        for (signature, is_helper) in [
            ("lock(&self) -> MutexGuard<State>", true),
            ("lock(&self) -> Locked<'_>", true),
            ("read(&self) -> impl Deref<Target = State>", true),
            ("with<R>(&self, work: impl FnOnce(&mut State) -> R) -> R", true),
            ("update(&self, work: impl FnMut(&mut State))", true),
            ("check(&self, test: impl Fn(&State) -> bool) -> bool", true),
            ("campaign(&self, state: MutexGuard<'_, State>)", false),
            ("campaign(&self, state: MutexGuard<'_, State>) -> bool", false),
        ] {
            assert_eq!(super::lends_state(signature), is_helper, "{signature}");
        }
    }
}
