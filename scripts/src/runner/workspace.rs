//! Finds the labs of a Cargo workspace, builds their test binaries and lists their tests.
//!
//! dstest calls Cargo once per batch and then runs the test binaries directly. So a run
//! does not wait for Cargo, and you can edit the sources while a batch is running. If you also
//! build them again, the batch stops.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use anyhow::Result;
use record::code::{Code, Present, built};
use serde::Deserialize;
use serde_json::Value;

use super::environment::{Environments, Variables};
use crate::cargo::{self, output, parse};

/// The prefix of the plain solutions' package names.
pub(crate) const PLAIN_SOLUTION_PREFIX: &str = "plain-";

/// A lab: a package with a test binary of the same name. The package may have more test
/// binaries, for tests that need a special process. Any other package with tests is described
/// in the same way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Lab {
    pub(crate) package: String,
    /// The package that has the test binaries: the same one, except for a plain solution.
    test_package: String,
    /// The package's id in Cargo's messages.
    id: String,
    /// The package's folder, in which the tests run.
    pub(crate) folder: PathBuf,
    /// The root of its workspace.
    root: PathBuf,
    /// Its own folder and those of its path dependencies, except the framework's.
    pub(crate) code_folders: Vec<PathBuf>,
    /// The names of the package's test binaries.
    binaries: Vec<String>,
    /// Whether the unit tests of its library and binaries count too. For a lab they do not.
    has_unit_tests: bool,
    /// The targets with `harness = false`: their tables in the manifest, and their names.
    custom_harnesses: Vec<(&'static str, String)>,
    pub(crate) test_folders: Vec<PathBuf>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Test {
    pub(crate) package: String,
    /// The full name of the test, as libtest prints it: `election::initial_election_2A`.
    pub(crate) path: String,
    /// The binary that contains the test.
    pub(crate) binary: Arc<Path>,
    /// The folder in which the test runs.
    pub(crate) folder: Arc<Path>,
    pub(crate) harness: Harness,
    pub(crate) is_ignored: bool,
    /// The variables that Cargo sets, if we have asked for them.
    pub(crate) env_vars: Variables,
    /// The hashes of the sources from which the binary was built.
    pub(crate) source_hashes: Code,
    /// Detects a rebuild of the binary, unless that is in a tool's own target folder.
    pub(crate) build: Option<Arc<built::Timestamps>>,
}

/// What runs a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Harness {
    /// Rust's test harness.
    Libtest,
    /// The target's own `main`. The target counts as one test, judged by its exit status. The
    /// string is the target's table in the manifest, such as `test`.
    Custom(&'static str),
}

impl Test {
    /// Creates a test without a binary, for code that uses only names.
    pub(crate) fn new(package: &str, path: &str) -> Self {
        let nowhere: Arc<Path> = Path::new("").into();
        let [package, path] = [package, path].map(str::to_owned);
        Test {
            package,
            path,
            binary: Arc::clone(&nowhere),
            folder: nowhere,
            harness: Harness::Libtest,
            is_ignored: false,
            env_vars: Arc::new([]),
            source_hashes: Code::default(),
            build: None,
        }
    }

    /// Returns the arguments with which its binary runs only this test.
    pub(crate) fn arguments(&self) -> Vec<&str> {
        match (self.harness, self.is_ignored) {
            (Harness::Libtest, false) => vec![&self.path, "--exact"],
            (Harness::Libtest, true) => vec![&self.path, "--exact", "--ignored"],
            (Harness::Custom(_), _) => Vec::new(),
        }
    }

    /// Fails if a rebuild has changed the code in the binary, or in a program that it starts.
    pub(super) fn check_build(&self) -> std::io::Result<()> {
        self.build.as_ref().map_or(Ok(()), |build| build.check())
    }

    /// Returns the name of the function: `figure_8_2C`.
    pub(crate) fn name(&self) -> &str {
        record::name::leaf(&self.path)
    }

    /// Returns the last word of the name: the tag of a course test.
    pub(crate) fn name_suffix(&self) -> &str {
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
    /// Cargo's options that choose features.
    pub(crate) features: Vec<String>,
    /// Overrides Cargo's target folder. It also silences the compiler, because bughunt, which sets
    /// it, reports a seeded bug that does not compile.
    pub(crate) target: Option<PathBuf>,
}

/// The fields that dstest uses from the output of `cargo metadata`.
#[derive(Deserialize)]
pub(crate) struct Metadata {
    packages: Vec<Package>,
    /// The target folder that Cargo chooses.
    pub(crate) target_directory: PathBuf,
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
    dependencies: Vec<Dependency>,
}

#[derive(Deserialize)]
struct Dependency {
    name: String,
    path: Option<PathBuf>,
}

#[derive(Debug, Deserialize, PartialEq)]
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

    /// Returns its table in a manifest. All kinds of libraries have the table `lib`.
    fn toml_table(&self) -> &'static str {
        let mut tables = ["test", "bin", "example", "bench"].into_iter();
        tables.find(|table| self.kind.iter().any(|kind| kind == table)).unwrap_or("lib")
    }

    /// Returns whether the manifest sets `harness = false`, which Cargo's metadata omits.
    fn has_custom_harness(&self, manifest: &Value) -> bool {
        let is_own = |target: &Value| target["harness"] == false;
        match &manifest[self.toml_table()] {
            Value::Array(all) => all.iter().any(|one| one["name"] == self.name && is_own(one)),
            library => is_own(library),
        }
    }
}

/// A test binary or a program, from a line of `cargo build --message-format=json`.
#[derive(Debug, Deserialize)]
pub(crate) struct Executable {
    package_id: String,
    target: Target,
    profile: Profile,
    /// Only Cargo knows this path, because its build folders differ between versions.
    #[serde(rename = "executable")]
    pub(crate) path: PathBuf,
}

#[derive(Debug, Deserialize)]
struct Profile {
    /// Whether the artifact is a test binary.
    test: bool,
}

impl Executable {
    /// Makes Cargo print JSON to its standard output, and the compiler's errors as usual.
    pub(crate) const MESSAGE_FORMAT: &str = "--message-format=json-render-diagnostics";

    /// Reads Cargo's output. Skips all other lines, such as those about libraries, or those that a
    /// macro prints while it is compiled.
    pub(crate) fn parse_all(messages: &str) -> Vec<Self> {
        messages.lines().flat_map(parse).collect()
    }

    pub(crate) fn is_test(&self) -> bool {
        self.profile.test
    }

    /// Returns whether both were built from the same target, perhaps with different features.
    pub(crate) fn has_target_of(&self, other: &Self) -> bool {
        self.package_id == other.package_id && self.target == other.target
    }
}

impl Metadata {
    pub(crate) fn labs(&self) -> Vec<Lab> {
        self.packages
            .iter()
            .map(|package| self.lab(package))
            .filter(|lab| lab.binaries.contains(&lab.package))
            .collect()
    }

    /// Returns all packages that have tests, with their unit tests.
    pub(crate) fn packages_with_tests(&self) -> Vec<Lab> {
        let whole = |package: &Package| {
            let mut lab = Lab { has_unit_tests: true, ..self.lab(package) };
            lab.test_folders.push(lab.folder.join("src"));
            package.targets.iter().any(|target| target.test).then_some(lab)
        };
        self.packages.iter().filter_map(whole).collect()
    }

    /// Returns a lab, or a plain solution such as `plain-raft`. The tests of a plain solution
    /// are a test binary of the package `plain-tests`.
    pub(crate) fn find_lab(&self, package: &str) -> Option<Lab> {
        let Some(name) = package.strip_prefix(PLAIN_SOLUTION_PREFIX) else {
            return self.labs().into_iter().find(|lab| lab.package == package);
        };
        let mut lab = self.lab(self.packages.iter().find(|it| it.name == "plain-tests")?);
        lab.binaries.retain(|binary| binary == name);
        (!lab.binaries.is_empty()).then(|| Lab { package: name.to_owned(), ..lab })
    }

    /// Returns whether a plain solution, such as `plain-kvraft`, depends on another one.
    pub(crate) fn uses_plain_solution(&self, package: &str) -> bool {
        let own = self.packages.iter().filter(|it| it.name == package);
        own.flat_map(|it| &it.dependencies).any(|it| it.name.starts_with(PLAIN_SOLUTION_PREFIX))
    }

    /// Returns the year of the course, if the workspace comes from `scripts/handout`.
    pub(crate) fn year(&self) -> Option<u16> {
        self.metadata.as_ref()?.labs_of
    }

    fn lab(&self, package: &Package) -> Lab {
        let manifest = std::fs::read_to_string(&package.manifest_path).unwrap_or_default();
        let manifest = toml_edit::de::from_str(&manifest).unwrap_or_default();
        let own = package.targets.iter().filter(|it| it.test && it.has_custom_harness(&manifest));
        // Leave out test binaries that need special features. Without these, Cargo would refuse
        // to build a binary that the command names.
        let builds = |target: &&Target| target.is_test() && target.required_features.is_empty();
        let tests = package.targets.iter().filter(builds);
        let folder = package.manifest_path.parent().unwrap_or(Path::new("/"));
        Lab {
            folder: folder.to_owned(),
            root: self.workspace_root.clone(),
            code_folders: self.dependency_folders(folder),
            has_unit_tests: false,
            custom_harnesses: own
                .map(|target| (target.toml_table(), target.name.clone()))
                .collect(),
            test_folders: vec![folder.join("tests")],
            package: package.name.clone(),
            test_package: package.name.clone(),
            id: package.id.clone(),
            binaries: tests.map(|target| target.name.clone()).collect(),
        }
    }

    fn dependency_folders(&self, package: &Path) -> Vec<PathBuf> {
        let kit = ["kit", "labrpc"].map(|name| self.workspace_root.join(name));
        let mut folders = vec![package.to_owned()];
        let mut next = 0;
        while let Some(manifest) = folders.get(next).map(|folder| folder.join("Cargo.toml")) {
            next += 1;
            let package = self.packages.iter().find(|it| it.manifest_path == manifest);
            for path in package.iter().flat_map(|it| &it.dependencies).flat_map(|it| &it.path) {
                if !folders.contains(path) && !kit.iter().any(|it| path.starts_with(it)) {
                    folders.push(path.clone());
                }
            }
        }
        folders
    }
}

impl Lab {
    /// Returns the names of the targets that have their own harness.
    pub(crate) fn custom_harnesses(&self) -> impl Iterator<Item = &str> {
        self.custom_harnesses.iter().map(|(_, name)| name.as_str())
    }
}

impl Workspace {
    /// Returns the workspace in a folder, as `cargo test` builds it.
    pub(crate) fn at(root: &Path) -> Self {
        Workspace {
            manifest: root.join("Cargo.toml"),
            release: false,
            features: Vec::new(),
            target: None,
        }
    }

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
        let mut command = self.build_command("check");
        command.args(["--quiet", "-p", package]);
        self.output(&mut command).map(|_| ())
    }

    /// Builds the test binaries of these labs and lists their tests. The compiler's
    /// messages go to the standard error.
    pub(crate) fn tests(&self, labs: &[Lab]) -> Result<Vec<Test>> {
        self.tests_with_env(labs, Environments::default)
    }

    /// Like [`Self::tests`], but calls `query_cargo` after the build for the tests' variables.
    /// Some binaries cannot even start without them.
    pub(super) fn tests_with_env(
        &self,
        labs: &[Lab],
        query_cargo: impl Fn() -> Environments,
    ) -> Result<Vec<Test>> {
        // Tools that override the target folder work on copies, and store no results.
        let own = labs.first().filter(|_| self.target.is_none()).map(|lab| &lab.root);
        let hash_sources = || {
            let present = own.map(|root| Present::at(root));
            Vec::from_iter(
                present.iter().flat_map(|it| labs.iter().map(|lab| it.code(&lab.code_folders))),
            )
        };
        let before = hash_sources();
        let mut binaries = self.build_binaries(labs)?;
        let mut is_stale = own.is_some() && is_build_stale(labs, &binaries);
        if is_stale {
            binaries = self.build_binaries(labs)?;
            // This check also records the new build's hashes, to detect the next restored backup.
            is_stale = is_build_stale(labs, &binaries);
        }
        // If a file changed during the build, we cannot know which version was compiled.
        let codes = if !is_stale && hash_sources() == before { before } else { Vec::new() };
        let environments = query_cargo();
        let mut tests = Vec::new();
        for (index, target, binary) in binaries {
            let env_vars = environments.get(&binary).cloned().unwrap_or_default();
            let code = codes.get(index).cloned().unwrap_or_default();
            let lab = &labs[index];
            let build = own.map(|_| Arc::new(built::Timestamps::read(&binary, &lab.code_folders)));
            for test in list_tests(lab, &target, &binary, env_vars, code)? {
                tests.push(Test { build: build.clone(), ..test });
            }
        }
        Ok(tests)
    }

    /// Builds the test binaries. Returns each one with the position of its lab, and its target.
    fn build_binaries(&self, labs: &[Lab]) -> Result<Vec<(usize, Target, PathBuf)>> {
        let mut binaries = Vec::new();
        for Executable { package_id, target, profile, path } in self.executables(labs)? {
            let counts =
                |lab: &Lab| lab.id == package_id && (lab.has_unit_tests || target.is_test());
            if profile.test
                && let Some(index) = labs.iter().position(counts)
            {
                binaries.push((index, target, path));
            }
        }
        Ok(binaries)
    }

    /// Builds the test binaries of these labs, and the programs that their tests may start.
    pub(crate) fn executables(&self, labs: &[Lab]) -> Result<Vec<Executable>> {
        let mut command = self.build_tests_command(labs);
        command.arg(Executable::MESSAGE_FORMAT);
        // On a terminal, let Cargo show the progress of a long build.
        command.args((!std::io::stderr().is_terminal()).then_some("--quiet"));
        Ok(Executable::parse_all(&self.output(&mut command)?))
    }

    pub(crate) fn build_tests_command(&self, labs: &[Lab]) -> Command {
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

/// Returns whether Cargo missed a source change. Checks every binary, so one rebuild fixes all.
fn is_build_stale(labs: &[Lab], binaries: &[(usize, Target, PathBuf)]) -> bool {
    let mut missed = Vec::new();
    for (index, _, binary) in binaries {
        missed.extend(built::check(binary, &labs[*index].root, &labs[*index].code_folders).missed);
    }
    !missed.is_empty()
}

fn list_tests(
    lab: &Lab,
    target: &Target,
    binary: &Path,
    env_vars: Variables,
    code: Code,
) -> Result<Vec<Test>> {
    let whole = Test {
        binary: binary.into(),
        folder: lab.folder.as_path().into(),
        env_vars,
        source_hashes: code,
        ..Test::new(&lab.package, &target.name)
    };
    if lab.custom_harnesses.contains(&(target.toml_table(), target.name.clone())) {
        return Ok(vec![Test { harness: Harness::Custom(target.toml_table()), ..whole }]);
    }
    let paths = |filter: &[&str]| -> Result<Vec<String>> {
        let mut command = Command::new(binary);
        command.args(["--list", "--format", "terse"]).args(filter).current_dir(&lab.folder);
        let lines = output(command.envs(whole.env_vars.iter().cloned()), false)?;
        Ok(lines.lines().filter_map(|line| line.strip_suffix(": test")).map(Into::into).collect())
    };
    let ignored = paths(&["--ignored"])?;
    let test = |path| Test { is_ignored: ignored.contains(&path), path, ..whole.clone() };
    Ok(paths(&[])?.into_iter().map(test).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_and_its_last_word_are_found() {
        let test = Test::new("raft", "persistence::figure_8_2C");
        assert_eq!(test.name(), "figure_8_2C");
        assert_eq!(test.name_suffix(), "2C");
        let test = Test::new("raft", "alone");
        assert_eq!(test.name_suffix(), "alone");
    }

    #[test]
    fn cargo_messages_are_parsed() {
        let messages = r#"a macro prints
{"package_id":"r","target":{"kind":["lib"],"name":"r"},"profile":{"test":false},"executable":null}
{"package_id":"r","target":{"kind":["test"],"name":"r"},"profile":{"test":true},"executable":"/r-1"}
{"reason":"build-finished","success":true}"#;
        let [test] = &Executable::parse_all(messages)[..] else { panic!("there is one binary") };
        assert!(test.is_test() && test.target.is_test());
        assert_eq!(test.path, Path::new("/r-1"));
    }
}
