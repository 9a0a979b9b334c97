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

use super::source::{self, Function};
use super::{capture, is_under_test, lines_under_test};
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
    source::function_at(line).is_some_and(|function| lends_state(&function))
}

/// Returns whether a function returns a guard, perhaps under another name such as `Locked<'_>`, or
/// passes the locked data to a closure.
///
/// A closure with a shared reference is not enough. Clerks take one to send a request, and a wrong
/// guess makes the report load the program's debug information.
fn lends_state(Function { signature, rest, .. }: &Function) -> bool {
    let result = signature.rsplit_once("->").map_or("", |(_, result)| result);
    let lends_mutably =
        ["Fn(&mut", "FnMut(&mut", "FnOnce(&mut"].iter().any(|it| signature.contains(it));
    if lends_mutably || ["Guard", "Deref", "<'"].iter().any(|it| result.contains(it)) {
        return true;
    }
    let statement = rest.split(';').next().unwrap_or_default();
    let is_copy = statement.contains("= *") || statement.ends_with("clone()");
    let guard = statement.strip_prefix("let ").and_then(|it| words(it).find(|&it| it != "mut"));
    rest.match_indices('(').any(|(at, _)| {
        let callee = rest[..at].rsplit([' ', '(', '!']).next();
        let is_closure = signature.split([' ', '(']).any(|it| it.strip_suffix(':') == callee);
        let arguments = rest[at..].split([';', '}']).next().unwrap_or_default();
        // In `send(&servers[*leader])`, the guard only chooses the argument.
        let passes_guard = match arguments.split_once('[') {
            None if at < statement.len() => true,
            split => words(split.map_or(arguments, |it| it.0)).any(|it| Some(it) == guard),
        };
        is_closure && passes_guard && !is_copy
    })
}

fn words(code: &str) -> impl Iterator<Item = &str> {
    code.split(|it: char| !it.is_alphanumeric() && it != '_')
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_helper_returns_a_guard_or_passes_it_to_a_closure() {
        let with = "with<R>(&self, work: impl FnOnce(&mut State) -> R) -> R";
        let call = "call(&self, send: impl Fn(&KvClient) -> bool)";
        for (signature, body, is_helper) in [
            ("lock(&self) -> MutexGuard<State>", "self.0.lock()", true),
            ("lock(&self) -> Locked<'_>", "Locked(self.0.lock())", true),
            ("read(&self) -> impl Deref<Target = State>", "self.0.lock()", true),
            (with, "work(&mut self.0.lock())", true),
            (with, "self.0.lock().as_mut().map(work)", true),
            (with, "let result = work(&mut self.0.lock());\nself.notify();\nresult", true),
            (with, "let mut state = self\n.0\n.lock()\n.unwrap();\nwork(&mut *state)", true),
            (
                "update(&self, mut f: impl FnMut(&mut Log))",
                "let mut s = a.lock();\nf(&mut s.log);",
                true,
            ),
            ("check(&self, f: impl Fn(&State) -> bool) -> bool", "f(&self.0.lock())", true),
            (
                "until<F>(&self, f: F) where F: Fn(&State)",
                "let s = a.lock();\nwhile !f(&s) {}",
                true,
            ),
            (call, "let mut leader = self.0.lock();\nsend(&self.servers[*leader]);", false),
            (call, "send(&self.servers[*self.0.lock()]);", false),
            (call, "let server = self.0.lock().clone();\nsend(&server);", false),
            (call, "send(&server);\n*self.0.lock() = next(server);", false),
            ("campaign(&self, state: MutexGuard<'_, State>)", "self.0.lock();", false),
            ("campaign(&self, state: MutexGuard<'_, State>) -> bool", "self.0.lock();", false),
        ] {
            let source = format!("fn {signature} {{\n{body}\n}}\n#[derive(Debug)]\nstruct Next;");
            let line = source.lines().position(|it| it.contains(".lock()")).unwrap() + 1;
            let function = super::source::function_in(&source, line).unwrap();
            assert_eq!(super::lends_state(&function), is_helper, "{source}");
        }
    }
}
