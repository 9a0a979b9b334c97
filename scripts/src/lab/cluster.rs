//! `lab cluster` builds a lab's server binary from the package `stores`, and runs it.

use std::ffi::OsString;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};
use toolbox::{cargo, root};

/// Which store to run.
#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct Options {
    /// The package of a key/value service on Raft.
    lab: String,

    /// Use the optimised build, which takes minutes to compile.
    #[arg(long)]
    release: bool,

    /// Options and a command [default: read commands at a prompt, or from the standard input].
    #[arg(value_name = "COMMAND", trailing_var_arg = true, allow_hyphen_values = true)]
    rest: Vec<OsString>,
}

const AFTER_HELP: &str = "\
Examples:
  Start three servers, and show a prompt:
    scripts/lab cluster LAB
  List the commands and their options:
    scripts/lab cluster LAB help
  Check the store while its servers crash:
    scripts/lab cluster LAB bench --kills 20";

/// Runs the binary. Returns only after an error.
pub(super) fn run(Options { lab, mut release, mut rest }: Options) -> Result<()> {
    let root = root::find()?.folder;
    let labs = cluster_labs(&root);
    if !labs.contains(&lab) {
        let known = if labs.is_empty() { "none".to_owned() } else { labs.join(", ") };
        bail!("{lab} is not a lab that runs as a cluster; this workspace has {known}");
    }
    let mut options = rest.iter().take_while(|word| *word != "--");
    if let Some(at) = options.position(|word| word == "--release") {
        rest.remove(at);
        release = true;
    }
    let mut options = vec!["-p", "stores", "--features", &lab];
    options.extend(release.then_some("--release"));
    let mut binary = Command::new(build_binary(&root, &options)?);
    binary.arg("--data").arg(root.join("cluster-data").join(&lab));
    exec(binary.args(rest))
}

/// Replaces this process with `command`. On Ctrl-C, a parent would exit before its child.
pub(super) fn exec(command: &mut Command) -> Result<()> {
    let status: std::io::Result<std::process::ExitStatus> = cfg_select! {
        unix => Err(std::os::unix::process::CommandExt::exec(command)),
        _ => command.status(),
    };
    let binary = Path::new(command.get_program()).display();
    let status = status.with_context(|| format!("cannot start {binary}"))?;
    std::process::exit(status.code().unwrap_or(super::EXIT_ERROR.into()))
}

/// Returns the labs that have a server binary in this workspace.
fn cluster_labs(root: &Path) -> Vec<String> {
    let folder =
        root.join(if root::is_repo_root(root) { "course" } else { "kit" }).join("stores/src");
    let files = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let lab = |name: OsString| Some(name.to_str()?.strip_suffix(".rs")?.to_owned());
    let mut labs: Vec<String> = files.filter_map(|file| lab(file.file_name())).collect();
    labs.sort_unstable();
    labs
}

/// Builds the one binary that these options of Cargo select, and returns its path.
pub(super) fn build_binary(root: &Path, options: &[&str]) -> Result<PathBuf> {
    #[derive(serde::Deserialize)]
    struct CargoMessage {
        executable: Option<PathBuf>,
    }

    let mut command = cargo::command("build");
    command.arg("--manifest-path").arg(root.join("Cargo.toml"));
    command.args(options).arg("--message-format=json-render-diagnostics");
    command.args((!std::io::stderr().is_terminal()).then_some("--quiet"));
    let messages = cargo::output(&mut command, false)?;
    let binary =
        messages.lines().find_map(|line| cargo::parse::<CargoMessage>(line).ok()?.executable);
    binary.with_context(|| format!("Cargo has built no binary for {}", options.join(" ")))
}
