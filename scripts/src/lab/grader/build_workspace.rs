//! Builds submissions in a workspace that has the pristine tests, and one student's files in each
//! lab's `src` folder.
//!
//! The workspace stays in the target folder of this repository, so that Cargo builds the
//! simulator and the tester only once. The tests run from a copy of what was built, so the next
//! submission is built meanwhile.
//!
//! A student's code can read files while it is compiled, with `include_str!`, and while it runs. So
//! a secret is in the workspace only while the compiler needs it:
//!
//! * The hidden tests come in after the student's libraries and the public tests are built. They
//!   get binaries and a copy of their own.
//! * The solutions of `--with-solution` are built once. Then their files become empty.
//! * What was built from a lab is removed after each submission, and after our own solution.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Seek};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime};

use anyhow::{Context, Error, Result, anyhow, bail};
use tempfile::TempDir;

use super::points;
use super::results::Fault;
use crate::files::error_context;
use crate::lab::handin::restrictions;
use crate::lab::handin::submission::Submission;
use crate::runner::lock::Lock;
use crate::runner::process::Process;
use crate::runner::sandbox::{self, Limits, OutputCapture, Sandbox};
use crate::runner::stop::StopFlag;
use crate::runner::workspace::{self, Executable, Test, Workspace};
use handout::contents::{Handout, Item, LOCK};
use handout::course::Lab;
use handout::{debug_lines, facades};

const COMPILER_LIMITS: Limits = Limits { cpu: 600, memory: 8 << 10, files: 2 << 10, processes: 64 };

const LIMIT_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Variables that affect Cargo builds. Without them, the sandboxed Cargo would rebuild everything.
const BUILD_ENV_PREFIXES: [&str; 4] =
    ["CARGO_BUILD_", "CARGO_INCREMENTAL", "CARGO_PROFILE_", "RUSTFLAGS"];

const HOST_FAILURE_MESSAGES: [&str; 4] =
    ["No space left on device", "Disk quota", "SIGKILL", "linking with"];

/// The compiler's code for an ambiguous name, such as `println` with labstd's feature `print`.
const AMBIGUOUS_NAME_ERROR: &str = "E0659";

#[derive(Debug)]
pub(super) struct BuildWorkspace {
    /// The folder with the workspace, its target folder and the copies.
    root: PathBuf,
    pub(super) handout: Handout,
    /// The files that a student's code may see.
    items: Vec<Item>,
    items_with_hidden: Vec<Item>,
    /// The files with the hidden tests and the solutions.
    pub(super) all_items: Vec<Item>,
    /// The labs as Cargo knows them.
    packages: Vec<workspace::Lab>,
    /// All tests of the labs that are graded.
    pub(super) tests: Vec<Test>,
    /// For each of these labs, the binaries that our solution has built.
    executables: BTreeMap<&'static str, Vec<Executable>>,
    /// Our solutions, as a student would hand them in.
    pub(super) solution: Submission,
    /// The compiler's sandbox.
    sandbox: Sandbox,
    toolchain_dir: PathBuf,
    /// Prevents two graders from using one workspace.
    _lock: Option<Lock>,
}

/// Which tests are built and run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Public,
    Hidden,
}

/// What `std::sync::atomic` means in the labs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Atomics {
    Simulated,
    /// For code from an older workspace that hands an atomic to another crate.
    Real,
}

/// The binaries and sources of one submission, for the tests of one stage.
#[derive(Debug)]
pub(super) struct Artifacts {
    copy: TempDir,
    /// For each lab whose tests cannot run, the reason.
    pub(super) problems: BTreeMap<String, String>,
}

/// What was built for one submission.
#[derive(Debug)]
pub(super) struct Builds {
    pub(super) public: Artifacts,
    /// Other users cannot read it before [`Artifacts::make_readable`].
    pub(super) hidden: Artifacts,
    /// Whether the next build must wait for the runs. Without isolation, they start binaries from
    /// the build workspace, and could read the hidden tests there.
    pub(super) blocks_next_build: bool,
}

impl Artifacts {
    /// Makes the copy readable by the user account that runs the tests.
    pub(super) fn make_readable(&self) -> Result<()> {
        let folder = self.copy.path();
        crate::platform::set_world_access(folder, true)
            .with_context(|| error_context("change", folder))
    }
}

impl BuildWorkspace {
    /// Writes the workspace with our solutions, builds the tests of the labs in `graded`, and lists
    /// them. The list must not come from a binary with a student's code.
    pub(super) fn new(
        kit: &Path,
        handout: Handout,
        graded: &[&Lab],
        sandbox: Sandbox,
    ) -> Result<Self> {
        let target = crate::cargo::build_dirs(kit)?.target_directory;
        let root = target.join("grade").join(handout.edition.year.to_string());
        let lock = Lock::acquire(&root).map_err(|_| {
            anyhow!("another `lab grade` is using this repository: wait until it has ended")
        })?;
        let all_items = handout.items_with_hidden_tests(kit).map_err(Error::msg)?;
        let mut builder = BuildWorkspace {
            solution: reference_submission(kit, &handout, &all_items)?,
            root,
            items: handout.items(kit).map_err(Error::msg)?,
            items_with_hidden: all_items.clone(),
            all_items,
            handout,
            packages: Vec::new(),
            tests: Vec::new(),
            executables: BTreeMap::new(),
            sandbox: Sandbox { limits: COMPILER_LIMITS, is_low_priority: true, ..sandbox },
            toolchain_dir: PathBuf::new(),
            _lock: lock,
        };
        // Remove any copies that a killed grader left behind.
        let _ = fs::remove_dir_all(builder.copies_dir());
        fs::create_dir_all(builder.copies_dir())
            .with_context(|| error_context("create", &builder.root))?;
        // Do not reuse the repository's build: it has the compiled reference solutions, and the
        // compiler can read this target folder.
        builder.write_sources(&builder.solution, Stage::Hidden, Atomics::Simulated, true)?;
        let mut rustc = Command::new("rustc");
        rustc.args(["--print", "sysroot"]).current_dir(builder.labs_dir());
        builder.toolchain_dir = crate::cargo::output(&mut rustc, true)?.trim().into();
        for folder in [&builder.root, &builder.toolchain_dir, &cargo_home()] {
            builder.sandbox.check_access(folder)?;
        }
        builder.packages = builder.workspace().labs()?;
        for lab in graded {
            let packages = builder.cargo_packages(lab);
            let tests = builder.workspace().tests(&packages).context("cannot build the tests")?;
            builder.executables.insert(lab.package, builder.workspace().executables(&packages)?);
            // The points table uses this repository's package names.
            let package = || lab.package.to_owned();
            builder.tests.extend(tests.into_iter().map(|test| Test { package: package(), ..test }));
        }
        let has_git_crates = builder.keep_lock_file()?;
        builder.prepare_sandbox(has_git_crates)?;
        builder.erase_solutions(graded)?;
        Ok(builder)
    }

    /// Keeps the `Cargo.lock` that Cargo has just written. In the sandbox Cargo cannot
    /// change this file. Returns whether a crate comes from a Git repository.
    fn keep_lock_file(&mut self) -> Result<bool> {
        let path = self.labs_dir().join(LOCK);
        let contents = fs::read_to_string(&path).with_context(|| error_context("read", &path))?;
        self.replace_item(Path::new(LOCK), contents.as_bytes());
        Ok(contents.contains("source = \"git+"))
    }

    fn replace_item(&mut self, path: &Path, contents: &[u8]) {
        let items = self.items.iter_mut().chain(&mut self.items_with_hidden);
        items.filter(|item| item.path == path).for_each(|item| item.contents = contents.to_vec());
    }

    /// Replaces the sources of the solved labs with empty files. These are older than the
    /// libraries, so Cargo keeps the libraries.
    fn erase_solutions(&mut self, graded: &[&Lab]) -> Result<()> {
        let mut folders = Vec::new();
        for lab in self.handout.labs.iter().filter(|lab| self.handout.solved.contains(&lab.package))
        {
            let name = self.package_name(lab.package);
            match self.student_labs().find(|own| lab.builds_on.contains(&own.package)) {
                None => folders.push(Path::new(&name).join("src")),
                Some(own) => printing::error_line!(
                    "warning: a submission can read our {name}, because that is built again with \
                     each student's {}",
                    self.package_name(own.package)
                ),
            }
        }
        if folders.is_empty() {
            return Ok(());
        }
        // Cargo's settings may differ in the sandbox. The grader's self-check reports any errors.
        for has_print in [false, true] {
            for atomics in [Atomics::Real, Atomics::Simulated] {
                self.write_sources(&self.solution, Stage::Hidden, atomics, has_print)?;
                graded
                    .iter()
                    .try_for_each(|lab| self.compile(lab, &StopFlag::default()).map(drop))?;
            }
        }
        let mut sources: Vec<PathBuf> = self.items.iter().map(|item| item.path.clone()).collect();
        sources.retain(|path| folders.iter().any(|folder| path.starts_with(folder)));
        for source in sources {
            self.replace_item(&source, b"");
            let path = self.labs_dir().join(source);
            let emptied =
                File::create(&path).and_then(|it| it.set_modified(SystemTime::UNIX_EPOCH));
            emptied.with_context(|| error_context("write", &path))?;
        }
        Ok(())
    }

    fn prepare_sandbox(&mut self, has_git_crates: bool) -> Result<()> {
        // The rest of Cargo's folder may contain the instructor's passwords. After
        // `cargo install --git`, the folder `git` has the whole kit.
        let parts = ["registry", "config.toml"].into_iter().chain(has_git_crates.then_some("git"));
        let readable = parts.map(|part| cargo_home().join(part)).filter(|path| path.exists());
        let readable = readable.chain([self.toolchain_dir.clone(), self.labs_dir()]);
        self.sandbox.readable = readable.map(|path| [path.clone(), path]).collect();
        let allowed = self.sandbox.with_writable(&self.target_dir());
        self.sandbox = allowed.with_context(|| error_context("change", &self.target_dir()))?;
        Ok(())
    }

    /// Returns the name that the package of a lab has in this year.
    pub(super) fn package_name(&self, package: &str) -> String {
        Lab::of(package).map_or(package.to_owned(), |lab| self.handout.edition.package(lab))
    }

    /// Returns the labs that a student must hand in.
    pub(super) fn student_labs(&self) -> impl Iterator<Item = &'static Lab> {
        let is_solved = |lab: &Lab| self.handout.solved.contains(&lab.package);
        self.handout.labs.iter().copied().filter(move |lab| !is_solved(lab))
    }

    /// Returns whether the code in the folder `lab` is the solution that `handout` gives out.
    ///
    /// Only the files that the solution changes count. `lib.rs` does not count either: it only
    /// declares modules, and its documentation depends on the other labs of a workspace.
    pub(super) fn is_released_solution(&self, code: &Submission, lab: &str) -> bool {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).replace("\r\n", "\n");
        let mut has_match = false;
        for (path, ours) in self.solution.files.iter().filter(|(path, _)| path.starts_with(lab)) {
            let is_given = self.items.iter().any(|it| it.path == *path && it.contents == *ours);
            if is_given || path.ends_with("lib.rs") {
                continue;
            }
            if code.files.get(path).is_none_or(|theirs| text(theirs) != text(ours)) {
                return false;
            }
            has_match = true;
        }
        has_match
    }

    fn write_sources(
        &self,
        code: &Submission,
        stage: Stage,
        atomics: Atomics,
        has_print: bool,
    ) -> Result<Vec<Item>> {
        let labs: Vec<String> =
            self.student_labs().map(|lab| self.package_name(lab.package)).collect();
        let mut items =
            if stage == Stage::Hidden { &self.items_with_hidden } else { &self.items }.clone();
        if atomics == Atomics::Real {
            facades::remove_atomics(&mut items).map_err(Error::msg)?;
        }
        if !has_print {
            debug_lines::remove_print(&mut items).map_err(Error::msg)?;
        }
        restrictions::write_workspace(&self.labs_dir(), &items, code, &labs)
    }

    /// Builds the tests of these labs with the code of a student.
    pub(super) fn build(
        &self,
        code: &Submission,
        labs: &[&Lab],
        stop: &StopFlag,
    ) -> Result<Builds, Fault> {
        self.student_labs()
            .flat_map(|lab| self.helper_binaries(lab))
            .for_each(|old| _ = fs::remove_file(old));
        let builds = self.build_with_fallbacks(code, labs, stop);
        let cleaned = self.clean();
        let mut builds = builds?;
        cleaned?;
        if !self.sandbox.is_isolated() {
            builds.blocks_next_build = self.tests.iter().any(points::is_hidden);
            // The tests refer to these binaries by their paths in the build workspace.
            for binary in labs.iter().flat_map(|lab| self.helper_binaries(lab)) {
                let kept = self.path_in_copy(&builds.public, binary);
                if kept.exists() {
                    ensure_hard_link(&kept, binary)?;
                    builds.blocks_next_build = true;
                }
            }
        }
        Ok(builds)
    }

    /// Uses std's own macros for printing if the compiler finds a name ambiguous, and the real
    /// atomics only if more labs compile with them.
    fn build_with_fallbacks(
        &self,
        code: &Submission,
        labs: &[&Lab],
        stop: &StopFlag,
    ) -> Result<Builds, Fault> {
        let mut simulated = self.build_stages(code, labs, Atomics::Simulated, true, stop)?;
        let has_print =
            !simulated.public.problems.values().any(|it| it.contains(AMBIGUOUS_NAME_ERROR));
        if !has_print {
            self.clean()?;
            simulated = self.build_stages(code, labs, Atomics::Simulated, false, stop)?;
        }
        let problems = &simulated.public.problems;
        let is_rejected = problems.keys().any(|lab| code.labs.contains(&self.package_name(lab)));
        if !is_rejected || !mentions_atomics(code) {
            return Ok(simulated);
        }
        // The student's code must not see what was built from the hidden tests.
        self.clean()?;
        let real = self.build_stages(code, labs, Atomics::Real, has_print, stop)?;
        Ok(if real.public.problems.len() < problems.len() { real } else { simulated })
    }

    fn build_stages(
        &self,
        code: &Submission,
        labs: &[&Lab],
        atomics: Atomics,
        has_print: bool,
        stop: &StopFlag,
    ) -> Result<Builds, Fault> {
        let items = self.write_sources(code, Stage::Public, atomics, has_print)?;
        let mut public = self.copy_sources(&items)?;
        for lab in labs {
            let is_used = |own: &&Lab| own == lab || lab.builds_on.contains(&own.package);
            let used: Vec<_> = self
                .student_labs()
                .filter(is_used)
                .map(|own| self.package_name(own.package))
                .collect();
            let problem = match used.iter().find(|name| !code.labs.contains(*name)) {
                Some(name) => Some(format!("{name}/src is missing")),
                None => self.compile(lab, stop)?,
            };
            let Some(problem) = problem else {
                self.link_binaries(lab, &public)?;
                continue;
            };
            if let Some(reason) = used.iter().find_map(|name| code.packing_defect(name)) {
                return Err(Fault::Packing(reason));
            }
            if let Some(solved) = legacy_solved_dependency(&self.handout, lab, code) {
                let name = self.package_name(lab.package);
                return Err(Fault::Machine(format!(
                    "{name} does not compile with our {solved}, and an earlier release handed out \
                     a different one: grade this student's {name} without --with-solution"
                )));
            }
            public.problems.insert(lab.package.to_owned(), problem);
        }
        public.make_readable()?;

        let mut hidden =
            Artifacts { problems: public.problems.clone(), ..self.copy_sources(&items)? };
        let is_due = |lab: &&&Lab| {
            self.tests_of(lab).any(points::is_hidden) && !public.problems.contains_key(lab.package)
        };
        for lab in labs.iter().filter(is_due) {
            self.write_sources(code, Stage::Hidden, atomics, has_print)?;
            let Some(problem) = self.compile(lab, stop)? else {
                self.link_binaries(lab, &hidden)?;
                continue;
            };
            let name = self.package_name(lab.package);
            let problem = format!("{name} does not compile with the hidden tests:\n{problem}");
            hidden.problems.insert(lab.package.to_owned(), problem);
        }
        Ok(Builds { public, hidden, blocks_next_build: false })
    }

    /// Makes a private folder with the sources and the manifests, which the tester reads to explain
    /// a failure.
    fn copy_sources(&self, items: &[Item]) -> Result<Artifacts> {
        let copy = tempfile::tempdir_in(self.copies_dir())
            .and_then(|copy| crate::platform::set_world_access(copy.path(), false).map(|()| copy));
        let copy = copy.with_context(|| error_context("write", &self.copies_dir()))?;
        let is_read = |item: &&Item| {
            self.handout.lab_at(&item.path).is_some() || item.path.iter().count() == 1
        };
        for item in items.iter().filter(is_read) {
            item.write(&copy.path().join("labs")).map_err(Error::msg)?;
        }
        // Some limits and checks depend on the year, which the tester reads from this file.
        let record = copy.path().join("labs").join(handout::record::NAME);
        let year = serde_json::json!({ "year": self.handout.edition.year });
        fs::write(&record, year.to_string()).with_context(|| error_context("write", &record))?;
        Ok(Artifacts { copy, problems: BTreeMap::new() })
    }

    /// Puts the skeletons back, and removes all that was built from the labs of a student.
    fn clean(&self) -> Result<()> {
        self.write_sources(&Submission::default(), Stage::Public, Atomics::Simulated, true)?;
        let mut cargo = crate::cargo::command("clean");
        crate::cargo::set_target_dir(
            cargo.args(["--offline", "--color=never"]),
            &self.target_dir(),
        );
        cargo.args(
            self.student_labs().map(|lab| format!("--package={}", self.package_name(lab.package))),
        );
        crate::cargo::output(cargo.current_dir(self.labs_dir()), true).map(drop)
    }

    /// Returns the compile errors of a lab, if any. `Err` means that the host has failed.
    fn compile(&self, lab: &Lab, stop: &StopFlag) -> Result<Option<String>> {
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
        crate::cargo::set_target_dir(&mut command, &self.target_dir());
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
        let messages = String::from_utf8_lossy(&capture.finish()).into_owned();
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
            (None, None) if messages.contains("could not compile") => Ok(Some(format!(
                "{}:\n{messages}",
                restrictions::error_headline(&self.items, &name, &messages)
            ))),
            (None, line) => {
                let line = line.or(messages.lines().next()).unwrap_or("no message");
                Err(anyhow!("the compiler has failed ({status}): {line}"))
            }
        }
    }

    /// Hard-links a lab's tests and the binaries that they start into the copy. The next build
    /// creates new files, and leaves these unchanged.
    fn link_binaries(&self, lab: &Lab, built: &Artifacts) -> Result<()> {
        for Executable { path, .. } in self.executables_of(lab) {
            ensure_hard_link(path, &self.path_in_copy(built, path))?;
        }
        Ok(())
    }

    /// Returns the binaries that the tests of a lab start.
    fn helper_binaries(&self, lab: &Lab) -> Vec<&Path> {
        let programs = self.executables_of(lab).iter().filter(|it| !it.is_test());
        programs.map(|program| &*program.path).collect()
    }

    fn executables_of(&self, lab: &Lab) -> &[Executable] {
        self.executables.get(lab.package).map_or(&[], Vec::as_slice)
    }

    /// Returns the folder with a copy, and where the tests must see it.
    pub(super) fn bind_mount(&self, built: &Artifacts) -> [PathBuf; 2] {
        [built.copy.path().to_owned(), self.root.clone()]
    }

    /// Returns a test with the paths at which it finds the files of a copy.
    pub(super) fn relocate_test(&self, built: &Artifacts, test: &Test) -> Test {
        if self.sandbox.is_isolated() {
            return test.clone();
        }
        let [binary, folder] =
            [&test.binary, &test.folder].map(|at| self.path_in_copy(built, at).into());
        Test { binary, folder, ..test.clone() }
    }

    fn path_in_copy(&self, built: &Artifacts, path: &Path) -> PathBuf {
        built.copy.path().join(path.strip_prefix(&self.root).unwrap_or(path))
    }

    fn tests_of(&self, lab: &Lab) -> impl Iterator<Item = &Test> {
        self.tests.iter().filter(|test| test.package == lab.package)
    }

    fn cargo_packages(&self, lab: &Lab) -> Vec<workspace::Lab> {
        let name = self.package_name(lab.package);
        self.packages.iter().filter(|package| package.package == name).cloned().collect()
    }

    fn labs_dir(&self) -> PathBuf {
        self.root.join("labs")
    }

    fn target_dir(&self) -> PathBuf {
        self.root.join("target")
    }

    fn copies_dir(&self) -> PathBuf {
        self.root.join("copies")
    }

    /// Returns the workspace as Cargo knows it.
    pub(super) fn workspace(&self) -> Workspace {
        Workspace { target: Some(self.target_dir()), ..Workspace::at(&self.labs_dir()) }
    }
}

fn mentions_atomics(code: &Submission) -> bool {
    code.files.values().any(|source| String::from_utf8_lossy(source).contains("atomic"))
}

/// Returns a solved dependency of `lab` for which the student may have an older release's solution.
fn legacy_solved_dependency(handout: &Handout, lab: &Lab, code: &Submission) -> Option<String> {
    let root_of =
        |lab| code.files.get(&Path::new(&handout.edition.package(lab)).join("src/lib.rs"));
    let own = root_of(lab)?;
    for base in handout.labs.iter().filter(|base| lab.builds_on.contains(&base.package)) {
        let root = String::from_utf8_lossy(root_of(base).unwrap_or(own));
        let is_solved = handout.solved.contains(&base.package);
        if is_solved && base.had_other_solution && !facades::has_line(&root) {
            return Some(handout.edition.package(base));
        }
    }
    None
}

/// Moves newly linked binaries to the paths in the list of tests. With different features of
/// labstd, a binary has a different hash in its name, and since Rust 1.100 in its folder too.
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

fn ensure_hard_link(from: &Path, to: &Path) -> Result<()> {
    let linked = fs::create_dir_all(to.parent().expect("a file is in a folder"))
        .and_then(|()| if to.exists() { Ok(()) } else { fs::hard_link(from, to) });
    linked.with_context(|| error_context("copy", from))
}

/// Returns our solutions that follow the rules for students. Leaves out extra labs, and any
/// solution that needs a crate which its skeleton lacks.
fn reference_submission(kit: &Path, handout: &Handout, skeletons: &[Item]) -> Result<Submission> {
    let Handout { edition, labs, .. } = handout;
    let solved = labs.iter().filter(|lab| !lab.is_extra).map(|lab| lab.package).collect();
    let solved = Handout { edition, labs: labs.clone(), solved };
    let items = solved.items(kit).map_err(Error::msg)?;
    let mut code = Submission::default();
    for lab in labs.iter().filter(|lab| !lab.is_extra).map(|lab| edition.package(lab)) {
        let allowed = restrictions::allowed_crates(skeletons, &lab);
        if restrictions::allowed_crates(&items, &lab).iter().all(|name| allowed.contains(name)) {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_binary_with_other_features_moves_to_its_listed_path() {
        for layout in ["deps/NAME-HASH", "build/rsm/HASH/out/NAME-HASH"] {
            let target = tempfile::tempdir().unwrap();
            let executable = |name: &str, hash: &str| -> Executable {
                let path = target.path().join(layout.replace("NAME", name).replace("HASH", hash));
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
}
