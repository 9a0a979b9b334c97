//! Builds the shell commands that replay or explain a run. The tester and all tools print them.

use std::path::PathBuf;

use printing::{Shell, shell_quoted};

use crate::name;

/// The environment variables that can change a seeded run or its verdict.
pub const VARIABLES: [&str; 12] = [
    "LAB_CLOCK",
    "LAB_BACKTRACE",
    "LAB_CHECK",
    "LAB_EDITS",
    "LAB_ENGINE",
    "LAB_LIMIT",
    "LAB_MEMORY",
    "LAB_PREEMPT",
    "LAB_SERVERS",
    "LAB_SWEEP",
    "LAB_VIEWS",
    "LAB_WATCHDOG",
];

/// Everything that determines a run.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Replay {
    /// The Cargo package.
    pub package: String,
    /// The path of the test in its binary, or `None` if the binary has its own harness.
    pub test: Option<String>,
    /// The seed.
    pub seed: u64,
    /// The faults chosen by systematic fault injection, as a `LAB_EDITS` value.
    pub swept: Option<String>,
    /// Whether the profile is `release`.
    pub is_release: bool,
    /// Cargo's arguments that choose features.
    pub features: Vec<String>,
    /// The `Cargo.toml`, if Cargo may not find it from the current folder.
    pub manifest: Option<PathBuf>,
    /// Cargo's option that chooses the binary, such as `--test raft`.
    pub target: Option<String>,
    /// The flag with which libtest runs an ignored test.
    pub ignored: Option<&'static str>,
    /// The test's binary, if it must start without Cargo.
    pub program: Option<PathBuf>,
    /// Whether the run ends the process, so that libtest cannot show the output that it captures.
    pub ends_process: bool,
    /// Whether to select the test by its name alone, because no other test's path contains it.
    pub is_short: bool,
    variables: Vec<(String, String)>,
}

impl Replay {
    /// Sets a variable, such as one of [`VARIABLES`].
    pub fn set(&mut self, name: &str, value: &str) {
        self.variables.retain(|(other, _)| other != name);
        self.variables.push((name.to_owned(), value.to_owned()));
    }

    /// Returns the command that repeats only this run.
    pub fn line(&self) -> String {
        let mut variables = vec![format!("LAB_SEED={:#x}", self.seed)];
        variables.extend(self.variables_except(&["LAB_SEED"]));
        if let Some(faults) = &self.swept
            && self.variable("LAB_EDITS").is_none()
        {
            variables.push(format!("LAB_EDITS={faults}"));
        }
        Shell::HERE.line(variables.iter().map(String::as_str), &self.command())
    }

    /// Returns the command that tries `runs` random seeds.
    pub fn batch_line(&self, runs: u64) -> String {
        let mut variables = vec![format!("LAB_RUNS={runs}")];
        variables.extend(self.variables_except(&["LAB_SEED", "LAB_EDITS", "VERBOSE"]));
        let command = self.command();
        let command = command.trim_suffix(" --nocapture");
        Shell::HERE.line(variables.iter().map(String::as_str), command)
    }

    /// Returns the command that explains the failure, if `lab explain` can find the run from its
    /// seed.
    pub fn explain_line(&self) -> Option<String> {
        self.explain_line_of("cargo lab")
    }

    /// Like [`explain_line`](Self::explain_line), with a custom command for starting `lab`.
    pub fn explain_line_of(&self, lab: &str) -> Option<String> {
        if self.variable("LAB_CLOCK") == Some("real") || self.variable("LAB_EDITS").is_some() {
            return None;
        }
        let Replay { package, seed, .. } = self;
        let test = name::leaf(self.test.as_ref()?);
        let build = self.build_options();
        let command = format!("{lab} explain {package}:{test} --seed {seed:#x}{build}");
        let variables = self.variables_except(&["LAB_SEED", "VERBOSE"]);
        Some(Shell::HERE.line(variables.iter().map(String::as_str), &command))
    }

    /// Returns the command that plays a scenario's file with this seed in the browser.
    pub fn web_line(&self, file: &[u8]) -> String {
        let Replay { package, seed, .. } = self;
        let file = Shell::HERE.quoted(file);
        let command = format!("cargo lab play {package} {file} --web --seed {seed:#x}");
        let variables = self.variables_except(&["LAB_SEED", "VERBOSE"]);
        Shell::HERE.line(variables.iter().map(String::as_str), &command)
    }

    fn variable(&self, name: &str) -> Option<&str> {
        self.variables.iter().find(|(other, _)| other == name).map(|(_, value)| &**value)
    }

    fn variables_except(&self, names: &[&str]) -> Vec<String> {
        let kept = self.variables.iter().filter(|(name, _)| !names.contains(&&**name));
        kept.map(|(name, value)| format!("{name}={value}")).collect()
    }

    fn command(&self) -> String {
        let (start, separator) = match &self.program {
            Some(path) => (shell_quoted(path.as_os_str().as_encoded_bytes()).into_owned(), ""),
            None => (self.cargo_test(), " --"),
        };
        let Some(test) = &self.test else { return start };
        let ignored = self.ignored.map_or_default(|flag| format!(" {flag}"));
        let is_uncaptured = self.ends_process || self.variable("VERBOSE").is_some();
        let capture = if is_uncaptured { " --nocapture" } else { "" };
        if !self.is_short {
            return format!("{start} {test}{separator} --exact{ignored}{capture}");
        }
        let separator = if ignored.is_empty() && capture.is_empty() { "" } else { separator };
        format!("{start} {}{separator}{ignored}{capture}", name::leaf(test))
    }

    fn cargo_test(&self) -> String {
        let mut command = format!("cargo test{}", self.build_options());
        if let Some(path) = &self.manifest {
            let path = shell_quoted(path.as_os_str().as_encoded_bytes());
            command += &format!(" --manifest-path {path}");
        }
        command += &format!(" -p {}", self.package);
        if let Some(target) = &self.target {
            command += &format!(" {target}");
        }
        command
    }

    /// Returns the options that Cargo and `lab explain` share, each after a space.
    fn build_options(&self) -> String {
        let mut options = String::from(if self.is_release { " --release" } else { "" });
        for argument in &self.features {
            options += &format!(" {}", shell_quoted(argument));
        }
        options
    }
}
