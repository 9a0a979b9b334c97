//! Defines [`Handout`]: the year, labs and solutions selected for a student workspace.

use std::path::Path;

use catalog::course::{Lab, Part};
use catalog::edition::Edition;

/// What a handout contains.
#[derive(Debug)]
pub struct Handout {
    /// The year, with its labs and names.
    pub edition: &'static Edition,
    /// The labs of the workspace.
    pub labs: Vec<&'static Lab>,
    /// The packages of the labs that come with a solution.
    pub solved: Vec<&'static str>,
}

impl Handout {
    /// Returns a handout with all years' skeletons under their repository names, for the handbook.
    pub fn of_all_labs() -> Self {
        let edition = Edition::of_repository();
        Handout { edition, labs: edition.labs_and_extras().collect(), solved: Vec::new() }
    }

    /// Returns the parts of the workspace, in the order of the course.
    pub fn parts(&self) -> impl Iterator<Item = &'static Part> {
        let mut parts = Vec::from_iter(self.labs.iter().flat_map(|lab| self.edition.parts_of(lab)));
        // Two labs may alternate: kvraft1's 4B comes between rsm's 4A and 4C. The repository's own
        // tags are from different years, so they give no order.
        if self.edition.handouts.is_some() {
            parts.sort_by_key(|part| (part.lab.is_extra, part.tag));
        }
        parts.into_iter()
    }

    pub(crate) fn has_lab(&self, package: &str) -> bool {
        self.labs.iter().any(|lab| lab.package == package)
    }

    /// Returns the lab that contains a path, before the path gets the year's package names.
    pub(crate) fn lab_of(&self, path: &Path) -> Option<&'static Lab> {
        self.labs.iter().copied().find(|lab| path.starts_with(lab.package))
    }

    /// Returns the lab that contains a path that uses the year's package names.
    pub fn lab_at(&self, path: &Path) -> Option<&'static Lab> {
        self.labs.iter().copied().find(|lab| path.starts_with(self.edition.package(lab)))
    }

    pub(crate) fn is_solved(&self, package: &str) -> bool {
        self.solved.contains(&package)
    }
}
