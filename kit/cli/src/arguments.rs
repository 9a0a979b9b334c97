//! Reads command lines with clap, and reports an error in one line.
//!
//! An argument can contain any bytes, for example if it is a file name from an
//! archive. Therefore the error message escapes control characters. If an
//! argument is wrong because it is not UTF-8, the message names this argument.

use std::ffi::OsString;
use std::time::Duration;

use clap::error::ErrorKind;
use clap::{ArgMatches, Command, Parser};

/// Parses a command line, which begins with the name of the program.
///
/// Prints the help or the version if requested, and exits with status 0. On a usage error, prints
/// one line to the standard error and exits with `status`.
pub fn parse<T: Parser>(arguments: impl IntoIterator<Item = OsString>, status: i32) -> T {
    parse_checked(arguments, status, Ok)
}

/// Like [`parse`], but `check` can reject conflicting arguments.
pub fn parse_checked<T: Parser>(
    arguments: impl IntoIterator<Item = OsString>,
    status: i32,
    check: impl FnOnce(T) -> Result<T, clap::Error>,
) -> T {
    let arguments = Vec::from_iter(arguments);
    let parsed = T::try_parse_from(&arguments).and_then(check);
    parsed.unwrap_or_else(|error| report_and_exit(&T::command(), &error, &arguments, status))
}

/// Parses a command line as [`parse`] does, for a program that does not use clap's macros.
pub fn matches(
    mut command: Command,
    arguments: impl IntoIterator<Item = OsString>,
    status: i32,
) -> ArgMatches {
    let arguments = Vec::from_iter(arguments);
    let parsed = command.try_get_matches_from_mut(&arguments);
    parsed.unwrap_or_else(|error| report_and_exit(&command, &error, &arguments, status))
}

/// Parses a number of seconds, or a duration as Go writes it: `45s`, `1m30s`, `500ms`.
///
/// # Errors
///
/// If the text is neither. The error is a message for the user.
pub fn duration(text: &str) -> Result<Duration, String> {
    let duration = match text.parse() {
        Ok(seconds) => Duration::try_from_secs_f64(seconds).ok(),
        // For humantime, `1M` is a month. The user probably means a minute.
        Err(_) if text.contains('M') => None,
        Err(_) if text.starts_with('.') => humantime::parse_duration(&format!("0{text}")).ok(),
        Err(_) => humantime::parse_duration(text).ok(),
    };
    duration
        .ok_or_else(|| "expected seconds or a time with units, such as 1.5, 45s or 1m30s".into())
}

fn report_and_exit(
    command: &Command,
    error: &clap::Error,
    arguments: &[OsString],
    status: i32,
) -> ! {
    if error.use_stderr() {
        printing::error_line!("{}: {}", command.get_name(), error_text(error, arguments));
        std::process::exit(status);
    }
    // Help or the version.
    error.exit()
}

fn error_text(error: &clap::Error, arguments: &[OsString]) -> String {
    if error.kind() != ErrorKind::InvalidUtf8 {
        return without_credentials(&one_line(error));
    }
    // Some arguments that are not UTF-8 may be valid paths. clap does not say
    // which argument it rejects, so list all arguments that are not UTF-8.
    let suspects = arguments.iter().skip(1).filter(|argument| argument.to_str().is_none());
    let suspects = suspects.map(|argument| printing::escaped_name(argument));
    let suspects = suspects.collect::<Vec<_>>().join(" or ");
    format!("the argument {suspects} is not UTF-8: names and numbers must be UTF-8")
}

/// Hides the parts of each URL in a message that may hold a token. For example,
/// `https://me:token@host/labs?key=token` becomes `https://***@host/labs?***`.
pub fn without_credentials(message: &str) -> String {
    let mut words = Vec::new();
    for word in message.split(' ') {
        let Some((scheme, rest)) = word.split_once("://") else {
            words.push(word.to_owned());
            continue;
        };
        let (login, rest) = rest.rsplit_once('@').map_or(("", rest), |(_, rest)| ("***@", rest));
        let (path, query) = rest.split_once('?').map_or((rest, ""), |(path, _)| (path, "?***"));
        words.push(format!("{scheme}://{login}{path}{query}"));
    }
    words.join(" ")
}

/// Shortens clap's error message to one line. The line also contains clap's tip
/// if there is a tip, or the usage if an argument is missing.
pub fn one_line(error: &clap::Error) -> String {
    let text = error.render().to_string();
    let paragraphs = text.split("\n\n").map(|paragraph| {
        let words = paragraph.split([' ', '\n']).filter(|word| !word.is_empty());
        words.collect::<Vec<_>>().join(" ")
    });
    let paragraphs = paragraphs.collect::<Vec<_>>();
    let (first, is_missing) = match error.kind() {
        // If a subcommand is missing, clap's text contains only the help.
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => ("a subcommand is missing", true),
        kind => (paragraphs[0].as_str(), kind == ErrorKind::MissingRequiredArgument),
    };
    let first = first.trim_prefix("error: ");
    let is_help =
        |text: &&String| text.starts_with("tip: ") || (is_missing && text.starts_with("Usage: "));
    match paragraphs.iter().find(is_help) {
        Some(help) => format!("{first}; {help}"),
        None => first.to_owned(),
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::ffi::OsStringExt;

    use super::*;

    #[derive(Debug, Parser)]
    #[command(name = "program")]
    struct TestArgs {
        #[arg(long)]
        count: u32,
        file: Option<std::path::PathBuf>,
    }

    fn message_for(argument: &[u8]) -> String {
        let arguments = ["program".into(), OsString::from_vec(argument.to_vec())];
        let error = TestArgs::try_parse_from(&arguments).expect_err("the argument is wrong");
        error_text(&error, &arguments)
    }

    #[test]
    fn durations_have_seconds_or_units() {
        for (text, millis) in
            [("1.5", 1500), ("45s", 45_000), ("500ms", 500), ("1m30s", 90_000), ("0.5h", 1_800_000)]
        {
            assert_eq!(duration(text), Ok(Duration::from_millis(millis)), "{text}");
        }
        assert_eq!(duration(".5s"), Ok(Duration::from_millis(500)));
        for text in ["", "s", ".s", "1M", "-1", "-1s", "1m-5s", "1m30", "5 miles", "inf", "1e30"] {
            duration(text).expect_err(text);
        }
    }

    #[test]
    fn message_is_one_line_without_the_usage() {
        let invalid = "invalid value 'many' for '--count <COUNT>': invalid digit found in string";
        assert_eq!(message_for(b"--count=many"), invalid);
        let tip = "; tip: a similar argument exists: '--count'";
        assert_eq!(message_for(b"--coun"), format!("unexpected argument '--coun' found{tip}"));
    }

    #[test]
    fn message_about_a_missing_argument_shows_the_usage() {
        let missing = "the following required arguments were not provided: --count <COUNT>";
        let error = TestArgs::try_parse_from(["program"]).expect_err("an argument is missing");
        let usage = "Usage: program --count <COUNT> [FILE]";
        assert_eq!(error_text(&error, &[]), format!("{missing}; {usage}"));
    }

    #[derive(Debug, Parser)]
    #[command(name = "program", subcommand_required = true, arg_required_else_help = true)]
    enum Commands {
        Merge,
    }

    #[test]
    fn message_about_a_missing_subcommand_is_not_the_help() {
        let error = Commands::try_parse_from(["program"]).expect_err("a subcommand is missing");
        let expected = "a subcommand is missing; Usage: program <COMMAND>";
        assert_eq!(error_text(&error, &[]), expected);
    }

    #[test]
    fn arguments_that_are_not_utf8_are_named() {
        let rule = "is not UTF-8: names and numbers must be UTF-8";
        assert_eq!(message_for(b"--count=\xff"), format!(r"the argument --count=\xff {rule}"));
        let arguments = [b"p\xfe".as_slice(), b"\xff", b"--count=\xfd"];
        let arguments = arguments.map(|argument| OsString::from_vec(argument.to_vec()));
        let error = TestArgs::try_parse_from(&arguments).expect_err("the arguments are wrong");
        let shown = r"the argument \xff or --count=\xfd";
        assert_eq!(error_text(&error, &arguments), format!("{shown} {rule}"));
    }
}
