//! Finds the labs of a Cargo workspace, builds their test binaries and lists their tests.
//!
//! dstest calls Cargo once per batch and then runs the test binaries directly. So a run
//! does not wait for Cargo, and you can edit the sources while a batch is running. The batch runs
//! copies of the binaries, so you can also build them again.

mod binaries;
mod copies;
mod metadata;
mod test;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;

use crate::cargo::{self, output, parse};
pub use binaries::Executable;
pub(crate) use metadata::Metadata;
pub use test::{Harness, Test};

/// The prefix of the plain solutions' package names.
pub const PLAIN_SOLUTION_PREFIX: &str = "plain-";

/// A lab: a package with a test binary of the same name. The package may have more test
/// binaries, for tests that need a special process. Any other package with tests is described
/// in the same way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lab {
    pub package: String,
    /// The package that has the test binaries: the same one, except for a plain solution.
    test_package: String,
    /// The package's id in Cargo's messages.
    id: String,
    /// The package's folder, in which the tests run.
    pub folder: PathBuf,
    /// The root of its workspace.
    root: PathBuf,
    /// Its own folder and those of its path dependencies, except the framework's.
    pub code_folders: Vec<PathBuf>,
    /// The names of the package's test binaries.
    binaries: Vec<String>,
    /// Whether the unit tests of its library and binaries count too. For a lab they do not.
    has_unit_tests: bool,
    /// The targets with `harness = false`: their tables in the manifest, and their names.
    custom_harnesses: Vec<(&'static str, String)>,
    pub(crate) test_folders: Vec<PathBuf>,
}

/// A workspace, built with one profile.
#[derive(Debug)]
pub struct Workspace {
    /// The `Cargo.toml` of the workspace.
    pub manifest: PathBuf,
    /// Whether tests are built with the release profile.
    pub release: bool,
    /// Cargo's options that choose features.
    pub features: Vec<String>,
    /// Overrides Cargo's target folder. It also silences the compiler, because bughunt, which sets
    /// it, reports a seeded bug that does not compile.
    pub target: Option<PathBuf>,
}

impl Lab {
    /// Returns the names of the targets that have their own harness.
    pub(crate) fn custom_harnesses(&self) -> impl Iterator<Item = &str> {
        self.custom_harnesses.iter().map(|(_, name)| name.as_str())
    }
}

impl Workspace {
    /// Returns the workspace in a folder, as `cargo test` builds it.
    pub fn at(root: &Path) -> Self {
        Workspace {
            manifest: root.join("Cargo.toml"),
            release: false,
            features: Vec::new(),
            target: None,
        }
    }

    pub fn labs(&self) -> Result<Vec<Lab>> {
        Ok(self.metadata()?.labs())
    }

    /// Returns the target folder that Cargo chooses.
    pub fn target_folder(&self) -> Result<PathBuf> {
        Ok(self.metadata()?.target_directory)
    }

    /// Asks Cargo about the workspace.
    pub fn metadata(&self) -> Result<Metadata> {
        let mut command = self.cargo("metadata");
        command.args(["--no-deps", "--format-version", "1"]);
        parse(&self.output(&mut command)?)
    }

    /// Checks that the library and the programs of a package compile.
    pub fn check(&self, package: &str) -> Result<()> {
        let mut command = self.build_command("check");
        command.args(["--quiet", "-p", package]);
        self.output(&mut command).map(|_| ())
    }

    pub fn build_tests_command(&self, labs: &[Lab]) -> Command {
        let mut command = self.test_command(labs);
        command.arg("--no-run");
        command
    }

    pub(crate) fn test_command(&self, labs: &[Lab]) -> Command {
        let mut command = self.build_command("test");
        command.args(self.release.then_some("--release")).args(&self.features);
        command.args(labs.iter().any(|lab| lab.has_unit_tests).then_some("--tests"));
        for lab in labs {
            command.args(["-p", &lab.test_package]);
            let named = lab.binaries.iter().filter(|_| !lab.has_unit_tests);
            command.args(named.flat_map(|binary| ["--test", binary]));
        }
        command
    }

    fn build_command(&self, subcommand: &str) -> Command {
        let mut command = self.cargo(subcommand);
        if let Some(target) = &self.target {
            cargo::set_target_dir(&mut command, target);
        }
        command
    }

    fn output(&self, command: &mut Command) -> Result<String> {
        output(command, self.target.is_some())
    }

    fn cargo(&self, subcommand: &str) -> Command {
        let mut command = cargo::command(subcommand);
        command.arg("--manifest-path").arg(&self.manifest);
        command
    }
}
