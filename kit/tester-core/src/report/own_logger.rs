//! Makes way for a logger of the code under test.
//!
//! A process has one logger, and the first call wins. Nothing tells the tester in advance whether a
//! test will set one up. So if only `RUST_LOG` has asked for the tester's, and a test then panics
//! over this, the program starts again without it.

use std::panic::PanicHookInfo;

use crate::platform;

/// Marks the second start. labrt rejects unknown names that begin with `LAB_`.
const MARKER: &str = "TESTER_OWN_LOGGER";

/// Returns whether an earlier start of this program has met a logger of its own. A `try_init` whose
/// result is ignored leaves no trace, so only the sources can show that one.
pub(super) fn is_expected() -> bool {
    std::env::var_os(MARKER).is_some() || slips::has_own_logger()
}

/// Watches the panics of all threads. The tester's logger must be installed.
pub(super) fn make_way() {
    // Every library passes on this error of `log`.
    let refusal = log::set_logger(log::logger()).expect_err("the process has a logger");
    let refusals = [format!("{refusal:?}"), refusal.to_string()];
    let level = log::max_level();
    // labrt's hook keeps the panics of a run from earlier hooks, and a run installs it.
    labrt::run(&labrt::Config::default(), || ());
    let next = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        // Code that ignores the error still sets its level, and may then miss its lines.
        if refusals.iter().any(|text| message(info).contains(text)) || log::max_level() != level {
            start_again();
        }
        next(info);
    }));
}

fn message<'a>(info: &'a PanicHookInfo<'_>) -> &'a str {
    info.payload().downcast_ref::<String>().map_or("", String::as_str)
}

fn start_again() {
    printing::to_stderr(
        "note: a test sets up a logger, so the tests start again and leave RUST_LOG to it\n",
    );
    let mut command = platform::own_program();
    let error = platform::continue_as(command.args(std::env::args_os().skip(1)).env(MARKER, "1"));
    printing::error_line!("error: they cannot start ({error}): unset RUST_LOG");
}
