//! Formats log lines, filters them by `RUST_LOG`, and provides a logger for binaries.
//!
//! `RUST_LOG` has the syntax of [env_logger](https://docs.rs/env_logger), as in
//! `warn,raft=debug,VOTE=off`. The target of a lab's line is usually a topic, such as `VOTE`. If
//! the filter does not name that target, the line's module decides. What follows a `/` is a text
//! that the message must contain, not a regular expression.

use std::time::Duration;

use log::{Level, LevelFilter, Log, Metadata, Record};

/// Prints the lines that `RUST_LOG` selects to the standard error. Call this at the start of a
/// program; the tester has its own logger. Does nothing if `RUST_LOG` selects no lines, or if the
/// process has a logger already.
pub fn init() {
    let filter = Filter::from_env();
    let level = filter.level();
    if level != LevelFilter::Off && log::set_boxed_logger(Box::new(StderrLogger(filter))).is_ok() {
        log::set_max_level(level);
    }
}

struct StderrLogger(Filter);

impl Log for StderrLogger {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.level() <= self.0.level()
    }

    fn log(&self, record: &Record<'_>) {
        if self.0.matches(record) {
            printing::to_stderr(line(labrt::time::peek(), record));
        }
    }

    fn flush(&self) {}
}

/// The lines that `RUST_LOG` selects.
#[derive(Debug)]
pub struct Filter {
    directives: env_logger::Logger,
    /// The topics and modules that the directives name.
    named_targets: Vec<String>,
}

impl Filter {
    /// Reads `RUST_LOG`. Without it, no line is selected. A malformed directive gets a warning,
    /// and is ignored.
    pub fn from_env() -> Self {
        Self::parse(&std::env::var_os("RUST_LOG").unwrap_or_default().to_string_lossy())
    }

    fn parse(text: &str) -> Self {
        let mut builder = env_logger::Builder::new();
        builder.filter_level(LevelFilter::Off).parse_filters(text);
        let (list, _) = text.split_once('/').unwrap_or((text, ""));
        let mut named_targets = Vec::new();
        for directive in list.split(',').map(str::trim) {
            let (name, _) = directive.split_once('=').unwrap_or((directive, ""));
            if !name.is_empty() && directive.parse::<LevelFilter>().is_err() {
                named_targets.push(name.to_owned());
            }
        }
        Filter { directives: builder.build(), named_targets }
    }

    /// Returns the most detailed level that a selected line can have.
    pub fn level(&self) -> LevelFilter {
        self.directives.filter()
    }

    /// Returns whether a line is selected.
    pub fn matches(&self, record: &Record<'_>) -> bool {
        let mut target = record.target();
        if !self.named_targets.iter().any(|name| target.starts_with(name)) {
            target = record.module_path().unwrap_or(target);
        }
        let mut named = Record::builder();
        named.target(target).level(record.level()).args(*record.args());
        self.directives.matches(&named.build())
    }
}

/// Returns a line in the format that `dslogs` reads, with its line break: the time in tenths of
/// milliseconds, the topic, and the message.
pub fn line(time: Duration, record: &Record<'_>) -> String {
    format!("{:06} {} {}\n", time.as_micros() / 100, topic(record), message(record))
}

/// Returns a record's target if it is an uppercase word, or else a topic derived from its level.
/// Only the `trace` level maps to `TRCE`, which dslogs hides on a terminal.
fn topic<'a>(record: &Record<'a>) -> &'a str {
    let target = record.target();
    let is_capital = |byte: u8| byte.is_ascii_uppercase() || byte.is_ascii_digit();
    if target.bytes().next().is_some_and(is_capital)
        && target.bytes().all(|byte| is_capital(byte) || byte == b'_' || byte == b'-')
    {
        return target;
    }
    match record.level() {
        Level::Error => "ERRO",
        Level::Warn => "WARN",
        Level::Info | Level::Debug => "INFO",
        Level::Trace => "TRCE",
    }
}

/// Prefixes a record's message with the current thread's server, so that dslogs shows it in that
/// column. Skips `TEST` lines, and messages that already start with a server.
fn message(record: &Record<'_>) -> String {
    let message = record.args().to_string();
    let rest = message.strip_prefix('S').unwrap_or_default();
    let names_a_server = rest.starts_with(|first: char| first.is_ascii_digit());
    match labrt::thread::server() {
        Some(server) if !names_a_server && topic(record) != "TEST" => {
            format!("S{server} {message}")
        }
        _ => message,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_are_targets_or_levels() {
        let render = |target, level| {
            topic(&Record::builder().target(target).level(level).build()).to_owned()
        };
        assert_eq!(render("LOG2", Level::Debug), "LOG2");
        assert_eq!(render("PRE_VOTE", Level::Debug), "PRE_VOTE");
        assert_eq!(render("raft::log", Level::Debug), "INFO");
        assert_eq!(render("raft::log", Level::Trace), "TRCE");
        assert_eq!(render("raft::log", Level::Warn), "WARN");
    }

    #[test]
    fn a_message_begins_with_the_server_of_its_thread() {
        let render = |target, text: &str| {
            labrt::thread::on_behalf_of(Some(2), || {
                message(&Record::builder().target(target).args(format_args!("{text}")).build())
            })
        };
        assert_eq!(render("INFO", "votes"), "S2 votes");
        assert_eq!(render("raft::log", "Starts"), "S2 Starts");
        assert_eq!(render("INFO", "S1 votes"), "S1 votes");
        assert_eq!(render("TEST", "the network is reliable"), "the network is reliable");
    }

    #[test]
    fn a_filter_names_levels_topics_and_modules() {
        let lines = [
            ("vote", Level::Debug, "VOTE", "raft::election"),
            ("beat", Level::Trace, "raft::timer", "raft::timer"),
            ("boot", Level::Debug, "INFO", "kvraft"),
            ("lost", Level::Error, "DROP", "labrpc::call"),
        ];
        for (text, expected) in [
            ("", ""),
            ("off", ""),
            ("warn", "lost"),
            ("DEBUG", "vote boot lost"),
            ("raft", "vote beat"),
            ("raft=debug", "vote"),
            ("raft::timer, DROP=error,", "beat lost"),
            ("raft,VOTE=off", "beat"),
            ("trace,raft=off", "boot lost"),
            ("raft=off,VOTE", "vote"),
            ("INFO=debug", "boot"),
            ("INFO,kvraft", "boot lost"),
            ("trace/ot", "vote boot"),
            ("raft=loud,kvraft", "boot"),
        ] {
            let filter = Filter::parse(text);
            let mut shown = Vec::new();
            for (message, level, target, module) in lines {
                let mut record = Record::builder();
                record.level(level).target(target).module_path(Some(module));
                if filter.matches(&record.args(format_args!("{message}")).build()) {
                    shown.push(message);
                }
            }
            assert_eq!(shown.join(" "), expected, "RUST_LOG={text}");
        }
    }
}
