//! Looks up one year's labs, and the names of packages and tests in its workspaces.

pub use crate::course::Edition;
use crate::course::{COURSE, Entry, Lab, Part, includes_year, leaf, split};

/// In a workspace, the suffix of MIT's tests from other years. It has no digit, so no part's filter
/// selects it.
pub const OTHER: &str = "OTHER";

/// Returns whether a test in a workspace is one that only other years had.
pub fn is_of_other_years(name: &str) -> bool {
    let last = split(name).1;
    last == OTHER || last.len() == 4 && last.parse().is_ok_and(|year: u16| year >= 2013)
}

/// Appends the command for the latest year that has the lab, if there is one.
fn suggest_other_year(error: String, lab: &str) -> String {
    match COURSE.editions.iter().rfind(|edition| edition.lab_in(lab).is_some()) {
        Some(Edition { year, .. }) => {
            format!("{error}; or run `scripts/handout NEW_FOLDER --year {year} --lab {lab}`")
        }
        None => error,
    }
}

impl Edition {
    /// Returns the edition of a year, or an error that lists the years.
    pub fn of(year: u16) -> Result<&'static Self, String> {
        COURSE.editions.iter().find(|edition| edition.year == year).ok_or_else(|| {
            let years: Vec<u16> = COURSE.editions.iter().map(|edition| edition.year).collect();
            let ranges = years.chunk_by(|one, next| one + 1 == *next).map(|run| match run {
                [first, .., last] => format!("{first} to {last}"),
                _ => run[0].to_string(),
            });
            let ranges = ranges.collect::<Vec<_>>().join(", or ");
            format!("there is no handout for {year}: choose {ranges}")
        })
    }

    /// Returns the latest edition up to a year, so an unlisted year uses its predecessor's names.
    pub fn until(year: u16) -> &'static Self {
        let editions = &COURSE.editions;
        editions.iter().rfind(|edition| edition.year <= year).unwrap_or(&editions[0])
    }

    /// Returns the labs of all years, with the names that they have in this repository.
    pub fn of_repository() -> &'static Self {
        &COURSE.repository
    }

    /// Returns the labs of this year.
    pub fn labs(&self) -> impl Iterator<Item = &'static Lab> {
        self.labs_and_extras().filter(|lab| !lab.is_extra)
    }

    /// Returns the labs of this year, and the extra labs that students can solve after them.
    pub fn labs_and_extras(&self) -> impl Iterator<Item = &'static Lab> {
        self.parts.chunk_by(|one, next| one.lab.package == next.lab.package).map(|run| run[0].lab)
    }

    /// Returns the parts that a lab has in this year.
    pub fn parts_of(&self, lab: &Lab) -> impl DoubleEndedIterator<Item = &Part> {
        self.parts.iter().filter(move |part| part.lab.package == lab.package)
    }

    /// Returns the parts of a lab, followed by its helpers.
    pub fn parts_and_helpers(&self, lab: &Lab) -> impl DoubleEndedIterator<Item = &Part> {
        self.parts.iter().chain(&self.helpers).filter(move |part| part.lab.package == lab.package)
    }

    /// Returns these labs and the labs on which they build, in the order of the course.
    /// If there are no names, returns all labs.
    pub fn choose(&self, names: &[String]) -> Result<Vec<&'static Lab>, String> {
        let mut named = Vec::new();
        for name in names {
            named.push(self.lab(name).map_err(|error| suggest_other_year(error, name))?);
        }
        let is_needed = |lab: &&Lab| {
            let needs = |named: &&Lab| named == lab || named.builds_on.contains(&lab.package);
            named.iter().any(needs) || names.is_empty() && !lab.is_extra
        };
        Ok(self.labs_and_extras().filter(is_needed).collect())
    }

    /// Returns the packages of the labs to hand out with a solution. Rejects extra labs.
    pub fn choose_solved(&self, names: &[String]) -> Result<Vec<&'static str>, String> {
        let solved = |name: &String| match self.lab(name)? {
            Lab { package, is_extra: true, .. } => {
                Err(format!("{package} has no solution for handouts: no lab builds on it"))
            }
            lab => Ok(lab.package),
        };
        names.iter().map(solved).collect()
    }

    /// Looks up one of this year's labs by its package name or MIT's name for it.
    pub fn lab(&self, name: &str) -> Result<&'static Lab, String> {
        let mut by_alias = self.labs().filter(|lab| lab.aliases.contains(&name));
        self.lab_in(name).or_else(|| by_alias.next()).ok_or_else(|| {
            let known = self.labs().map(|lab| self.package(lab)).collect::<Vec<_>>().join(", ");
            format!("{} has no lab `{}`: choose from {known}", self.year, printing::escaped(name))
        })
    }

    /// Returns the lab in a package of this year's workspace, or of this repository.
    pub fn lab_in(&self, package: &str) -> Option<&'static Lab> {
        self.labs_and_extras().find(|lab| lab.package == package || self.package(lab) == package)
    }

    /// Returns the package of a lab in a workspace of this year.
    pub fn package(&self, lab: &Lab) -> String {
        self.with_words(lab, lab.package)
    }

    /// Replaces a lab's terms in a text with this year's, even inside longer names.
    pub fn with_words(&self, lab: &Lab, text: &str) -> String {
        let applicable = lab
            .term_renames
            .iter()
            .filter(|(years, _)| includes_year(years, self.year) == Some(true));
        let pairs = applicable.flat_map(|(_, pairs)| pairs);
        pairs.fold(text.to_owned(), |text, (ours, theirs)| text.replace(ours, theirs))
    }

    /// Returns the name that a test of this repository has in a workspace of this year.
    /// `path` is the test's name, with or without its modules.
    pub fn test_name(&self, lab: &Lab, path: &str) -> String {
        let (first, last) = split(path);
        let has_test = |part: &&Part| part.tests.iter().any(|test| test.is(path));
        if let Some(part) = self.parts_and_helpers(lab).find(has_test) {
            return format!("{first}_{}", part.filter());
        }
        let is_tagged = |name: &str| lab.part_words().any(|word| word == split(name).1);
        if !is_tagged(path) {
            return leaf(path).to_owned();
        }
        // The letter of the part keeps `speed_3A` and `speed_3B` apart.
        let clashes = |name| is_tagged(name) && split(name).0 == first && split(name).1 != last;
        if lab.tests().any(|test| clashes(test.name)) {
            return format!("{first}_{}_{OTHER}", last[1..].to_lowercase());
        }
        format!("{first}_{OTHER}")
    }

    /// Returns whether `path` is this year's name for a test in `course.toml`.
    pub fn is_called(&self, lab: &Lab, test: &Entry, path: &str) -> bool {
        let name = leaf(path);
        // A student's own test may be a modified copy of a course test.
        !path.starts_with("mine::")
            && name.starts_with(split(test.name).0)
            && self.test_name(lab, test.name) == name
            && test.is(&format!("{}{}", &path[..path.len() - name.len()], leaf(test.name)))
    }

    /// Returns the part and the entry of a test in a workspace of this year.
    pub fn entry_of(&self, package: &str, path: &str) -> Option<(&Part, &Entry)> {
        let lab = self.lab_in(package)?;
        self.parts_of(lab).find_map(|part| {
            Some((part, part.tests.iter().find(|test| self.is_called(lab, test, path))?))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edition(year: u16) -> &'static Edition {
        Edition::of(year).unwrap()
    }

    #[test]
    fn a_year_has_its_labs_and_parts() {
        let packages =
            |year| edition(year).labs().map(|lab| lab.package).collect::<Vec<_>>().join(" ");
        assert_eq!(packages(2023), "mapreduce raft kvraft shardctrler shardkv");
        assert_eq!(packages(2024), "mapreduce kvsrv raft kvraft shardctrler shardkv");
        assert_eq!(packages(2026), "mapreduce kvsrv1 raft rsm kvraft1 shardkv1");
        assert_eq!(
            packages(2015),
            "mapreduce-library viewservice pbservice paxos kvpaxos paxos-shardmaster \
             paxos-shardkv diskv"
        );
        let tags = |year, lab| -> Vec<_> {
            edition(year).parts_of(Lab::of(lab).unwrap()).map(Part::filter).collect()
        };
        assert_eq!(tags(2020, "raft"), ["2A", "2B", "2C"]);
        assert_eq!(tags(2026, "raft"), ["3A", "3B", "3C", "3D"]);
        assert_eq!(tags(2024, "shardkv"), ["5A", "5B"]);
        assert_eq!(tags(2024, "mapreduce"), ["MR"]);
        let last = COURSE.editions.last().unwrap().year;
        assert_eq!(
            Edition::of(2019).unwrap_err(),
            format!("there is no handout for 2019: choose 2013 to 2018, or 2020 to {last}")
        );
    }

    /// The expected counts come from MIT's Go sources.
    #[test]
    fn a_year_has_as_many_tests_as_the_course_had() {
        let count = |year, labs: &[char]| -> usize {
            let parts = edition(year).parts.iter().filter(|part| part.tag.starts_with(labs));
            parts.map(|part| part.tests.len()).sum()
        };
        let counts = [2016, 2017, 2018, 2020, 2021].map(|year| count(year, &['2', '3', '4']));
        assert_eq!(counts, [49, 50, 53, 54, 62]);
        assert_eq!([2020, 2021].map(|year| count(year, &['1'])), [5, 7]);
    }

    #[test]
    fn choosing_a_lab_includes_its_dependencies() {
        let names = |year, lab: &str| -> Vec<_> {
            edition(year).choose(&[lab.to_owned()]).unwrap().iter().map(|lab| lab.package).collect()
        };
        assert_eq!(names(2023, "raft"), ["raft"]);
        assert_eq!(names(2023, "shardkv"), ["raft", "shardctrler", "shardkv"]);
        assert_eq!(names(2023, "shardtxn"), ["raft", "shardctrler", "shardkv", "shardtxn"]);
        assert!(edition(2026).lab("shardtxn").is_err());
        let error = edition(2023).choose(&["kvsrv".to_owned()]).unwrap_err();
        assert!(error.starts_with("2023 has no lab `kvsrv`: choose from mapreduce, raft"));
    }

    #[test]
    fn labs_are_found_by_their_mit_names() {
        for (year, name, package) in [
            (2026, "raft1", "raft"),
            (2026, "rsm1", "rsm"),
            (2026, "lock1", "kvsrv1"),
            (2026, "mr", "mapreduce"),
            (2026, "shardkv", "shardkv1"),
            (2020, "shardmaster", "shardctrler"),
            (2018, "mapreduce", "mapreduce-library"),
            (2015, "shardmaster", "paxos-shardmaster"),
        ] {
            assert_eq!(edition(year).lab(name).unwrap().package, package);
        }
    }

    #[test]
    fn only_the_tests_of_the_year_have_its_tags() {
        for (year, lab, path, name) in [
            (2024, "raft", "figure_8_2C", "figure_8_3C"),
            (2024, "raft", "figure_8_2025", "figure_8_2025"),
            (2026, "raft", "figure_8_2C", "figure_8_OTHER"),
            (2026, "raft", "figure_8_2025", "figure_8_3C"),
            (2020, "raft", "snapshot_basic_2D", "snapshot_basic_3B"),
            (2020, "kvraft", "speed_3B", "speed_b_OTHER"),
            (2024, "shardkv", "rejection_4B", "rejection_5A"),
            (2018, "mapreduce-library", "numbers::one_failure_1D", "one_failure_1D"),
            (2018, "mapreduce-library", "splitting::one_failure_1D", "one_failure_OTHER"),
        ] {
            assert_eq!(edition(year).test_name(Lab::of(lab).unwrap(), path), name);
        }
        let (part, test) = edition(2026).entry_of("raft", "variants_2025::figure_8_3C").unwrap();
        assert_eq!((part.tag, test.name), ("3C", "figure_8_2025"));
        assert!(edition(2026).entry_of("raft", "mine::figure_8_3C").is_none());
    }
}
