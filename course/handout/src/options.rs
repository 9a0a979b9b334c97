//! Parses the command line of `handout`.

use std::path::PathBuf;

use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};

use crate::update::from_class::Request;

/// The options. [`command`] explains them.
#[derive(Debug)]
pub(crate) struct Options {
    /// There is no folder with `--list`.
    pub(crate) folder: Option<PathBuf>,
    pub(crate) year: Option<u16>,
    pub(crate) lab: Vec<String>,
    pub(crate) with_solution: Vec<String>,
    pub(crate) update: bool,
    /// With `--from`, the update comes from a class, and not from the kit.
    pub(crate) from_class: Option<Request>,
    /// Whether the handbook gets its walkthroughs, if the user has chosen.
    pub(crate) walkthroughs: Option<bool>,
}

impl Options {
    /// Parses the command line, and exits with `status` if it is invalid.
    pub(crate) fn parse(status: i32) -> Self {
        let mut found: ArgMatches = cli::matches(command(), std::env::args_os(), status);
        let has_chosen = found.get_flag("walkthroughs") || found.get_flag("no-walkthroughs");
        let mut labs = |name| found.remove_many(name).into_iter().flatten().collect();
        let take = labs("take");
        Options {
            lab: labs("lab"),
            with_solution: labs("with-solution"),
            folder: found.remove_one("DIR"),
            year: found.remove_one("year"),
            update: found.get_flag("update"),
            from_class: found.remove_one("from").map(|address| Request {
                address: Some(address),
                take,
                force: found.get_flag("force"),
            }),
            walkthroughs: has_chosen.then(|| found.get_flag("walkthroughs")),
        }
    }
}

fn command() -> Command {
    let option = |name: &'static str| Arg::new(name).long(name);
    let labs =
        |name| option(name).value_name("LABS").value_delimiter(',').action(ArgAction::Append);
    let switch = |name| option(name).action(ArgAction::SetTrue);
    let folder = Arg::new("DIR").value_parser(value_parser!(PathBuf));
    let command = Command::new("handout").version(env!("CARGO_PKG_VERSION"));
    command.about(ABOUT).after_help(AFTER_HELP).args([
        folder
            .required_unless_present("list")
            .help("The folder for the workspace. It must be empty or not exist yet"),
        option("year").value_name("YEAR").conflicts_with("update").value_parser(value_parser!(u16)).help(
            "Year of the course, from 2013 on. The labs, their parts and their tests are those of \
             this year [default: 2023]",
        ),
        labs("lab").help(
            "Only these labs (such as raft,kvraft), and the labs on which they build \
             [default: all labs of the year]",
        ),
        labs("with-solution")
            .help("Labs that come with a solution, so that students can begin with a later lab"),
        switch("no-walkthroughs").conflicts_with("list").help(
            "Leave the walkthroughs and the questions' answers out of the handbook, for a graded \
             course. Later updates keep this choice",
        ),
        switch("walkthroughs")
            .conflicts_with_all(["no-walkthroughs", "list"])
            .help("With --update, add the walkthroughs and answers that were left out"),
        switch("update").help(
            "Bring the tests and tools in DIR up to date. DIR is a workspace that this program \
             has written. Edited files stay as they are. With --lab and --with-solution, adds \
             these labs and solutions",
        ),
        option("from")
            .value_name("ADDRESS")
            .allow_hyphen_values(true)
            .requires("update")
            .conflicts_with_all(KIT_OPTIONS)
            .help(
                "With --update, take the update of the class whose repository has this address, \
                 as `scripts/lab update` does",
            ),
        labs("take")
            .requires("from")
            .conflicts_with_all(KIT_OPTIONS)
            .help("With --from, replace your code of these labs with the class's solutions"),
        switch("force").requires("from").conflicts_with_all(KIT_OPTIONS).help(
            "With --from, accept a repository that never had your version, and let --take \
             replace your code with a skeleton",
        ),
        switch("list").conflicts_with_all(["DIR", "lab", "with-solution", "update"]).help(
            "Write no workspace, but list the tests of all years, or of --year. A line has the \
             year, the package, the part, the test, its points, and its name in this repository",
        ),
    ])
}

/// The options that need the kit.
const KIT_OPTIONS: [&str; 6] =
    ["year", "lab", "with-solution", "walkthroughs", "no-walkthroughs", "list"];

const ABOUT: &str = "\
Writes a workspace in which students solve the labs. It has skeletons instead of solutions, and \
the course's tests, the simulator and the tools";

const AFTER_HELP: &str = "\
Examples:
  scripts/handout ../labs
  scripts/handout ../labs --year 2026 --lab raft
  scripts/handout ../labs --lab kvraft --with-solution raft
  scripts/handout --update ../labs
  scripts/handout --update ../labs --lab kvraft
  scripts/handout --list --year 2020

What --update does:
  a provided file   is replaced; the update stops if somebody has edited it
  an unedited lab   gets the fixes of its skeleton
  an edited lab     keeps all its sources, also for an edit in a stash, in
                    another worktree or on another branch
  README.md         gets the new text, merged with your edits
  your own file     stays; the update stops if a new file needs its path
  your own package  is listed in Cargo.toml, and is a lab for `lab update`
Each replaced file is saved in .lab-update.

Exit status: 0 if the workspace is complete, 2 after an error.";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clap_accepts_the_definition() {
        command().debug_assert();
    }
}
