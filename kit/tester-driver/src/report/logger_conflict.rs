//! Restarts the test binary without the tester's logger if the code under test installs its own.
//!
//! A process has one logger. The tester searches the sources for a call such as
//! `env_logger::init()`, but can miss one, for example inside a dependency. With `RUST_LOG=debug`
//! the tester then installs its logger, and that call panics. The binary starts again, and leaves
//! the logger to the student. With `VERBOSE` or `LAB_BUNDLE`, the user has asked for the tester's
//! logger, so there is no restart.

use tester_core::platform;

/// Marks the second start. labrt rejects unknown names that begin with `LAB_`.
const RESTART_ENV_VAR: &str = "TESTER_OWN_LOGGER";

/// Returns whether the code under test installs a logger. An ignored `try_init` result causes no
/// panic and no restart, so this also searches the sources.
pub(super) fn user_code_installs_logger() -> bool {
    std::env::var_os(RESTART_ENV_VAR).is_some() || lints::has_own_logger()
}

/// Watches the panics of all threads. The tester's logger must be installed.
pub(super) fn restart_on_conflict() {
    // Provoke the error that `log` returns for a second logger, to learn its text. A library such
    // as env_logger includes this text in its panic message.
    let error = log::set_logger(log::logger()).expect_err("the process has a logger");
    let errors = [format!("{error:?}"), error.to_string()];
    let level = log::max_level();
    // Let a run install labrt's hook first, because it hides a run's panics from earlier hooks.
    labrt::run(&labrt::Config::default(), || ());
    let next = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        let message = info.payload_as_str().unwrap_or_default();
        // Code that ignores the error still sets its level, and may then miss its lines.
        if errors.iter().any(|text| message.contains(text)) || log::max_level() != level {
            restart_binary();
        }
        next(info);
    }));
}

fn restart_binary() {
    printing::to_stderr(
        "note: a test sets up a logger, so the tests start again and leave RUST_LOG to it\n",
    );
    let mut command = platform::self_command();
    let error = platform::exec(command.args(std::env::args_os().skip(1)).env(RESTART_ENV_VAR, "1"));
    printing::error_line!("error: they cannot start ({error}): unset RUST_LOG");
}
