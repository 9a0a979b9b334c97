//! Scenarios: runs in which a script controls every clock and message.
//!
//! Each server has a [clock](labrt::clocks) that stands still, and each [`Message`] waits. Commands
//! run single clocks and deliver single messages. They know neither the messages nor the timeouts of
//! a solution, so one scenario fits many. `book/src/scenarios.md` describes the language.
//!
//! A lab implements [`Lab`] beside its harness. Each command is a method of the [`Stage`] or of the
//! lab, and fails the test if it cannot reach its goal. So a scenario can also be Rust code.

mod clock_commands;
mod commands;
mod controller;
mod failures;
mod frames;
mod interactive;
mod lab;
mod last_frame;
mod painter;
mod parser;
mod participants;
mod partition;
mod pending_messages;
mod player;
mod random_commands;
mod random_search;
mod script;
mod script_writer;
mod stalls;
mod test_runner;
#[cfg(test)]
mod tests;
mod transcript;

pub use clock_commands::{DeliveryDecision, Limit};
pub use commands::Command;
pub use controller::Stage;
pub use lab::{Lab, States};
pub use labrpc::Message;
pub use painter::{Painter, read_view};
pub use parser::Arguments;
pub use participants::{client, name};
pub use pending_messages::Messages;
pub use random_commands::Moves;
pub use record::frame::{Entry, Party, Status};
pub use script_writer::ScriptWriter;
pub use test_runner::test_cases;
pub use test_runner::test_random_cases;
pub use test_runner::{test_own, test_text};

/// Defines a `#[test]` that plays files of the lab's folder `scenarios`, up to the first failure. The
/// arguments are the test's name, its [rules](tester_core::Context::checks_rules), the [`Lab`], and
/// each file's name without `.scenario`. The call must be in the folder of the lab's `main.rs`.
///
/// The files are embedded in the test binary, because a grader's sandbox has no sources.
#[macro_export]
macro_rules! scenario_test {
    ($name:ident, rules = $rules:literal, $lab:ty, $($file:literal),+ $(,)?) => {
        #[test]
        fn $name() {
            let files = [$(($file, include_str!(concat!("../../scenarios/", $file, ".scenario")))),+];
            $crate::scenario::test_text::<$lab>($name, $rules, &files);
        }
    };
}
