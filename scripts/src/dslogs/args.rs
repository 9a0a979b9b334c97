//! Parses the command line of dslogs.

use std::io;
use std::path::{Path, PathBuf};

use clap::error::ErrorKind;
use clap::{CommandFactory, Parser};
use printing::escaped_name;

use super::export::Format;
use super::filter::Filter;
use super::layout::MAX_COLUMNS;
use super::timestamp::Timestamp;
use super::topic::{self, Topic};

/// Shows the debug lines of the labs, with a colour for each topic. With -c, each
/// server has its own column.
///
/// dslogs also shows all lines that are not debug lines, and does not change them. It
/// prints a line of `#` characters before them.
///
/// A debug line begins with six digits and a topic, so logs of other programs work too. A log may
/// be in gzip, or in UTF-16 with a byte order mark. It may have colours, and the prefixes of CI,
/// Docker or nextest.
#[derive(Debug, Parser)]
#[command(name = "dslogs", version, after_help = after_help())]
pub(crate) struct Args {
    /// A log file, or the folder of a failed run's bundle; `latest` is the newest
    /// bundle. Without FILE, or with -, dslogs reads the standard input
    file: Option<PathBuf>,

    /// Print no colours. This is the default if the output is not a terminal or
    /// NO_COLOR is set
    #[arg(long)]
    no_color: bool,

    /// Show N columns, one per server. dslogs adds columns if the log has more servers
    #[arg(short, long, value_name = "N", value_parser = parse_columns)]
    pub(crate) columns: Option<usize>,

    /// Show all lines. Without this option, a terminal does not get the lines of timers,
    /// heartbeats and details (TIMR, TRCE), unless you pass --just or --follow
    #[arg(short, long)]
    all: bool,

    /// Hide these topics, for example -i TIMR,DROP
    #[arg(short, long, value_name = "TOPICS", value_delimiter = ',', value_parser = topic::parse)]
    ignore: Vec<Topic>,

    /// Show only these topics, for example -j VOTE,LEAD. --ignore can remove topics
    /// from this list
    #[arg(short, long, value_name = "TOPICS", value_delimiter = ',', value_parser = topic::parse)]
    just: Vec<Topic>,

    /// Print times in front of the columns
    #[arg(short, long)]
    pub(crate) time: bool,

    /// Hide debug lines before this time, in seconds (1.5) or as the six digits at the
    /// start of a line
    #[arg(long, value_name = "TIME", value_parser = Timestamp::parse)]
    from: Option<Timestamp>,

    /// Hide debug lines after this time. TIME has the same form as for --from
    #[arg(long, value_name = "TIME", value_parser = Timestamp::parse)]
    to: Option<Timestamp>,

    /// Follow log entry N through all servers: show when each server started, sent,
    /// saved, committed and applied the entry
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    #[arg(conflicts_with = "follow")]
    pub(crate) command: Option<u64>,

    /// The group that --command follows, if several groups have an entry N. NAME is the
    /// group's name or the numbers of its servers, such as 3-5
    #[arg(long, value_name = "NAME", requires = "command")]
    pub(crate) group: Option<String>,

    /// Write the trace of a bundle to the standard output, in the format of another
    /// viewer. --from and --to choose a part
    #[arg(long, value_name = "FORMAT", requires = "file")]
    #[arg(conflicts_with_all = ["command", "follow", "columns"])]
    pub(crate) export: Option<Format>,

    /// Wait for more lines at the end of the file, as tail -f does
    #[arg(short, long)]
    pub(crate) follow: bool,
}

impl Args {
    /// Parses the process's arguments. On an error, prints it and exits with status 2.
    pub(crate) fn from_process() -> Args {
        cli::parse_checked(std::env::args_os(), 2, Args::validate)
    }

    /// Rejects arguments that contradict each other.
    fn validate(self) -> Result<Args, clap::Error> {
        if self.from > self.to && self.to.is_some() {
            let message = "--to is earlier than --from: no line can be shown";
            return Err(Args::command().error(ErrorKind::ValueValidation, message));
        }
        Ok(self)
    }

    /// Returns the path of the log, or `None` for the standard input.
    pub(crate) fn file(&self) -> Option<&Path> {
        self.file.as_deref().filter(|path| path.as_os_str() != "-")
    }

    /// Returns the name of the log for messages.
    pub(crate) fn source_name(&self) -> String {
        self.file().map_or("the standard input".to_owned(), |path| escaped_name(path).into_owned())
    }

    /// Returns whether to colour the output.
    pub(crate) fn uses_colour(&self, is_terminal: bool) -> bool {
        let unwanted = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        is_terminal && !self.no_color && !unwanted
    }

    /// Returns the smallest number of columns to show.
    pub(crate) fn min_columns(&self) -> usize {
        self.columns.unwrap_or(1)
    }

    /// Returns whether to hide the lines of timers, heartbeats and details. On a terminal, they
    /// would drown out the rest. A file or a pipe gets the whole log.
    pub(crate) fn hides_details(&self, is_terminal: bool) -> bool {
        is_terminal && !self.all && !self.follow && self.just.is_empty()
    }

    /// Returns the filter. It shows the topics of `--just` without those of `--ignore`.
    pub(crate) fn filter(&self) -> Filter {
        Filter {
            include: self.just.clone(),
            exclude: self.ignore.clone(),
            from: self.from.unwrap_or(Timestamp::START),
            to: self.to.unwrap_or(Timestamp::END),
        }
    }
}

fn parse_columns(text: &str) -> Result<usize, String> {
    match text.parse() {
        Ok(count) if (1..=MAX_COLUMNS).contains(&count) => Ok(count),
        _ => Err(format!("expected a number of servers, 1 to {MAX_COLUMNS}")),
    }
}

fn after_help() -> String {
    format!(
        "Any word is a topic. The labs use these:\n{}\n\nExamples:\n  \
         VERBOSE=1 cargo test -p LAB TEST -- --nocapture 2>&1 | dslogs -c 3\n  \
         dslogs output.log -c 5 -i TIMR,DROP,LOG2\n  \
         dslogs output.log -j CMIT,PERS --from 1.5 --to 2\n  \
         dslogs output.log -c 5 --time --follow\n  \
         dslogs latest -c 5 -j LOG1,LOG2\n  \
         dslogs latest --command 7\n  \
         dslogs latest --export perfetto > run.pftrace",
        topic::help_text()
    )
}

/// In cells. Without this limit, a typo in `COLUMNS` could fill a disk with separators.
const MAX_PAGE_WIDTH: usize = 10_000;

/// Returns the width of the page in cells: the width of the terminal. If the output is
/// not a terminal, returns the value of `COLUMNS`. If `COLUMNS` is not set, returns the
/// width of the terminal on the standard error, because a pager may show the output
/// there. The default is 120.
pub(crate) fn page_width() -> usize {
    let terminal = |size: Option<(terminal_size::Width, _)>| size.map(|(width, _)| width.0.into());
    let variable = || std::env::var("COLUMNS").ok()?.trim().parse().ok().filter(|&cells| cells > 0);
    terminal(terminal_size::terminal_size_of(io::stdout()))
        .or_else(variable)
        .or_else(|| terminal(terminal_size::terminal_size_of(io::stderr())))
        .unwrap_or(120)
        .min(MAX_PAGE_WIDTH)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dslogs::line::Line;

    fn args(words: &str) -> Result<Args, clap::Error> {
        let words = std::iter::once("dslogs").chain(words.split_whitespace());
        Args::try_parse_from(words).and_then(Args::validate)
    }

    #[test]
    fn clap_accepts_the_definition() {
        Args::command().debug_assert();
    }

    #[test]
    fn ignore_takes_precedence_over_just() {
        let filter =
            args("-j VOTE,TERM -j LEAD --ignore TERM").expect("the arguments are valid").filter();
        for (topic, shown) in [("VOTE", true), ("LEAD", true), ("TERM", false), ("PERS", false)] {
            let text = format!("000001 {topic} S0 x");
            assert_eq!(filter.shows(&Line::parse(text.as_bytes())), shown, "{topic}");
        }
    }

    #[test]
    fn wrong_values_are_rejected() {
        for words in [
            "-c 0",
            "-c 101",
            "--command 0",
            "--command 7 --follow",
            "--group ctlr",
            "-c x",
            "-j 12",
            "-i VOTE,",
            "--from soon",
            "--from 2 --to 1",
            "a b",
        ] {
            assert_eq!(args(words).expect_err(words).exit_code(), 2, "{words}");
        }
    }

    #[test]
    fn a_dash_means_the_standard_input() {
        assert_eq!(args("-").expect("the arguments are valid").file(), None);
        assert_eq!(args("log").expect("the arguments are valid").file(), Some(Path::new("log")));
    }
}
