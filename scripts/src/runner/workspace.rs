//! The labs of the workspace: their packages, their test binaries and their tests.
//!
//! dstest calls Cargo once per batch and then runs the test binaries directly. So a run
//! does not wait for Cargo, and you can edit the sources while a batch is running.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use anyhow::Result;
use serde::Deserialize;

use crate::cargo::{self, output, parse};

/// How the packages of the plain solutions begin.
pub(crate) const PLAIN: &str = "plain-";

/// A lab: a package with a test binary of the same name. The package may have more test
/// binaries, for tests that need a special process. Any other package with tests is described
/// in the same way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Lab {
    /// The package.
    pub(crate) package: String,
    /// The package that has the test binaries: the same one, except for a plain solution.
    owner: String,
    /// The package's id in Cargo's messages.
    id: String,
    /// The package's folder, in which the tests run.
    pub(crate) folder: PathBuf,
    /// The names of the package's test binaries.
    binaries: Vec<String>,
    /// Whether the tests in its library count too. Those of a lab do not.
    has_unit_tests: bool,
    /// The folders with the sources of these tests.
    pub(crate) sources: Vec<PathBuf>,
}

/// A test in a binary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Test {
    /// The package.
    pub(crate) package: String,
    /// The full name of the test, as libtest prints it: `election::initial_election_2A`.
    pub(crate) path: String,
    /// The binary that contains the test.
    pub(crate) binary: Arc<Path>,
    /// The folder in which the test runs.
    pub(crate) folder: Arc<Path>,
}

impl Test {
    /// Creates a test without a binary, for code that uses only names.
    pub(crate) fn new(package: &str, path: &str) -> Self {
        let nowhere: Arc<Path> = Path::new("").into();
        let [package, path] = [package, path].map(str::to_owned);
        Test { package, path, binary: Arc::clone(&nowhere), folder: nowhere }
    }

    /// Returns the name of the function: `figure_8_2C`.
    pub(crate) fn name(&self) -> &str {
        record::name::leaf(&self.path)
    }

    /// Returns the last word of the name: the tag of a course test.
    pub(crate) fn last_word(&self) -> &str {
        record::name::last_word(&self.path)
    }
}

/// A workspace, built with one profile.
#[derive(Debug)]
pub(crate) struct Workspace {
    /// The `Cargo.toml` of the workspace.
    pub(crate) manifest: PathBuf,
    /// Whether tests are built with the release profile.
    pub(crate) release: bool,
    /// The target folder, if it is not the one that Cargo chooses. bughunt sets this
    /// folder. If it is set, the compiler's messages do not go to the standard error,
    /// because bughunt itself reports a planted bug that does not compile.
    pub(crate) target: Option<PathBuf>,
}

/// The fields that dstest uses from the output of `cargo metadata`.
#[derive(Deserialize)]
pub(crate) struct Metadata {
    packages: Vec<Package>,
    /// The target folder that Cargo chooses.
    pub(crate) target_directory: PathBuf,
    /// The top folder.
    pub(crate) workspace_root: PathBuf,
    /// The table `workspace.metadata`.
    metadata: Option<Settings>,
}

/// The settings for dstest in a workspace's `Cargo.toml`.
#[derive(Deserialize)]
struct Settings {
    /// The year of the course, in a workspace from `scripts/handout`.
    labs_of: Option<u16>,
}

#[derive(Deserialize)]
struct Package {
    name: String,
    id: String,
    manifest_path: PathBuf,
    targets: Vec<Target>,
}

#[derive(Deserialize)]
struct Target {
    name: String,
    kind: Vec<String>,
    #[serde(default, rename = "required-features")]
    required_features: Vec<String>,
    /// Whether `cargo test` runs its tests.
    #[serde(default)]
    test: bool,
}

impl Target {
    fn is_test(&self) -> bool {
        self.kind.iter().any(|kind| kind == "test")
    }

    fn is_library(&self) -> bool {
        self.kind.iter().any(|kind| kind.ends_with("lib"))
    }
}

/// The fields that dstest uses from a line of `cargo build --message-format=json`.
#[derive(Deserialize)]
struct Artifact {
    package_id: Option<String>,
    target: Option<Target>,
    executable: Option<PathBuf>,
}

impl Metadata {
    /// Returns the labs.
    pub(crate) fn labs(&self) -> Vec<Lab> {
        self.packages
            .iter()
            .map(Lab::of)
            .filter(|lab| lab.binaries.contains(&lab.package))
            .collect()
    }

    /// Returns all packages that have tests, with their unit tests.
    pub(crate) fn with_tests(&self) -> Vec<Lab> {
        let whole = |package: &Package| {
            let mut lab = Lab::of(package);
            if package.targets.iter().any(|target| target.is_library() && target.test) {
                lab.has_unit_tests = true;
                lab.sources.push(lab.folder.join("src"));
            }
            (lab.has_unit_tests || !lab.binaries.is_empty()).then_some(lab)
        };
        self.packages.iter().filter_map(whole).collect()
    }

    /// Returns a lab, or a plain solution such as `plain-raft`. The tests of a plain solution
    /// are a test binary of the package `plain-tests`.
    pub(crate) fn tested(&self, package: &str) -> Option<Lab> {
        let Some(name) = package.strip_prefix(PLAIN) else {
            return self.labs().into_iter().find(|lab| lab.package == package);
        };
        let mut lab = self.packages.iter().map(Lab::of).find(|lab| lab.package == "plain-tests")?;
        lab.binaries.retain(|binary| binary == name);
        (!lab.binaries.is_empty()).then(|| Lab { package: name.to_owned(), ..lab })
    }

    /// Returns the year of the course, if the workspace comes from `scripts/handout`.
    pub(crate) fn year(&self) -> Option<u16> {
        self.metadata.as_ref()?.labs_of
    }
}

impl Lab {
    fn of(package: &Package) -> Self {
        // Leave out test binaries that need special features. dstest builds with the
        // default features, so Cargo would refuse to build these binaries.
        let builds = |target: &&Target| target.is_test() && target.required_features.is_empty();
        let tests = package.targets.iter().filter(builds);
        let folder = package.manifest_path.parent().unwrap_or(Path::new("/"));
        Lab {
            folder: folder.to_owned(),
            has_unit_tests: false,
            sources: vec![folder.join("tests")],
            package: package.name.clone(),
            owner: package.name.clone(),
            id: package.id.clone(),
            binaries: tests.map(|target| target.name.clone()).collect(),
        }
    }
}

impl Workspace {
    /// Returns the workspace in a folder, as `cargo test` builds it.
    pub(crate) fn at(root: &Path) -> Self {
        Workspace { manifest: root.join("Cargo.toml"), release: false, target: None }
    }

    /// Returns the labs.
    pub(crate) fn labs(&self) -> Result<Vec<Lab>> {
        Ok(self.metadata()?.labs())
    }

    /// Returns the target folder that Cargo chooses.
    pub(crate) fn target_folder(&self) -> Result<PathBuf> {
        Ok(self.metadata()?.target_directory)
    }

    /// Asks Cargo about the workspace.
    pub(crate) fn metadata(&self) -> Result<Metadata> {
        let mut command = self.cargo("metadata");
        command.args(["--no-deps", "--format-version", "1"]);
        parse(&self.output(&mut command)?)
    }

    /// Checks that the library and the programs of a package compile.
    pub(crate) fn check(&self, package: &str) -> Result<()> {
        let mut command = self.build("check");
        command.args(["--quiet", "-p", package]);
        self.output(&mut command).map(|_| ())
    }

    /// Builds the test binaries of these labs and lists their tests. The compiler's
    /// messages go to the standard error.
    pub(crate) fn tests(&self, labs: &[Lab]) -> Result<Vec<Test>> {
        let mut command = self.build_tests(labs);
        command.arg("--message-format=json-render-diagnostics");
        // On a terminal, let Cargo show the progress of a long build.
        command.args((!std::io::stderr().is_terminal()).then_some("--quiet"));
        let messages = self.output(&mut command)?;
        let mut tests = Vec::new();
        for line in messages.lines() {
            let artifact: Artifact = parse(line)?;
            let Artifact { package_id: Some(id), target: Some(target), executable: Some(binary) } =
                artifact
            else {
                continue;
            };
            let counts = |lab: &Lab| target.is_test() || target.is_library() && lab.has_unit_tests;
            if let Some(lab) = labs.iter().find(|lab| lab.id == id && counts(lab)) {
                tests.extend(list(lab, &binary)?);
            }
        }
        Ok(tests)
    }

    /// Returns the command that builds the test binaries of these labs.
    pub(crate) fn build_tests(&self, labs: &[Lab]) -> Command {
        let mut command = self.build("test");
        command.arg("--no-run").args(self.release.then_some("--release"));
        command.args(labs.iter().any(|lab| lab.has_unit_tests).then_some("--lib"));
        for lab in labs {
            command.args(["-p", &lab.owner]);
            command.args(lab.binaries.iter().flat_map(|binary| ["--test", binary]));
        }
        command
    }

    /// Returns a Cargo command that builds.
    fn build(&self, subcommand: &str) -> Command {
        let mut command = self.cargo(subcommand);
        if let Some(target) = &self.target {
            command.arg("--target-dir").arg(target);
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

/// Lists the tests of a binary.
fn list(lab: &Lab, binary: &Path) -> Result<Vec<Test>> {
    let mut command = Command::new(binary);
    command.args(["--list", "--format", "terse"]).current_dir(&lab.folder);
    let (binary, folder): (Arc<Path>, Arc<Path>) = (binary.into(), lab.folder.as_path().into());
    let test = |path: &str| Test {
        package: lab.package.clone(),
        path: path.to_owned(),
        binary: Arc::clone(&binary),
        folder: Arc::clone(&folder),
    };
    let lines = output(&mut command, false)?;
    Ok(lines.lines().filter_map(|line| line.strip_suffix(": test")).map(test).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_and_its_last_word_are_found() {
        let test = Test::new("raft", "persistence::figure_8_2C");
        assert_eq!(test.name(), "figure_8_2C");
        assert_eq!(test.last_word(), "2C");
        let test = Test::new("raft", "alone");
        assert_eq!(test.last_word(), "alone");
    }

    #[test]
    fn cargo_messages_are_parsed() {
        let artifact = r#"{"reason":"compiler-artifact","package_id":"raft 0.1.0",
            "target":{"kind":["test"],"name":"raft"},"executable":"/t/raft-1"}"#;
        let artifact: Artifact = parse(artifact).unwrap();
        assert!(artifact.target.is_some_and(|target| target.is_test()));
        let finished: Artifact = parse(r#"{"reason":"build-finished","success":true}"#).unwrap();
        assert!(finished.executable.is_none());
    }
}
