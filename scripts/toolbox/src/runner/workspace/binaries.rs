//! Builds the test binaries of labs, and lists their tests.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use anyhow::Result;
use record::code::{Code, Present, built};
use serde::Deserialize;

use super::copies::Copies;
use super::metadata::Target;
use super::{Harness, Lab, Test, Workspace};
use crate::cargo::{output, parse};
use crate::runner::environment::{Environments, Variables};

/// A test binary or a program, from a line of `cargo build --message-format=json`.
#[derive(Debug, Deserialize)]
pub struct Executable {
    package_id: String,
    pub(super) target: Target,
    profile: Profile,
    /// Only Cargo knows this path, because its build folders differ between versions.
    #[serde(rename = "executable")]
    pub path: PathBuf,
}

#[derive(Debug, Deserialize)]
struct Profile {
    /// Whether the artifact is a test binary.
    test: bool,
}

impl Executable {
    /// Makes Cargo print JSON to its standard output, and the compiler's errors as usual.
    pub const MESSAGE_FORMAT: &str = "--message-format=json-render-diagnostics";

    /// Reads Cargo's output. Skips all other lines, such as those about libraries, or those that a
    /// macro prints while it is compiled.
    pub fn parse_all(messages: &str) -> Vec<Self> {
        messages.lines().flat_map(parse).collect()
    }

    pub fn is_test(&self) -> bool {
        self.profile.test
    }

    /// Returns whether both were built from the same target, perhaps with different features.
    pub fn has_target_of(&self, other: &Self) -> bool {
        self.package_id == other.package_id && self.target == other.target
    }
}

impl Workspace {
    /// Builds the test binaries of these labs and lists their tests. The compiler's
    /// messages go to the standard error.
    pub fn tests(&self, labs: &[Lab]) -> Result<Vec<Test>> {
        self.build_and_list(labs, false, Environments::default)
    }

    /// Like [`Self::tests`], but builds as little as possible after a patch.
    pub fn patched_tests(&self, lab: Lab) -> Result<Vec<Test>> {
        let features = self.metadata()?.options_for_patches(&lab);
        let manifest = self.manifest.clone();
        let target = self.target.clone();
        Workspace { manifest, target, features, release: self.release }.tests(&[lab])
    }

    /// Like [`Self::tests`], but the tests run copies of their binaries. Calls `query_cargo` after
    /// the build for the tests' variables. Some binaries cannot even start without them.
    pub fn copied_tests(
        &self,
        labs: &[Lab],
        query_cargo: impl Fn() -> Environments,
    ) -> Result<Vec<Test>> {
        self.build_and_list(labs, true, query_cargo)
    }

    fn build_and_list(
        &self,
        labs: &[Lab],
        makes_copies: bool,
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
        let mut executables = self.executables(labs)?;
        let mut is_stale = own.is_some() && !matches!(has_missed(labs, &executables), Ok(false));
        if is_stale {
            executables = self.executables(labs)?;
            // This check also records the new build's hashes, to detect the next restored backup.
            is_stale = has_missed(labs, &executables)?;
        }
        let copies = if makes_copies { Copies::new(&executables)?.map(Arc::new) } else { None };
        // If a file changed during the build, we cannot know which version was compiled.
        let codes = if !is_stale && hash_sources() == before { before } else { Vec::new() };
        let environments = query_cargo();
        let mut tests = Vec::new();
        for (index, executable) in test_binaries(labs, &executables) {
            let Executable { path, target, .. } = executable;
            let lab = &labs[index];
            let mut env_vars = environments.get(path).map_or_default(|it| it.to_vec());
            env_vars.extend(copies.iter().flat_map(|it| it.variables.clone()));
            let binary = copies.as_ref().map_or(path.clone(), |it| it.path_of(executable));
            let code = codes.get(index).cloned().unwrap_or_default();
            // The course's tests find their programs through the variables. Other tests may have
            // compiled a program's path in, and then start the original.
            let has_programs =
                executables.iter().any(|it| it.package_id == lab.id && !it.is_test());
            let is_provided =
                catalog::course::Lab::of(&lab.package).is_some() && target.name == lab.package;
            let build = own.map(|_| Arc::new(built::Timestamps::read(path, &lab.code_folders)));
            for test in list_tests(lab, target, &binary, env_vars.into(), code)? {
                let is_other = !is_provided || test.path.starts_with("mine::");
                let build = build.clone().filter(|_| copies.is_none() || has_programs && is_other);
                tests.push(Test { build, _copies: copies.clone(), ..test });
            }
        }
        Ok(tests)
    }

    /// Builds the test binaries of these labs, and the programs that their tests may start.
    pub fn executables(&self, labs: &[Lab]) -> Result<Vec<Executable>> {
        let mut command = self.build_tests_command(labs);
        command.arg(Executable::MESSAGE_FORMAT);
        // On a terminal, let Cargo show the progress of a long build.
        command.args((!std::io::stderr().is_terminal()).then_some("--quiet"));
        Ok(Executable::parse_all(&self.output(&mut command)?))
    }
}

/// Returns the test binaries of these labs, each with the position of its lab.
fn test_binaries<'a>(labs: &[Lab], executables: &'a [Executable]) -> Vec<(usize, &'a Executable)> {
    let mut binaries = Vec::new();
    for test in executables.iter().filter(|it| it.is_test()) {
        let counts =
            |lab: &Lab| lab.id == test.package_id && (lab.has_unit_tests || test.target.is_test());
        binaries.extend(labs.iter().position(counts).map(|index| (index, test)));
    }
    binaries
}

/// Returns whether Cargo may have missed a source change, or an error if the binaries must not run.
/// Checks every binary, so one rebuild fixes all.
fn has_missed(labs: &[Lab], executables: &[Executable]) -> Result<bool> {
    let mut all = Vec::new();
    for (index, Executable { path, .. }) in test_binaries(labs, executables) {
        all.push(built::check(path, &labs[index].root, &labs[index].code_folders));
    }
    if let Some(error) = all.iter().find_map(|changes| changes.error.as_ref()) {
        anyhow::bail!("{error}");
    }
    Ok(all.iter().any(|changes| !changes.missed.is_empty()))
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
