//! Runs Cargo in the sandbox, and tells a student's compile errors from a failure of the host.

use std::fs;
use std::io::{self, Seek};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use catalog::course::Lab;
use scripts::lab::handin::restrictions;
use toolbox::files::error_context;
use toolbox::runner::process::Process;
use toolbox::runner::sandbox::Confinement;
use toolbox::runner::sandbox::{self, OutputCapture};
use toolbox::runner::stop::StopFlag;
use toolbox::runner::workspace::Executable;

use super::{BuildWorkspace, cargo_home};

const LIMIT_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Variables that affect Cargo builds. Without them, the sandboxed Cargo would rebuild everything.
const BUILD_ENV_PREFIXES: [&str; 4] =
    ["CARGO_BUILD_", "CARGO_INCREMENTAL", "CARGO_PROFILE_", "RUSTFLAGS"];

const HOST_FAILURE_MESSAGES: [&str; 4] =
    ["No space left on device", "Disk quota", "SIGKILL", "linking with"];

impl BuildWorkspace {
    /// Returns the compile errors of a lab, if any. `Err` means that the host has failed.
    pub(super) fn compile(&self, lab: &Lab, stop: &StopFlag) -> Result<Option<String>> {
        // The linker must make new files, because a copy may have a link to the old ones.
        self.tests_of(lab).for_each(|test| _ = fs::remove_file(&test.binary));
        let cargo = self.workspace().build_tests_command(&self.cargo_packages(lab));
        let mut command = Command::new(self.toolchain_dir.join("bin/cargo"));
        command.args(cargo.get_args()).args(["--offline", "--quiet", "--color=never"]);
        command.arg(Executable::MESSAGE_FORMAT);
        command.current_dir(self.labs_dir()).env("CARGO_HOME", cargo_home()).env("HOME", "/tmp");
        let search = std::env::var("PATH").unwrap_or_default();
        command.env("PATH", format!("{}:{search}", self.toolchain_dir.join("bin").display()));
        command.envs(std::env::vars_os().filter(|(name, _)| {
            BUILD_ENV_PREFIXES
                .iter()
                .any(|start| name.as_encoded_bytes().starts_with(start.as_bytes()))
        }));
        toolbox::cargo::set_target_dir(&mut command, &self.target_dir());
        let mut command = self.sandbox.wrap(&command);
        let mut json = tempfile::tempfile().context("cannot create a temporary file")?;
        let started = OutputCapture::attach(command.stdin(Stdio::null())).and_then(|capture| {
            // The capture cuts a long output, so it gets only the compiler's errors.
            command.stdout(json.try_clone()?);
            Ok((capture, Process::start(&mut command)?))
        });
        drop(command);
        let (capture, process) = started.context("cannot start Cargo")?;
        let mut excess = None;
        while excess.is_none() && !process.wait(LIMIT_POLL_INTERVAL) && !stop.is_requested() {
            excess = self.sandbox.exceeded_limit(&process);
        }
        let status = self.sandbox.inner_status(process.kill_and_reap().status);
        let messages = String::from_utf8_lossy_owned(capture.finish());
        let name = self.package_name(lab.package);
        let mut lines = messages.lines().map(str::trim);
        let host_failure = lines.find(|line| {
            sandbox::is_resource_shortage(line)
                || HOST_FAILURE_MESSAGES.iter().any(|text| line.contains(text))
        });
        match (excess, host_failure) {
            _ if status.success() => {
                json.rewind()?;
                let built = Executable::parse_all(&io::read_to_string(json)?);
                move_to_listed_paths(&built, self.executables_of(lab))?;
                Ok(None)
            }
            _ if stop.is_requested() => bail!("the grader has stopped the compiler"),
            (Some(limit), _) => Ok(Some(format!("{name} does not compile; the compiler {limit}"))),
            (None, None) if messages.contains("could not compile") => {
                let headline = match self.solution_with_error(&messages) {
                    Some(solved) => {
                        format!(
                            "{name} does not compile, because our {solved} does not fit this code"
                        )
                    }
                    None => restrictions::error_headline(&self.items, &name, &messages),
                };
                Ok(Some(format!("{headline}:\n{messages}")))
            }
            (None, line) => {
                let line = line.or(messages.lines().next()).unwrap_or("no message");
                Err(anyhow!("the compiler has failed ({status}): {line}"))
            }
        }
    }

    /// Returns the lab of `--with-solution` that Cargo's messages name as the one with an error.
    pub(in crate::grader) fn solution_with_error(&self, messages: &str) -> Option<String> {
        let mut solved = self.handout.solved.iter().map(|package| self.package_name(package));
        solved.find(|name| messages.contains(&format!("\nerror: could not compile `{name}`")))
    }
}

/// Moves newly linked binaries to the paths in the list of tests. The sandbox hides some of Cargo's
/// settings. A binary then has a different hash in its name and in its folder.
fn move_to_listed_paths(built: &[Executable], listed: &[Executable]) -> Result<()> {
    for old in listed {
        let new = built.iter().find(|new| new.has_target_of(old));
        let new = new.with_context(|| error_context("find", &old.path))?;
        if new.path != old.path {
            let moved = fs::create_dir_all(old.path.parent().expect("a file is in a folder"))
                .and_then(|()| fs::rename(&new.path, &old.path));
            moved.with_context(|| error_context("write", &old.path))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_binary_with_another_hash_moves_to_its_listed_path() {
        let target = tempfile::tempdir().unwrap();
        let executable = |name: &str, hash: &str| -> Executable {
            let path = target.path().join(format!("build/rsm/{hash}/out/{name}-{hash}"));
            let message = serde_json::json!({
                "package_id": "rsm", "target": { "name": name, "kind": ["test"] },
                "profile": { "test": true }, "executable": path,
            });
            serde_json::from_value(message).unwrap()
        };
        let listed = [executable("rsm", "1"), executable("memory", "2")];
        let built = [executable("memory", "3"), executable("rsm", "4")];
        for (binary, text) in built.iter().zip(["memory", "rsm"]) {
            handout::checkout::write(&binary.path, text.as_bytes(), true).unwrap();
        }
        move_to_listed_paths(&built, &listed).unwrap();
        assert_eq!(listed.map(|it| fs::read_to_string(it.path).unwrap()), ["rsm", "memory"]);
    }
}
