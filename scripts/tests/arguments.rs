//! Checks that the tools report a bad argument in one line with exit status 2, and that they accept
//! the command lines in the documentation.

#![cfg(unix)]

mod common;

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::process::Command;

use common::{CommandExt, Folder, assert_snapshot, repo_root, str};
use pulldown_cmark::{Event, Parser};

#[test]
fn wrong_argument_is_one_line_that_names_it() {
    let [dstest, dslogs] = [env!("CARGO_BIN_EXE_dstest"), env!("CARGO_BIN_EXE_dslogs")];
    let mut errors = Vec::new();
    for (program, arguments, name) in [
        (dstest, [b"2A".as_slice(), b"raft\xff"], r" raft\xff "),
        (dslogs, [b"--from", b"\xff"], r" \xff "),
        (dstest, [b"2A", "--no\u{202e}".as_bytes()], r"'--no\u{202e}'"),
        (dstest, [b"raft", b"--verbos"], "'--verbose'"),
        (dslogs, [b"x", b"--no\x1b[2J"], "'--no'"),
    ] {
        errors.push(Command::new(program).args(arguments.map(OsStr::from_bytes)).run().error());
        assert!(errors.last().unwrap().contains(name), "{errors:?}");
    }
    let snapshot = str![[r#"
dstest: the argument raft\xff is not UTF-8: names and numbers must be UTF-8
dslogs: the argument \xff is not UTF-8: names and numbers must be UTF-8
dstest: unexpected argument '--no\u{202e}' found; tip: to pass '--no\u{202e}' as a value, use '-- --no\u{202e}'
dstest: unexpected argument '--verbos' found; tip: a similar argument exists: '--verbose'
dslogs: unexpected argument '--no' found; tip: to pass '--no' as a value, use '-- --no'
"#]];
    assert_snapshot(&errors.join("\n"), snapshot);
}

/// Each year has its own labs and parts, but all workspaces get the same help texts. Only dstest's
/// example names a part, which it takes from the workspace.
#[test]
fn help_names_no_lab_or_part_of_one_year() {
    let lab = env!("CARGO_BIN_EXE_lab");
    let subcommands = "status next cluster grep explain play search points submit update";
    let mut commands = Vec::from_iter(subcommands.split(' ').map(|name| (lab, vec!["help", name])));
    commands.push((lab, vec!["--help"]));
    commands.push((env!("CARGO_BIN_EXE_dstest"), vec!["--help"]));
    commands.push((env!("CARGO_BIN_EXE_dslogs"), vec!["--help"]));
    let mut mentions = Vec::new();
    for (program, arguments) in commands {
        let help = Command::new(program).args(&arguments).exits(0).stdout;
        for line in help.lines().filter(|line| !line.starts_with("Example: scripts/dstest ")) {
            let is_name = |word: &str| {
                matches!(word.as_bytes(), [.., b'1'..=b'5', b'A'..=b'E'])
                    || catalog::course::Lab::of(word).is_some()
            };
            if line.split(|c: char| !c.is_alphanumeric()).any(is_name) {
                mentions.push(line.to_owned());
            }
        }
    }
    assert!(mentions.is_empty(), "{}", mentions.join("\n"));
}

/// The program `handbook` runs the commands of many examples. The others would change files
/// outside of the repository, or take too long. This test checks at least their options.
#[test]
fn commands_in_the_pages_have_valid_options() {
    let mut errors = Vec::new();
    let mut checked = 0;
    let kit = Folder::at(repo_root());
    // The changelog also has the commands of former versions.
    for page in kit.git("ls-files *.md :!CHANGELOG.md").lines() {
        for event in Parser::new(&kit.read(page)) {
            let (Event::Code(code) | Event::Text(code)) = event else { continue };
            for line in code.lines() {
                let Some(command) = line.trim_prefix("$ ").strip_prefix("scripts/") else {
                    continue;
                };
                let Some(error) = option_errors(command) else { continue };
                checked += 1;
                errors.extend((!error.is_empty()).then(|| format!("{page}: {line}: {error}")));
            }
        }
    }
    assert!(errors.is_empty(), "{}", errors.join("\n"));
    assert!(checked > 50, "the pages have more than {checked} commands");
}

/// Returns a tool's error output for these options, without doing its work. Returns `None` if the
/// text is not a command with options, or has a placeholder such as `BUNDLE`.
fn option_errors(command: &str) -> Option<String> {
    let words = command.split_whitespace();
    let words: Vec<&str> =
        words.take_while(|word| !["#", "|", "<", ">", "&&"].contains(word)).collect();
    // `lab cluster` would build the program that reads the options. Its `help` takes none.
    if let ["lab", "cluster", lab, rest @ ..] = &words[..]
        && !lab.contains(char::is_uppercase)
    {
        let rest = Vec::from_iter(
            rest.iter().copied().filter(|word| !["--release", "help"].contains(word)),
        );
        return option_errors(&format!("{lab}-cluster {}", rest.join(" ")));
    }
    let (&name, arguments) = words.split_first()?;
    let is_for_grader =
        ["grade", "check", "merge", "gradescope"].iter().any(|it| arguments.first() == Some(it));
    let name = if name == "lab" && is_for_grader { "grader" } else { name };
    let programs = ["bughunt", "dslogs", "dstest", "grader", "handbook", "handout", "lab"];
    if !programs.contains(&name) && !name.ends_with("-cluster") {
        return None;
    }
    // Some programs are from other packages. `cargo test --workspace` builds them.
    let program = Path::new(env!("CARGO_BIN_EXE_lab")).with_file_name(name);
    let is_placeholder =
        |word: &&str| word.len() > 3 && word.chars().all(|letter| letter.is_ascii_uppercase());
    if arguments.is_empty() || arguments.iter().any(is_placeholder) {
        return None;
    }
    if !program.exists() {
        let problem = format!("scripts/{command} needs: cargo build --workspace --all-features");
        assert!(std::env::var_os("DENY_SKIPS").is_none(), "{problem}");
        printing::to_stderr(format!("warning: not tested: {problem}\n"));
        return None;
    }
    // With `--help` at the end, a program reads the options before it, and does nothing else.
    Some(Command::new(program).args(arguments).arg("--help").run().stderr)
}
