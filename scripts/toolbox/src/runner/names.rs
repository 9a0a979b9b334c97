//! Resolves the test names on a command line to tests.
//!
//! | argument | meaning |
//! |---|---|
//! | `all` | the course's tests of every lab, or of the labs of `--year` |
//! | `raft`, `raft1`, `2` | all parts of a lab |
//! | `2A` | a part; `--year` sets the year whose numbers and tests count |
//! | `X` | our torture tests |
//! | `everything` | both: `all` and `X` |
//! | `rumour` | all tests of a package that is not a lab; `all` means the same without labs |
//! | `2025`, `OTHER` | tests that end in this word |
//! | `raft:X`, `raft:2025` | the tests of the package `raft` that `X` or `2025` selects |
//! | `figure_8_2C`, `persistence::figure_8_2C` | the name in Rust |
//! | `TestFigure82C`, `TestFigure83C`, `TestFigure8` | the name in Go, of any year |
//! | `Persist` | only for [`select_fuzzy`], and if nothing has this name: a substring |

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail};
use catalog::course::{COURSE, Entry, Lab, Part, USUAL_YEAR, leaf, split};
use catalog::edition::{Edition, OTHER, is_of_other_years};
use record::name::{TORTURE, normalize};

use super::workspace::Test;

const MAX_SUGGESTIONS: usize = 4;

/// A shorter word is a tag, such as `2E` or `X`, and would match names only by chance.
const MIN_FRAGMENT_LEN: usize = 3;

/// The years of the course that decide what a name means.
#[derive(Clone, Copy, Debug)]
pub struct Years {
    /// The edition whose names the tests have.
    workspace: &'static Edition,
    /// The year whose lab parts apply. Without it, a tag selects the tests with that suffix in the
    /// default year's labs, and `all` selects the labs of all years.
    chosen: Option<&'static Edition>,
}

impl Years {
    /// `workspace_year` is the year of a student's workspace, and `chosen` that of `--year`.
    pub fn new(workspace_year: Option<u16>, chosen: Option<u16>) -> Self {
        Years {
            workspace: workspace_year.map_or(Edition::of_repository(), Edition::until),
            chosen: chosen.or(workspace_year).map(Edition::until),
        }
    }

    /// Returns the edition whose lab numbers the user means.
    fn edition(self) -> &'static Edition {
        self.chosen.unwrap_or(Edition::until(USUAL_YEAR))
    }

    /// Returns whether a package is a lab of the course.
    pub fn has_lab(self, package: &str) -> bool {
        self.workspace.lab_in(package).is_some()
    }

    /// Finds a lab by name, preferring the chosen year's.
    fn find_lab(self, name: &str) -> Option<&'static Lab> {
        [self.edition(), Edition::of_repository()].iter().find_map(|year| year.lab(name).ok())
    }
}

/// A test, with its metadata from `course.toml`.
struct TestInfo<'a> {
    test: &'a Test,
    lab: Option<&'static Lab>,
    /// A student's own test has no entry.
    entry: Option<&'static Entry>,
    /// The suffix of its part's test names in the repository.
    suffix: Option<&'static str>,
}

impl<'a> TestInfo<'a> {
    fn new(test: &'a Test, years: Years) -> Self {
        let edition = years.workspace;
        let Some(lab) = edition.lab_in(&test.package) else {
            return TestInfo { test, lab: None, entry: None, suffix: None };
        };
        let entry = lab.tests().find(|entry| edition.is_called(lab, entry, &test.path));
        let part = match entry {
            Some(entry) => all_parts(lab).find(|part| part_contains(part, entry)),
            None => edition.parts_of(lab).find(|part| part.filter() == test.name_suffix()),
        };
        TestInfo { test, lab: Some(lab), entry, suffix: part.map(|part| part.word) }
    }

    /// Returns the name in the repository.
    fn name(&self) -> &str {
        self.entry.map_or(self.test.name(), |entry| leaf(entry.name))
    }

    /// Returns whether the test belongs to a part and is not a variant such as `figure_8_2025`.
    fn is_base_variant(&self) -> bool {
        self.suffix.is_some_and(|suffix| self.entry.is_none() || split(self.name()).1 == suffix)
    }

    /// Returns the lab part that contains the test in the chosen year.
    fn part(&self, years: Years) -> Option<&'static Part> {
        let parts = || self.lab.into_iter().flat_map(|lab| years.edition().parts_of(lab));
        if let (Some(entry), Some(_)) = (self.entry, years.chosen) {
            return parts().find(|part| part_contains(part, entry));
        }
        let parts = parts().filter(|part| self.is_base_variant() && self.suffix == Some(part.word));
        parts.max_by_key(|part| part.filter() == self.test.name_suffix())
    }

    /// Returns the lab if the chosen year has it.
    fn lab_in_chosen_year(&self, years: Years) -> Option<&'static Lab> {
        self.lab.filter(|lab| years.chosen.is_some_and(|year| year.parts_of(lab).next().is_some()))
    }

    /// Returns whether the name of its lab selects the test.
    fn is_course_test(&self, years: Years) -> bool {
        match self.lab_in_chosen_year(years) {
            Some(_) => self.part(years).is_some(),
            None => self.is_base_variant(),
        }
    }

    /// Returns whether the test is in a list of its lab, or is the test with this name.
    fn is_in_list(&self, list: &str) -> bool {
        let tests = self.lab.and_then(|lab| lab.list(list)).unwrap_or_default();
        self.name() == list || tests.iter().any(|test| test.is(self.name()))
    }

    /// Returns whether the normalized `name` is the test's name in Go, with any year's tag or none.
    fn has_go_name(&self, name: &str) -> bool {
        let Some((lab, suffix)) = self.lab.zip(self.suffix) else { return false };
        let own =
            lab.go_names.iter().filter(|(_, list)| self.is_in_list(list)).map(|(name, _)| *name);
        let mut starts = own.chain([split(self.name()).0]).map(normalize);
        starts.any(|start| {
            name.strip_prefix(&start).is_some_and(|tag| {
                let is_tag =
                    |part: &Part| part.word == suffix && part.tag.eq_ignore_ascii_case(tag);
                tag.is_empty() || all_parts(lab).any(is_tag)
            })
        })
    }
}

fn part_contains(part: &Part, entry: &Entry) -> bool {
    part.tests.iter().any(|test| test.name == entry.name)
}

fn all_parts(lab: &Lab) -> impl Iterator<Item = &'static Part> {
    COURSE.editions.iter().flat_map(move |edition| edition.parts_of(lab))
}

/// Returns the tests that the names select, in the order of the names. If several names
/// select the same test, the test appears once.
///
/// The error is a message about the first name that matches nothing.
pub fn select(names: &[String], years: Years, tests: &[Test]) -> Result<Vec<Test>> {
    select_with(find, names, years, tests)
}

/// Like [`select`], but falls back to substring matching, as `go test -run` does. This is for
/// command lines: in a grading scheme, a partial name must remain an error.
pub fn select_fuzzy(names: &[String], years: Years, tests: &[Test]) -> Result<Vec<Test>> {
    select_with(find_name_or_fragment, names, years, tests)
}

fn select_with(
    find: impl for<'a> Fn(&str, Years, &[TestInfo<'a>]) -> Vec<&'a Test>,
    names: &[String],
    years: Years,
    tests: &[Test],
) -> Result<Vec<Test>> {
    let tests: Vec<TestInfo> = tests.iter().map(|test| TestInfo::new(test, years)).collect();
    let mut chosen = BTreeSet::new();
    let mut selected = Vec::new();
    for name in names {
        let found = find(name, years, &tests);
        if found.is_empty() {
            bail!(no_match_message(name, years, &tests));
        }
        // Two binaries of a package can have tests of the same name.
        let new = found.into_iter().filter(|it| chosen.insert((&it.package, &it.path, &it.binary)));
        selected.extend(new.cloned());
    }
    Ok(selected)
}

/// Returns the shortest unambiguous name of a test: its function, qualified by its package or its
/// module path if a test in `all` has the same name. Tests are given as (package, path).
pub(crate) fn display_name<'a>(
    (package, path): (&str, &str),
    all: impl Iterator<Item = (&'a str, &'a str)>,
) -> String {
    let name = leaf(path);
    let namesakes = Vec::from_iter(all.filter(|&(_, other)| leaf(other) == name));
    let is_ambiguous = namesakes.iter().any(|&(its, other)| its == package && other != path);
    let name = if is_ambiguous { path } else { name };
    match namesakes.iter().all(|&(its, _)| its == package) {
        true => name.to_owned(),
        false => format!("{package}:{name}"),
    }
}

/// Returns whether a test of this repository is one of the course's tests.
pub fn is_course_test(test: &Test) -> bool {
    TestInfo::new(test, Years::new(None, None)).is_base_variant()
}

/// Returns whether a test runs in real time regardless of `LAB_CLOCK`. A run takes many seconds.
pub fn starts_processes(test: &Test) -> bool {
    Lab::of(&test.package).is_some_and(|lab| lab.real_time.contains(&test.name_suffix()))
}

/// Like [`starts_processes`], but includes such a lab's torture tests that are not simulated.
pub fn needs_real_clock(test: &Test) -> bool {
    let has_processes = Lab::of(&test.package).is_some_and(|lab| !lab.real_time.is_empty());
    let is_simulated = test.name().starts_with(record::name::SIMULATED);
    starts_processes(test) || has_processes && is_torture(test) && !is_simulated
}

pub fn is_torture(test: &Test) -> bool {
    test.name_suffix() == TORTURE
}

/// Returns whether a test is a torture test that needs none of its lab's optional challenges.
pub fn is_required_torture(test: &Test) -> bool {
    is_torture(test)
        && Lab::of(&test.package).is_none_or(|lab| !lab.optional.contains(&test.name()))
}

/// Splits `raft:X` into a package and a name in this package. `a::b` is a path in Rust.
fn split_package(name: &str) -> (Option<&str>, &str) {
    match name.split_once(':') {
        Some((package, name)) if !name.starts_with(':') => (Some(package), name),
        _ => (None, name),
    }
}

/// Returns the tests that a name selects. A name can have several meanings, such as a
/// lab, a part or a test. Tries the meanings from the widest to the narrowest, and uses
/// the first that matches a test.
fn find<'a>(name: &str, years: Years, tests: &[TestInfo<'a>]) -> Vec<&'a Test> {
    let (only, name) = split_package(name);
    let (lab, only_lab) = (years.find_lab(name), only.and_then(|only| years.find_lab(only)));
    let in_group = |info: &TestInfo| {
        only.is_some()
            || years.chosen.is_none()
            || info.lab_in_chosen_year(years).is_some_and(|lab| !lab.is_extra)
    };
    let by_lab = |info: &TestInfo| match name {
        "everything" if is_torture(info.test) => in_group(info),
        "all" | "everything" => in_group(info) && info.is_course_test(years),
        _ => is_in_package(info, name, lab) && info.is_course_test(years),
    };
    let by_part = |info: &TestInfo| {
        info.part(years).is_some_and(|part| {
            part.tag.eq_ignore_ascii_case(name) || [&part.tag[..1], part.filter()].contains(&name)
        })
    };
    let mut parts = COURSE.editions.iter().flat_map(|year| &year.parts);
    let is_tag = parts.any(|part| part.tag == name && !part.lab.is_extra);
    let has_helpers = only.is_some() && !years.workspace.helpers.is_empty();
    let last_word = |info: &TestInfo| {
        [info.test.name_suffix(), split(info.name()).1].contains(&name)
            && (!is_tag || has_helpers && name == info.test.name_suffix())
            && (name != TORTURE || in_group(info))
    };
    let by_rust_name = |info: &TestInfo| {
        // The sources show only the file of a test, and not its whole path.
        let is_listed = !info.test.binary.is_empty();
        name == info.test.path || info.test.name() == if is_listed { name } else { leaf(name) }
    };
    let wanted = normalize(name);
    let by_go_name = |info: &TestInfo| match info.part(years) {
        Some(part) => wanted == normalize(&format!("{}{}", split(info.name()).0, part.tag)),
        None => !info.is_base_variant() && wanted == normalize(info.name()),
    };
    // Without the check of the tag, `1` would be the view service's `Test1`.
    let variant = |info: &TestInfo| !is_tag && info.has_go_name(&wanted);
    let of_year = |info: &TestInfo| info.part(years).is_some() && variant(info);
    let plain = |info: &TestInfo| info.is_base_variant() && variant(info);
    let in_repository = |info: &TestInfo| leaf(name) == info.name() && !info.is_base_variant();
    // A package of another project may have the name of a lab, but it has none of its parts.
    let labs: BTreeSet<&str> =
        tests.iter().filter(|it| it.suffix.is_some()).map(|it| it.test.package.as_str()).collect();
    let by_package = |info: &TestInfo| {
        let is_all = matches!(name, "all" | "everything") && (only.is_some() || labs.is_empty());
        (is_all || info.test.package == name) && !labs.contains(info.test.package.as_str())
    };
    let meanings: [&dyn Fn(&TestInfo) -> bool; 10] = [
        &by_package,
        &by_lab,
        &by_part,
        &last_word,
        &by_rust_name,
        &by_go_name,
        &of_year,
        &plain,
        &variant,
        &in_repository,
    ];
    let tests_of = |meaning: &&dyn Fn(&TestInfo) -> bool| -> Vec<&Test> {
        let searched =
            tests.iter().filter(|test| only.is_none_or(|only| is_in_package(test, only, only_lab)));
        searched.filter(|info| meaning(info)).map(|info| info.test).collect()
    };
    meanings.iter().map(tests_of).find(|found| !found.is_empty()).unwrap_or_default()
}

/// Returns whether a test is in the package with a name. `lab` is the lab with this name.
fn is_in_package(info: &TestInfo, name: &str, lab: Option<&Lab>) -> bool {
    match lab {
        // The course's `lock1` has only some tests of its lab here.
        Some(lab) => {
            info.lab.is_some_and(|own| own.package == lab.package)
                && (lab.list(name).is_none() || info.is_in_list(name))
        }
        None => info.test.package == name,
    }
}

/// A fragment selects the course's tests of the year, as in Go. It selects others only if none of
/// these matches, and those of other years last.
fn find_name_or_fragment<'a>(name: &str, years: Years, tests: &[TestInfo<'a>]) -> Vec<&'a Test> {
    let named = find(name, years, tests);
    let (only, name) = split_package(name);
    let fragment = normalize(name);
    let is_group = ["all", "everything", OTHER].contains(&name) || years.find_lab(name).is_some();
    if !named.is_empty() || is_group || fragment.len() < MIN_FRAGMENT_LEN {
        return named;
    }
    let mut by_rank: BTreeMap<_, Vec<&Test>> = BTreeMap::new();
    for info in tests {
        let part = info.part(years);
        let whole = match part {
            Some(part) => normalize(&format!("{}{}", split(info.name()).0, part.tag)),
            None => normalize(info.test.name()),
        };
        let matches = whole.find(&fragment).is_some_and(|at| at == 0 || !name.starts_with("Test"));
        if matches && only.is_none_or(|only| is_in_package(info, only, years.find_lab(only))) {
            let is_added = part.is_none_or(|part| part.lab.is_extra);
            let rank = (is_added, is_added && is_of_other_years(info.test.name()));
            by_rank.entry(rank).or_default().push(info.test);
        }
    }
    by_rank.into_values().next().unwrap_or_default()
}

/// Returns the error for a name that matches nothing.
fn no_match_message(name: &str, years: Years, tests: &[TestInfo]) -> String {
    // Among years in which the name selects the same labs, suggest only the latest.
    let mut meanings = BTreeSet::from([BTreeSet::new()]);
    let is_new = |year: &&'static Edition| {
        let found = find(name, Years { chosen: Some(year), ..years }, tests);
        meanings.insert(found.iter().map(|test| &test.package).collect())
    };
    let other = COURSE.editions.iter().rev().filter(is_new).map(|year| year.year.to_string());
    let other: Vec<String> = other.collect();
    let (shown, year) = (printing::escaped(name), years.edition().year);
    match &other[..] {
        [] => {}
        [other] => return format!("no test matches `{shown}` in {year}; try --year {other}"),
        [others @ .., last] => {
            let others = others.join(", ");
            return format!("no test matches `{shown}` in {year}; try --year {others} or {last}");
        }
    }
    let mut names = BTreeSet::from(["all", "everything", TORTURE]);
    for info in tests {
        names.extend([info.test.package.as_str(), info.test.name()]);
        names.extend(info.part(years).map(|part| part.tag));
    }
    let wanted = normalize(split_package(name).1);
    // MIT's handouts use partial names, such as `Partition`.
    let distance = |name: &&str| {
        let name = normalize(name);
        (!name.contains(&wanted), strsim::damerau_levenshtein(&wanted, &name))
    };
    let mut nearest: Vec<&str> = names.into_iter().collect();
    nearest.sort_by_cached_key(distance);
    nearest.truncate(MAX_SUGGESTIONS);
    format!("no test matches `{shown}`; the nearest names: {}", nearest.join(", "))
}

#[cfg(test)]
mod tests;
