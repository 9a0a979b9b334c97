//! A panic hook that escapes and truncates messages, which may quote untrusted input.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::panic::PanicHookInfo;
use std::thread;

use crate::truncated;

/// A message can quote a record of many megabytes.
const MAX_PANIC_BYTES: usize = 1 << 16;

/// Installs a panic hook that prints with [`to_stderr`](crate::to_stderr), which escapes control
/// characters and ignores write errors.
///
/// Use this function in programs that run an application on records from
/// outside, because a panic message can quote a record.
pub fn escape_panics() {
    std::panic::set_hook(Box::new(|info| crate::to_stderr(panic_text(info))));
}

/// Returns the text that std's panic hook would print, without the hint about
/// backtraces.
fn panic_text(info: &PanicHookInfo<'_>) -> String {
    let thread = thread::current();
    let name = thread.name().unwrap_or("<unnamed>");
    let backtrace = Backtrace::capture();
    let frames = match backtrace.status() {
        BacktraceStatus::Captured => format!("stack backtrace:\n{backtrace}"),
        _ => String::new(),
    };
    format!("thread '{name}' {}\n{frames}", truncated(info.to_string(), MAX_PANIC_BYTES))
}
