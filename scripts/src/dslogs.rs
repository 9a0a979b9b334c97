//! `dslogs` shows the debug lines of a test. It gives each topic a colour and each
//! server a column, and it can hide lines by topic and by time.
//!
//! dslogs has the options and colours of the course's script of the same name. With
//! `VERBOSE=1` a test prints debug lines. Each line has the time in tenths of
//! milliseconds since the start, a topic, a server and a message.
//!
//! ```text
//! 012345 VOTE S1 gives S2 its vote in T3
//! ```
//!
//! Without options dslogs prints the time in seconds and the message. Without colours it
//! also prints the topic. With `--columns 3` it prints only the message, in the column of
//! the server:
//!
//! ```text
//! S0 stands for
//! election in T3
//!                 S1 gives S0 its
//!                 vote in T3
//! ```
//!
//! The log may be a stream, a file, or the bundle of a failed run (a folder). For a
//! bundle, dslogs prints the failure above and below the log. With `--command 7` dslogs follows
//! one log entry instead. It shows when each server started, sent, saved, committed
//! and applied entry #7, and which servers never saved or applied the entry
//! (`chart.rs` has an example).
//!
//! # Guarantees
//!
//! * No filter hides a line that is not a debug line, such as a panic, `--- FAIL` or
//!   a line from Cargo. dslogs prints these lines unchanged, below a separator: a
//!   line of `#` characters. Consecutive lines share one separator. After a line that
//!   begins with `panic` dslogs prints no more separators, so that no separator
//!   interrupts a backtrace.
//! * The line with the seed has no separator above it and stays on top of its log.
//! * Text from a log cannot control the terminal, because dslogs removes colours and
//!   prints other control characters as escapes such as `\x1b`. There is one exception: if the output is
//!   not a terminal, lines that are not debug lines keep their control characters. So
//!   the output of other programs reaches a file unchanged.
//! * Any number of servers works. If a server has no column, dslogs adds one by the
//!   rules in `layout.rs`.
//! * A file or a pipe gets all debug lines. A terminal does not get the lines of timers,
//!   heartbeats and details; the last lines say how many these are, and how to see them.
//! * Lines appear as soon as they are in the input. Memory does not grow with the
//!   length of the log, only with the length of its longest line.
//!
//! # Source files
//!
//! A line passes through these modules: `input` reads it, `line` parses it with `topic` and
//! `timestamp`, `filter` decides whether to show it, `layout` chooses its column, and `printer`
//! wraps and prints it. `args` is the command line, and `bundle` reads the folder of a failed run.
//!
//! For `--command`, `step` parses the steps of entries from debug lines, `trace` reads them from a
//! bundle's trace, and `collector` merges both into a list of events (`event`). `groups` separates
//! them by replica group, `timeline` keeps those of one entry, `findings` draws conclusions, and
//! `chart` prints the result.
//!
//! For `--export`, `export` writes the trace in the formats of other viewers.

mod args;
mod bundle;
mod chart;
mod collector;
mod error;
mod event;
mod export;
mod filter;
mod findings;
mod groups;
mod input;
mod layout;
mod line;
mod printer;
mod step;
mod timeline;
mod timestamp;
mod topic;
mod trace;

use std::io::{self, BufWriter, ErrorKind, IsTerminal, Write};
use std::process::ExitCode;

use args::Args;
use bundle::{Bundle, LogSource};
use chart::Resolution;
use collector::EventCollector;
use error::Error;
use filter::FilterMonitor;
use groups::Groups;
use indicatif::HumanCount;
use input::Input;
use layout::Columns;
use line::{DebugLine, Line};
use printer::{Printer, Style};
use timestamp::Timestamp;

/// Runs the program with the arguments of the process. The exit status is 0. If the
/// command line is wrong, or the log cannot be read or shown, the exit status is 2.
pub fn main() -> ExitCode {
    let args = Args::from_process();
    let message = match run(&args) {
        Ok(()) => return ExitCode::SUCCESS,
        // The reader has closed the pipe: `dslogs log | head`.
        Err(Error::Output(error)) if error.kind() == ErrorKind::BrokenPipe => {
            return ExitCode::SUCCESS;
        }
        Err(Error::Output(error)) => format!("the output cannot be written: {error}"),
        Err(Error::Input(error)) => error.to_string(),
        Err(Error::NotFound(what)) => format!("{}: {what}", args.source_name()),
    };
    printing::error_line!("dslogs: {message}");
    ExitCode::from(2)
}

/// Shows the log that the arguments name.
fn run(args: &Args) -> Result<(), Error> {
    let find =
        |path| bundle::find(path).map_err(|error| Error::Input(input::read_error(path, &error)));
    let found = args.file().map(find).transpose()?;
    let (log, bundle) = match found {
        None => (None, None),
        Some(LogSource::Log(path)) => (Some(path), None),
        Some(LogSource::Bundle(bundle)) => (Some(bundle.log_path()), Some(bundle)),
    };
    if let Some(format) = args.export {
        return export(args, format, bundle.as_deref());
    }
    let input = Input::open(log.as_deref(), args.follow).map_err(Error::Input)?;
    match args.command {
        Some(index) => print_entry_history(args, index, input, bundle.as_deref()),
        None => print_log(args, input, bundle.as_deref()),
    }
}

fn stdout_style(args: &Args) -> Style {
    let is_terminal = io::stdout().is_terminal();
    Style {
        colour: args.uses_colour(is_terminal),
        shows_time: args.time,
        escape_all: is_terminal,
        width: args::page_width(),
    }
}

/// Writes the trace of a bundle in the format of another viewer: `--export`.
fn export(args: &Args, format: export::Format, bundle: Option<&Bundle>) -> Result<(), Error> {
    let bundle = bundle.ok_or_else(|| Error::NotFound("--export needs a bundle".to_owned()))?;
    let filter = args.filter();
    let wanted = |nanos| filter.in_time_range(Timestamp::from_micros(nanos / 1000));
    let mut out = BufWriter::new(io::stdout().lock());
    export::export(format, bundle, wanted, &mut out)?;
    out.flush().map_err(Error::Output)
}

fn stdout_printer(columns: Option<Columns>, style: Style) -> Printer<impl Write> {
    Printer::new(BufWriter::with_capacity(1 << 16, io::stdout().lock()), columns, style)
}

/// Prints which bundle is shown, and the failure of the run that left the bundle.
fn print_header<W: Write>(bundle: Option<&Bundle>, printer: &mut Printer<W>) -> io::Result<()> {
    let Some(bundle) = bundle else { return Ok(()) };
    for lines in [bundle.folder_listing(), bundle.header()] {
        lines.iter().try_for_each(|line| printer.print_note(line))?;
        printer.print_note("")?;
    }
    Ok(())
}

/// Follows one entry: `--command`.
fn print_entry_history(
    args: &Args,
    index: u64,
    input: Input,
    bundle: Option<&Bundle>,
) -> Result<(), Error> {
    let trace = bundle.map(Bundle::open_trace).transpose().map_err(Error::Input)?.flatten();
    let resolution = if trace.is_some() { Resolution::Micros } else { Resolution::TenthMillis };
    let mut groups = Groups::new(index, args.group.as_deref());
    let names =
        bundle.map(Bundle::server_names).transpose().map_err(Error::Input)?.unwrap_or_default();
    names.iter().for_each(|(server, name)| groups.set_name(*server, name));
    (0..bundle.map_or(0, Bundle::server_count)).for_each(|server| groups.add_server(server));
    let mut events = EventCollector::default();
    trace.map_or(Ok(()), |trace| events.read_trace(trace)).map_err(Error::Input)?;
    let seeds = events.read_log(input, &mut groups).map_err(Error::Input)?;
    events.add_to(&mut groups);
    let (group, timeline) = groups.select_group().map_err(Error::NotFound)?;
    let columns = Columns {
        count: timeline.servers.len().max(args.min_columns()),
        first_server: timeline.servers.start,
        margin: resolution.margin_width(),
    };
    let mut printer = stdout_printer(Some(columns), stdout_style(args));
    let mut print = || {
        print_header(bundle, &mut printer)?;
        seeds
            .split_inclusive(|&byte| byte == b'\n')
            .try_for_each(|line| printer.print_unchanged(line))?;
        chart::print(&group, &timeline, resolution, &args.filter(), &mut printer)?;
        printer.flush()
    };
    print().map_err(Error::Output)
}

/// Prints all lines that the filter shows, until the input ends.
fn print_log(args: &Args, mut input: Input, bundle: Option<&Bundle>) -> Result<(), Error> {
    let (style, filter) = (stdout_style(args), args.filter());
    let columns =
        args.columns.map(|count| Columns { count, first_server: 0, margin: style.margin_width() });
    let mut printer = stdout_printer(columns, style);
    print_header(bundle, &mut printer).map_err(Error::Output)?;
    let hides_details = args.hides_details(io::stdout().is_terminal());
    let (mut text, mut hidden) = (Vec::new(), 0);
    let mut monitor = FilterMonitor::new(&filter, args.columns.is_some());
    loop {
        // Before waiting for more lines, show the lines that were read.
        if input.may_block() {
            printer.flush().map_err(Error::Output)?;
        }
        if !input.read_line(&mut text).map_err(Error::Input)? {
            print_footer(hidden, bundle, &mut printer).map_err(Error::Output)?;
            for warning in monitor.warnings(bundle.is_some()) {
                printing::error_line!("dslogs: warning: {warning}");
            }
            return Ok(());
        }
        let plain = cli::undecorated(&text);
        let line = match Line::parse(&plain) {
            Line::Other(_) => Line::Other(&text),
            line => line,
        };
        monitor.observe(&line);
        match line {
            _ if !filter.shows(&line) => {}
            Line::Debug(DebugLine { topic, .. }) if hides_details && topic.is_detail() => {
                hidden += 1;
            }
            _ => printer.print(&line).map_err(Error::Output)?,
        }
    }
}

/// Prints the last lines: how many lines were not shown, and why the test failed.
fn print_footer<W: Write>(
    hidden: u64,
    bundle: Option<&Bundle>,
    printer: &mut Printer<W>,
) -> io::Result<()> {
    if hidden > 0 {
        printer.print_note(&format!(
            "{} lines of timers, heartbeats and details are hidden; --all shows them",
            HumanCount(hidden)
        ))?;
    }
    if let Some(failure) = bundle.and_then(Bundle::failure_line) {
        printer.print_failure(failure)?;
    }
    printer.flush()
}
