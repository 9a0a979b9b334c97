//! Builds one submission: first with the public tests, and then with the hidden ones.

use std::fs;

use anyhow::Result;
use catalog::course::Lab;
use scripts::lab::handin::submission::Submission;
use toolbox::runner::stop::StopFlag;

use super::artifacts::ensure_hard_link;
use super::{Artifacts, BuildWorkspace, Builds, Stage};
use crate::grader::points;
use crate::grader::results::Fault;

impl BuildWorkspace {
    /// Builds the tests of these labs with the code of a student.
    pub(in crate::grader) fn build(
        &self,
        code: &Submission,
        labs: &[&Lab],
        stop: &StopFlag,
    ) -> Result<Builds, Fault> {
        self.student_labs()
            .flat_map(|lab| self.helper_binaries(lab))
            .for_each(|old| _ = fs::remove_file(old));
        let builds = self.build_stages(code, labs, stop);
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

    fn build_stages(
        &self,
        code: &Submission,
        labs: &[&Lab],
        stop: &StopFlag,
    ) -> Result<Builds, Fault> {
        let items = self.write_sources(code, Stage::Public)?;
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
            public.problems.insert(lab.package.to_owned(), problem);
        }
        public.make_readable()?;

        let mut hidden =
            Artifacts { problems: public.problems.clone(), ..self.copy_sources(&items)? };
        let is_due = |lab: &&&Lab| {
            self.tests_of(lab).any(points::is_hidden) && !public.problems.contains_key(lab.package)
        };
        for lab in labs.iter().filter(is_due) {
            self.write_sources(code, Stage::Hidden)?;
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
        self.write_sources(&Submission::default(), Stage::Public)?;
        let mut cargo = toolbox::cargo::command("clean");
        toolbox::cargo::set_target_dir(
            cargo.args(["--offline", "--color=never"]),
            &self.target_dir(),
        );
        cargo.args(
            self.student_labs().map(|lab| format!("--package={}", self.package_name(lab.package))),
        );
        toolbox::cargo::output(cargo.current_dir(self.labs_dir()), true).map(drop)
    }
}
