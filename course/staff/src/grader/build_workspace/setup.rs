//! Creates the workspace with our solutions, lists its tests, and prepares the compiler's sandbox.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::SystemTime;

use anyhow::{Context, Error, Result, anyhow};
use catalog::course::Lab;
use handout::contents::{Handout, Item, LOCK};
use handout::git;
use scripts::lab::handin::restrictions;
use scripts::lab::handin::submission::Submission;
use toolbox::files::error_context;
use toolbox::runner::lock::Lock;
use toolbox::runner::stop::StopFlag;
use toolbox::runner::workspace::Test;

use super::{BuildWorkspace, Files, Stage, cargo_home};
use crate::sandbox::{Limits, Sandbox};

const COMPILER_LIMITS: Limits = Limits { cpu: 600, memory: 8 << 10, files: 2 << 10, processes: 64 };

impl BuildWorkspace {
    /// Writes the workspace with our solutions, builds the tests of the labs in `graded`, and lists
    /// them. The list must not come from a binary with a student's code.
    pub(in crate::grader) fn new(
        kit: &Path,
        handout: Handout,
        graded: &[&Lab],
        sandbox: Sandbox,
    ) -> Result<Self> {
        let target = toolbox::cargo::build_dirs(kit)?.target_directory;
        let root = target.join("grade").join(handout.edition.year.to_string());
        let lock = Lock::acquire(&root).map_err(|_| {
            anyhow!("another `lab grade` is using this repository: wait until it has ended")
        })?;
        let all_items = handout.items_with_hidden_tests(kit).map_err(Error::msg)?;
        let mut builder = BuildWorkspace {
            solution: reference_submission(kit, &handout, &all_items)?,
            published: published_solutions(kit, &handout)?,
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
        builder.write_sources(&builder.solution, Stage::Hidden)?;
        let mut rustc = Command::new("rustc");
        rustc.args(["--print", "sysroot"]).current_dir(builder.labs_dir());
        builder.toolchain_dir = toolbox::cargo::output(&mut rustc, true)?.trim().into();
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
        graded.iter().try_for_each(|lab| self.compile(lab, &StopFlag::default()).map(drop))?;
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
        // Without these locks, a build fails while a different Cargo rewrites the index. Cargo opens
        // them for writing. No code of a submission runs in this sandbox.
        let locks = [".package-cache", ".package-cache-mutate"].map(|it| cargo_home().join(it));
        self.sandbox.writable.extend(locks.into_iter().filter(|path| path.exists()));
        let allowed = self.sandbox.with_writable(&self.target_dir());
        self.sandbox = allowed.with_context(|| error_context("change", &self.target_dir()))?;
        Ok(())
    }
}

/// Returns the Rust files of each reference solution and plain solution in this repository.
fn published_solutions(kit: &Path, handout: &Handout) -> Result<Vec<Files>> {
    let mut solutions: BTreeMap<PathBuf, Files> = BTreeMap::new();
    for path in git::files(kit).map_err(Error::msg)? {
        for lab in &handout.labs {
            // A class may be in the clone too, so other folders do not count.
            let is_ours =
                [lab.package, "editions", "course/plain"].map(|top| path.starts_with(top));
            if !is_ours.contains(&true) || path.extension() != Some("rs".as_ref()) {
                continue;
            }
            let source = Path::new(lab.package).join("src");
            if let Some(folder) = path.ancestors().find(|folder| folder.ends_with(&source))
                && let Ok(contents) = fs::read(kit.join(&path))
            {
                let name = path.strip_prefix(folder).expect("the folder is an ancestor");
                let copy = Path::new(&handout.edition.package(lab)).join("src").join(name);
                solutions.entry(folder.to_owned()).or_default().insert(copy, contents);
            }
        }
    }
    Ok(solutions.into_values().collect())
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
