//! The workspace in which submissions are built: a handout with the pristine tests, and in
//! each lab's `src` folder the files of one student.
//!
//! The workspace stays in the target folder of this repository, so that Cargo builds the
//! simulator and the tester only once. The tests run from a copy of what was built, so the next
//! submission is built meanwhile.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Error, Result, anyhow, bail};
use tempfile::TempDir;

use super::results::Fault;
use super::rules;
use super::submission::Submission;
use crate::files::cannot;
use crate::runner::lock::Lock;
use crate::runner::process::Process;
use crate::runner::sandbox::{self, Capture, Limits, Sandbox};
use crate::runner::stop::Stop;
use crate::runner::workspace::{self, Test, Workspace};
use handout::class::HIDDEN_MODULE;
use handout::contents::{Handout, Item, LOCK};
use handout::course::Lab;

/// What the compiler may use for one lab.
const LIMITS: Limits = Limits { cpu: 600, memory: 8 << 10, files: 2 << 10, processes: 64 };

/// The interval at which the limits are checked.
const TICK: Duration = Duration::from_millis(200);

/// The first words of the environment variables that change how Cargo builds. The
/// sandbox must have them too, because otherwise Cargo would build everything again.
const BUILD_VARIABLES: [&str; 4] =
    ["CARGO_BUILD_", "CARGO_INCREMENTAL", "CARGO_PROFILE_", "RUSTFLAGS"];

/// Messages of a build that has failed because of the machine.
const OF_MACHINE: [&str; 4] = ["No space left on device", "Disk quota", "SIGKILL", "linking with"];

/// The workspace with the pristine tests.
#[derive(Debug)]
pub(super) struct Bench {
    /// The folder with the workspace, its target folder and the copies.
    root: PathBuf,
    pub(super) handout: Handout,
    pub(super) items: Vec<Item>,
    /// The labs as Cargo knows them.
    packages: Vec<workspace::Lab>,
    /// All tests of the labs that are graded.
    pub(super) tests: Vec<Test>,
    /// Our solutions, as a student would hand them in.
    pub(super) known_good: Submission,
    /// The sandbox of the compiler.
    sandbox: Sandbox,
    /// The folder of the Rust toolchain.
    toolchain: PathBuf,
    /// Prevents two graders from using one workspace.
    _lock: Option<Lock>,
}

/// The programs and the sources of one submission.
#[derive(Debug)]
pub(super) struct Built {
    copy: TempDir,
    /// For each lab whose tests cannot run, the reason.
    pub(super) problems: BTreeMap<String, String>,
    /// Whether its tests start programs from the bench, so that the next build must wait.
    pub(super) needs_bench: bool,
}

impl Bench {
    /// Writes the workspace with our solutions, builds the tests of the labs in `graded`, and lists
    /// them. The list must not come from a binary with a student's code.
    pub(super) fn new(
        kit: &Path,
        handout: Handout,
        graded: &[&Lab],
        sandbox: Sandbox,
    ) -> Result<Self> {
        let target = crate::cargo::folders(kit)?.target_directory;
        let root = target.join("grade").join(handout.edition.year.to_string());
        let lock = Lock::take(&root).map_err(|_| {
            anyhow!("another `lab grade` is using this repository: wait until it has ended")
        })?;
        let items = handout.items_with_hidden_tests(kit).map_err(Error::msg)?;
        let mut bench = Bench {
            known_good: known_good(kit, &handout, &items)?,
            root,
            handout,
            items,
            packages: Vec::new(),
            tests: Vec::new(),
            sandbox: Sandbox { limits: LIMITS, is_patient: true, ..sandbox },
            toolchain: PathBuf::new(),
            _lock: lock,
        };
        // A killed grader has left its copies.
        let _ = fs::remove_dir_all(bench.copies());
        fs::create_dir_all(bench.copies()).with_context(|| cannot("create", &bench.root))?;
        // Do not reuse the repository's build: it has the compiled reference solutions, and the
        // compiler can read this target folder.
        bench.install(&bench.known_good)?;
        bench.packages = bench.workspace().labs()?;
        for lab in graded {
            let tests = bench.workspace().tests(&bench.package(lab));
            let tests = tests.context("cannot build the tests")?;
            // The table of points has the names of this repository.
            let package = || lab.package.to_owned();
            bench.tests.extend(tests.into_iter().map(|test| Test { package: package(), ..test }));
        }
        bench.keep_lock_file()?;
        bench.prepare_sandbox()?;
        Ok(bench)
    }

    /// Keeps the `Cargo.lock` that Cargo has just written. In the sandbox Cargo cannot
    /// change this file.
    fn keep_lock_file(&mut self) -> Result<()> {
        let path = self.folder().join(LOCK);
        let contents = fs::read(&path).with_context(|| cannot("read", &path))?;
        let item = self.items.iter_mut().find(|item| item.path == Path::new(LOCK));
        item.expect("a handout has a Cargo.lock").contents = contents;
        Ok(())
    }

    fn prepare_sandbox(&mut self) -> Result<()> {
        let mut rustc = Command::new("rustc");
        rustc.args(["--print", "sysroot"]).current_dir(self.folder());
        self.toolchain = crate::cargo::output(&mut rustc, true)?.trim().into();
        // The rest of Cargo's folder may contain the instructor's passwords.
        let parts = ["registry", "git", "config.toml"].map(|part| cargo_home().join(part));
        let readable = parts.into_iter().filter(|path| path.exists());
        let readable = readable.chain([self.toolchain.clone(), self.folder()]);
        self.sandbox.readable = readable.map(|path| [path.clone(), path]).collect();
        let allowed = self.sandbox.allowing(&self.target());
        self.sandbox = allowed.with_context(|| cannot("change", &self.target()))?;
        Ok(())
    }

    /// Returns the name that the package of a lab has in this year.
    pub(super) fn name(&self, package: &str) -> String {
        Lab::of(package).map_or(package.to_owned(), |lab| self.handout.edition.package(lab))
    }

    /// Returns the labs that a student must hand in.
    pub(super) fn labs(&self) -> impl Iterator<Item = &'static Lab> {
        let is_solved = |lab: &Lab| self.handout.solved.contains(&lab.package);
        self.handout.labs.iter().copied().filter(move |lab| !is_solved(lab))
    }

    fn install(&self, code: &Submission) -> Result<Vec<Item>> {
        let labs: Vec<String> = self.labs().map(|lab| self.name(lab.package)).collect();
        rules::write(&self.folder(), &self.items, code, &labs)
    }

    /// Builds the tests of these labs with the code of a student.
    pub(super) fn build(
        &self,
        code: &Submission,
        labs: &[&Lab],
        stop: &Stop,
    ) -> Result<Built, Fault> {
        let items = self.install(code)?;
        let copy = tempfile::tempdir_in(self.copies());
        let copy = copy.with_context(|| cannot("write", &self.copies()))?;
        // The tester reads the sources and the manifests to explain a failure.
        let is_read = |item: &&Item| {
            let name = item.path.file_name().unwrap_or_default().to_string_lossy();
            (self.handout.lab_at(&item.path).is_some() || item.path.iter().count() == 1)
                && !name.starts_with(HIDDEN_MODULE)
        };
        items
            .iter()
            .filter(is_read)
            .try_for_each(|item| item.write(&copy.path().join("labs")))
            .map_err(Error::msg)?;
        let mut built = Built { copy, problems: BTreeMap::new(), needs_bench: false };
        for lab in labs {
            let is_used = |own: &&Lab| own == lab || lab.builds_on.contains(&own.package);
            let used: Vec<_> =
                self.labs().filter(is_used).map(|own| self.name(own.package)).collect();
            let problem = match used.iter().find(|name| !code.labs.contains(*name)) {
                Some(name) => Some(format!("{name}/src is missing")),
                None => self.compile(lab, stop)?,
            };
            let Some(problem) = problem else {
                self.keep_programs(lab, &mut built)?;
                continue;
            };
            if let Some(gap) = used.iter().find_map(|name| code.gap(name)) {
                return Err(Fault::Packing(gap));
            }
            built.problems.insert(lab.package.to_owned(), problem);
        }
        Ok(built)
    }

    /// Returns what is wrong with the code of a lab. An error is a fault of the machine.
    fn compile(&self, lab: &Lab, stop: &Stop) -> Result<Option<String>> {
        // If the build fails, no binary of an earlier submission must be left.
        self.binaries(lab).for_each(|binary| _ = fs::remove_file(binary));
        let cargo = self.workspace().build_tests(&self.package(lab));
        let mut command = Command::new(self.toolchain.join("bin/cargo"));
        command.args(cargo.get_args()).args(["--offline", "--quiet", "--color=never"]);
        command.current_dir(self.folder()).env("CARGO_HOME", cargo_home()).env("HOME", "/tmp");
        let search = std::env::var("PATH").unwrap_or_default();
        command.env("PATH", format!("{}:{search}", self.toolchain.join("bin").display()));
        command.envs(std::env::vars_os().filter(|(name, _)| {
            BUILD_VARIABLES
                .iter()
                .any(|start| name.as_encoded_bytes().starts_with(start.as_bytes()))
        }));
        let mut command = self.sandbox.enclose(&command);
        let started = Capture::of(command.stdin(Stdio::null()))
            .and_then(|capture| Ok((capture, Process::start(&mut command)?)));
        drop(command);
        let (capture, process) = started.context("cannot start Cargo")?;
        let mut excess = None;
        while excess.is_none() && !process.wait(TICK) && !stop.requested() {
            excess = self.sandbox.excess(&process);
        }
        let status = self.sandbox.status(process.end().status);
        let messages = String::from_utf8_lossy(&capture.finish()).into_owned();
        let name = self.name(lab.package);
        let mut lines = messages.lines().map(str::trim);
        let of_machine = lines.find(|line| {
            sandbox::is_shortage(line) || OF_MACHINE.iter().any(|text| line.contains(text))
        });
        match (excess, of_machine) {
            _ if status.success() => Ok(None),
            _ if stop.requested() => bail!("the grader has stopped the compiler"),
            (Some(limit), _) => Ok(Some(format!("{name} does not compile; the compiler {limit}"))),
            (None, None) if messages.contains("could not compile") => {
                Ok(Some(format!("{}:\n{messages}", rules::headline(&self.items, &name, &messages))))
            }
            (None, line) => {
                let line = line.or(messages.lines().next()).unwrap_or("no message");
                Err(anyhow!("the compiler has failed ({status}): {line}"))
            }
        }
    }

    /// Links the tests of a lab and the programs that they start into the copy. The next build
    /// makes new files, and does not change these.
    fn keep_programs(&self, lab: &Lab, built: &mut Built) -> Result<()> {
        let folder = Path::new(&self.name(lab.package)).join("src/bin");
        let sources = self.items.iter().filter(|item| item.path.parent() == Some(&folder));
        let names = sources.filter_map(|item| item.path.file_stem());
        let programs: Vec<_> = names.map(|name| self.target().join("debug").join(name)).collect();
        built.needs_bench |= !programs.is_empty() && !self.sandbox.isolates();
        for from in self.binaries(lab).chain(programs.iter().map(PathBuf::as_path)) {
            let to = self.in_copy(built, from);
            let linked = fs::create_dir_all(to.parent().expect("a file is in a folder"))
                .and_then(|()| if to.exists() { Ok(()) } else { fs::hard_link(from, &to) });
            linked.with_context(|| cannot("copy", from))?;
        }
        Ok(())
    }

    /// Returns the folder with a copy, and where the tests must see it.
    pub(super) fn mount(&self, built: &Built) -> [PathBuf; 2] {
        [built.copy.path().to_owned(), self.root.clone()]
    }

    /// Returns a test with the paths at which it finds the files of a copy.
    pub(super) fn located(&self, built: &Built, test: &Test) -> Test {
        if self.sandbox.isolates() {
            return test.clone();
        }
        let [binary, folder] =
            [&test.binary, &test.folder].map(|at| self.in_copy(built, at).into());
        Test { binary, folder, ..test.clone() }
    }

    fn in_copy(&self, built: &Built, path: &Path) -> PathBuf {
        built.copy.path().join(path.strip_prefix(&self.root).unwrap_or(path))
    }

    fn binaries(&self, lab: &Lab) -> impl Iterator<Item = &Path> {
        self.tests.iter().filter(|test| test.package == lab.package).map(|test| &*test.binary)
    }

    fn package(&self, lab: &Lab) -> Vec<workspace::Lab> {
        let name = self.name(lab.package);
        self.packages.iter().filter(|package| package.package == name).cloned().collect()
    }

    fn folder(&self) -> PathBuf {
        self.root.join("labs")
    }

    fn target(&self) -> PathBuf {
        self.root.join("target")
    }

    fn copies(&self) -> PathBuf {
        self.root.join("copies")
    }

    /// Returns the workspace as Cargo knows it.
    pub(super) fn workspace(&self) -> Workspace {
        Workspace { target: Some(self.target()), ..Workspace::at(&self.folder()) }
    }
}

/// Returns our solutions that follow the rules for students. Those of diskv and shardtxn need
/// other crates than their skeletons have.
fn known_good(kit: &Path, handout: &Handout, skeletons: &[Item]) -> Result<Submission> {
    let Handout { edition, labs, .. } = handout;
    let solved = labs.iter().filter(|lab| !lab.is_extra).map(|lab| lab.package).collect();
    let solved = Handout { edition, labs: labs.clone(), solved };
    let items = solved.items(kit).map_err(Error::msg)?;
    let mut code = Submission::default();
    for lab in labs.iter().filter(|lab| !lab.is_extra).map(|lab| edition.package(lab)) {
        let allowed = rules::crates(skeletons, &lab);
        if rules::crates(&items, &lab).iter().all(|name| allowed.contains(name)) {
            let source = Path::new(&lab).join("src");
            let own = items.iter().filter(|item| item.path.starts_with(&source));
            code.files.extend(own.map(|item| (item.path.clone(), item.contents.clone())));
            code.labs.insert(lab);
        }
    }
    Ok(code)
}

/// Returns the folder in which Cargo keeps the sources of dependencies.
fn cargo_home() -> PathBuf {
    let default = || std::env::home_dir().unwrap_or_default().join(".cargo");
    std::env::var_os("CARGO_HOME").map_or_else(default, PathBuf::from)
}
