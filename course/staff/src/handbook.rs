//! `handbook` runs the commands in the handbook and in the README, and compares what they print
//! with the text. It checks all chapters by default; `--write` stores the real output in them.
//!
//! ```console
//! $ scripts/handbook
//! $ scripts/handbook raft-2a --write
//! ```
//!
//! A command is a line with `$ ` in a code block of the kind `console`. The lines after
//! it are its output. The next word of the fence says where the command runs:
//!
//! | fence | workspace |
//! |---|---|
//! | `console` | this repository, with the reference solutions |
//! | `console raft/fixed-timeout` | the same, with this bug from `course/bugs/` |
//! | `console skeleton` | a student's workspace with the skeletons of all labs |
//!
//! Commands of a chapter may make folders next to the workspace, such as `../labs`, and use
//! them later in the chapter.
//!
//! `output` says which differences between the text and the real output are allowed. The
//! commands use the seed 1, unless they set `LAB_SEED`.
//!
//! | file | contents |
//! |---|---|
//! | `chapter` | finds the commands in a chapter, and replaces their output |
//! | `code_blocks` | finds the fenced code blocks of a page |
//! | `elision` | shortens a new output in the same places as the old one |
//! | `links` | checks the links between Markdown files |
//! | `output` | compares the output with the text |
//! | `quotes` | checks the code that `ARCHITECTURE.md` quotes |
//! | `recordings` | checks and renews the recordings of `lab play` |
//! | `shell_comments` | finds commands that cannot be pasted into zsh |
//! | `workspace` | the workspaces in which the commands run |

mod chapter;
mod code_blocks;
mod elision;
mod links;
mod output;
mod quotes;
mod recordings;
mod shell_comments;
mod workspace;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Error, Result, bail};
use clap::Parser;

use chapter::{Chapter, Example, WorkspaceKind};
use workspace::Workspaces;

const CHAPTERS_DIR: &str = "book/src";

/// The page outside of the book that counts as a chapter.
const README: &str = "README.md";

/// Runs the commands in the handbook and the README, and compares their output with the text.
/// Also checks the links in all Markdown files of this repository.
#[derive(Debug, Parser)]
#[command(name = "handbook", version, after_help = AFTER_HELP)]
struct Options {
    /// Chapters to check, such as raft-2a or README, or `recordings` [default: all].
    #[arg(value_name = "CHAPTER")]
    chapters: Vec<String>,

    /// If a command prints something else than the text says, write the real output into
    /// the chapter. Its lines `...` stay. Also renew stale recordings.
    #[arg(long)]
    write: bool,
}

const AFTER_HELP: &str = "\
The commands run in copies of this repository, in target/book. The first run builds these copies, \
which takes some minutes.

To build the pages: mdbook build book (cargo install --locked mdbook).

Exit status: 0 if the text is right; 1 if an output or a link is wrong; 2 if handbook could not \
run the commands.";

const EXIT_ERROR: u8 = 2;

/// Runs the program.
pub fn main() -> ExitCode {
    let options: Options = cli::parse(std::env::args_os(), EXIT_ERROR.into());
    match run(&options) {
        Ok(0) => ExitCode::SUCCESS,
        Ok(wrong) => {
            printing::error_line!("error: {wrong} places in the text are wrong");
            ExitCode::from(1)
        }
        Err(error) => {
            printing::error_line!("error: {error:#}");
            ExitCode::from(EXIT_ERROR)
        }
    }
}

/// Checks the chapters, and returns the number of errors.
fn run(options: &Options) -> Result<usize> {
    toolbox::platform::require_unix("handbook")?;
    let root = toolbox::root::find()?.folder;
    if !toolbox::root::is_repo_root(&root) {
        let root = printing::escaped_name(&root);
        bail!("{root} has no handbook with solutions: run this in the repository");
    }
    let mut chapters = read_chapters(&root, &options.chapters)?;
    let mut wrong = links::check(&root)?;
    wrong.extend(quotes::check(&root)?);
    wrong.extend(shell_comments::check(&root)?);
    wrong.iter().for_each(|error| printing::error_line!("{error}"));

    let mut examples: Vec<Example> = chapters.iter().flat_map(Chapter::examples).collect();
    // Examples with the same bug follow each other, so that each bug is built only once.
    examples.sort_by(|a, b| a.workspace.cmp(&b.workspace));
    let mut workspaces = Workspaces::new(&root)?;
    let mut chapter = PathBuf::new();
    for example in examples {
        if chapter != example.chapter {
            workspaces.remove_extra_folders()?;
            chapter.clone_from(&example.chapter);
        }
        let printed = workspaces.run(&example.workspace, &example.command)?;
        let printed = output::strip_noise(&printed);
        let location = format!("{}:{}", example.chapter.display(), example.line);
        let report = |problem: &str| {
            let command = &example.command;
            printing::to_stderr(format!("{location}: $ {command}\n{problem}:\n{printed}\n\n"));
        };
        let is_reference = example.workspace == WorkspaceKind::Reference;
        if output::build_failed(&printed) || is_reference && output::has_failed_test(&printed) {
            report("this must not fail");
            wrong.push(location);
            continue;
        }
        let Err(difference) = output::compare(&example.output, &printed) else { continue };
        if options.write {
            let renewed = elision::renew(&example.output, &printed);
            if output::compare(&renewed, &printed).is_err() {
                report("cannot keep the lines `...`, so edit the text yourself\nit printed");
                wrong.push(location);
                continue;
            }
            printing::error_line!("{location}: new output");
            let chapter = chapters.iter_mut().find(|chapter| chapter.path == example.chapter);
            let chapter = chapter.expect("the example is from a chapter");
            chapter.replace_output(&example, renewed);
            // Write now, so that an interruption does not lose the output.
            chapter.write(&root)?;
        } else {
            report(&format!("{difference}\nit printed"));
            wrong.push(location);
        }
    }
    if options.chapters.is_empty() || options.chapters.iter().any(|name| name == recordings::NAME) {
        return Ok(wrong.len() + recordings::check(&root, workspaces, options.write)?);
    }
    Ok(wrong.len())
}

/// Reads the chapters with these names, or all chapters if there are no names.
fn read_chapters(root: &Path, names: &[String]) -> Result<Vec<Chapter>> {
    let is_chapter = |path: &PathBuf| {
        let is_page = path.extension().is_some_and(|extension| extension == "md");
        path == Path::new(README) || path.starts_with(CHAPTERS_DIR) && is_page
    };
    let mut paths: Vec<PathBuf> = handout::git::files(root).map_err(Error::msg)?;
    paths.retain(is_chapter);
    paths.sort();
    paths.dedup();
    let is_named =
        |path: &Path, name: &String| path.file_stem().is_some_and(|stem| stem == &**name);
    for name in names {
        if name != recordings::NAME && !paths.iter().any(|path| is_named(path, name)) {
            let unknown = printing::escaped(name);
            bail!("there is no chapter `{unknown}`: book/src/SUMMARY.md lists them");
        }
    }
    paths.retain(|path| names.is_empty() || names.iter().any(|name| is_named(path, name)));
    paths.into_iter().map(|path| Chapter::read(root, path)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_commands_of_the_readme_are_checked() {
        let chapters = read_chapters(&handout::kit().unwrap(), &[]).unwrap();
        let mut examples = chapters.iter().flat_map(Chapter::examples);
        assert!(examples.any(|example| example.chapter == Path::new("README.md")));
    }
}
