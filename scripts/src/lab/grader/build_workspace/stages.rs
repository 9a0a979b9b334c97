//! Builds one submission: first with the public tests, and then with the hidden ones.

use std::fs;
use std::path::Path;

use anyhow::Result;

use super::artifacts::ensure_hard_link;
use super::{Artifacts, Atomics, BuildWorkspace, Builds, Stage};
use crate::lab::grader::points;
use crate::lab::grader::results::Fault;
use crate::lab::handin::submission::Submission;
use crate::runner::stop::StopFlag;
use handout::contents::Handout;
use handout::course::Lab;
use handout::facades;

/// The compiler's code for an ambiguous name, such as `println` with labstd's feature `print`.
const AMBIGUOUS_NAME_ERROR: &str = "E0659";

impl BuildWorkspace {
    /// Builds the tests of these labs with the code of a student.
    pub(in crate::lab::grader) fn build(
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
