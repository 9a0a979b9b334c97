//! Parses `course.toml`: the labs, and each year's parts and tests. That file documents its keys.
//!
//! A part's *word* is the suffix of its tests' names in this repository, such as `2A` or `MR`.

use std::sync::LazyLock;

use toml_edit::{DocumentMut, Item};

/// The year whose part tags this repository's test names use, except in labs that it did not have.
pub const USUAL_YEAR: u16 = 2023;

/// The folders of this repository with the labs that only the first and the last years
/// have. All other labs are in the top folder.
pub const FOLDERS_OF_YEARS: [&str; 2] = ["editions/y2015", "editions/y2025"];

/// Marks a test in a list for which the course gave no credit.
const NO_CREDIT_SUFFIX: &str = " (no credit)";

/// The file has a different location in a published package: see `Cargo.toml`.
const COURSE_TOML: &str = include_str!(concat!("../", env!("CARGO_PKG_README")));

/// The course of all years.
pub static COURSE: LazyLock<Course> = LazyLock::new(|| {
    let course = Course::parse(COURSE_TOML);
    course.unwrap_or_else(|error| panic!("course.toml: {error}"))
});

/// The contents of `course.toml`.
#[derive(Debug)]
pub struct Course {
    /// All labs. The labs of each year are in the order of the course.
    pub labs: &'static [Lab],
    /// The years, the earliest first.
    pub editions: Vec<Edition>,
    /// The labs of all years, with the tags and tests that they have in this repository.
    pub repository: Edition,
}

/// A year of the course.
#[derive(Debug)]
pub struct Edition {
    /// The year.
    pub year: u16,
    /// The base URL of MIT's handouts. `None` in the repository's edition.
    pub handouts: Option<&'static str>,
    /// The parts in the order of the course, with those of the extra labs.
    pub parts: Vec<Part>,
    /// Tests from later years that help with a part.
    pub helpers: Vec<Part>,
}

/// A lab of the course.
#[derive(Debug, PartialEq)]
pub struct Lab {
    /// The package in this repository.
    pub package: &'static str,
    /// The lab's subject.
    pub title: &'static str,
    /// The labs that this lab uses.
    pub builds_on: &'static [&'static str],
    /// The course's names of the package.
    pub aliases: Vec<&'static str>,
    /// Whether the course never had this lab.
    pub is_extra: bool,
    /// The points of a test, by its name or by the word of its part.
    pub points: Vec<(&'static str, f64)>,
    /// The Go test names that cannot be derived from ours, each with its test or list.
    pub go_names: Vec<(&'static str, &'static str)>,
    /// Whether the servers can be processes.
    pub has_processes: bool,
    /// Whether `lab cluster` can run the lab.
    pub has_store: bool,
    /// The suffixes of the parts whose tests always run in real time.
    pub real_time: Vec<&'static str>,
    /// The tests in the order of the course's shell script, each with its title there.
    pub script: Vec<(&'static str, &'static str)>,
    /// The tests that were measured in Go.
    pub in_go: Vec<(&'static str, InGo)>,
    /// The torture tests that need one of the lab's optional challenges.
    pub optional: Vec<&'static str>,
    chapters: Vec<(&'static str, &'static str)>,
    /// For each part's suffix, the torture tests that need no later part.
    torture_tests: Vec<(&'static str, Vec<&'static str>)>,
    view_additions: Vec<(&'static str, &'static str)>,
    /// The term replacements for each range of years.
    pub(crate) term_renames: Vec<(&'static str, Vec<(&'static str, &'static str)>)>,
    /// The reference solution's files that students get, for each range of years.
    pub provided_files: Vec<(&'static str, Vec<&'static str>)>,
    test_lists: Vec<(&'static str, Vec<Entry>)>,
}

/// The measured cost of one run of a test in Go.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct InGo {
    /// The wall-clock time.
    pub seconds: f64,
    /// The number of requests.
    pub rpcs: u16,
}

/// A test in a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The name in this repository, with a module if the name alone is ambiguous.
    pub name: &'static str,
    /// Whether the course gave credit for the test. It gave none for its challenges.
    pub has_credit: bool,
}

/// A part of a lab in one year.
#[derive(Clone, Debug, PartialEq)]
pub struct Part {
    /// The lab.
    pub lab: &'static Lab,
    /// The last word in the names of the part's tests in this repository.
    pub word: &'static str,
    /// The course's name for the part in that year, such as `3A`.
    pub tag: &'static str,
    /// The tests, in the order in which a student makes them pass.
    pub tests: Vec<Entry>,
}

/// Splits a test's name at its last underscore, ignoring any module path.
pub fn split(path: &str) -> (&str, &str) {
    let name = leaf(path);
    name.rsplit_once('_').unwrap_or(("", name))
}

/// Returns the name of a test without its modules.
pub fn leaf(path: &str) -> &str {
    path.rsplit("::").next().unwrap_or(path)
}

/// Returns whether a text such as `2024`, `-2020`, `2025-` or `2013,2016-2018` includes a
/// year, or `None` if the text does not name years.
pub fn includes_year(years: &str, year: u16) -> Option<bool> {
    let bound = |text: &str, open| if text.is_empty() { Some(open) } else { text.parse().ok() };
    years.split(',').try_fold(false, |found, range| {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        Some((bound(first, 0)?..=bound(last, u16::MAX)?).contains(&year) || found)
    })
}

impl Entry {
    /// Returns whether a test name or path in this repository refers to this entry.
    pub fn is(&self, path: &str) -> bool {
        let ends_with = |long: &str, short| {
            long.strip_suffix(short).is_some_and(|rest| rest.is_empty() || rest.ends_with("::"))
        };
        ends_with(path, self.name) || ends_with(self.name, path)
    }
}

impl Part {
    /// Returns the last word in the names of the part's tests in a workspace. A word such as
    /// `MR` stays, because the filter `1` would select other tests too.
    pub fn filter(&self) -> &'static str {
        if self.word.starts_with(|c: char| c.is_ascii_digit()) { self.tag } else { self.word }
    }

    /// Returns the name of the part's chapter in `book/src/labs`, without `.md`.
    pub fn chapter(&self) -> &'static str {
        lookup(&self.lab.chapters, self.word).copied().unwrap_or(self.lab.package)
    }

    /// Returns whether the course gave credit for one of the part's tests.
    pub fn has_credit(&self) -> bool {
        self.tests.iter().any(|test| test.has_credit)
    }

    /// Returns whether a torture test of the lab needs this part, or a later one.
    pub fn is_needed_by(&self, test: &str) -> bool {
        !self
            .lab
            .torture_tests
            .iter()
            .any(|(word, tests)| *word < self.word && tests.contains(&test))
    }

    /// Returns what the part adds to the state view.
    pub fn view(&self) -> Option<&'static str> {
        lookup(&self.lab.view_additions, self.word).copied()
    }

    /// Returns the points of one of the part's tests.
    pub fn points(&self, test: &Entry) -> f64 {
        let points = [leaf(test.name), self.word].map(|row| lookup(&self.lab.points, row));
        points.into_iter().flatten().find(|_| test.has_credit).copied().unwrap_or(0.0)
    }
}

impl Lab {
    /// Returns the lab with this package in the repository.
    pub fn of(package: &str) -> Option<&'static Lab> {
        COURSE.labs.iter().find(|lab| lab.package == package)
    }

    /// Returns the words of the lab's parts.
    pub fn part_words(&self) -> impl Iterator<Item = &'static str> {
        self.points.iter().map(|(row, _)| *row).filter(|row| !row.contains('_'))
    }

    /// Returns the tests of all years. A test may appear several times.
    pub fn tests(&self) -> impl Iterator<Item = &Entry> {
        self.test_lists.iter().flat_map(|(_, tests)| tests)
    }

    /// Returns the tests of a list.
    pub fn list(&self, name: &str) -> Option<&[Entry]> {
        lookup(&self.test_lists, name).map(Vec::as_slice)
    }

    fn parse(package: &'static str, item: &'static Item) -> Result<Self, String> {
        let mut lab = Lab {
            package,
            title: "",
            builds_on: &[],
            aliases: Vec::new(),
            is_extra: false,
            points: Vec::new(),
            go_names: Vec::new(),
            has_processes: false,
            has_store: false,
            real_time: Vec::new(),
            script: Vec::new(),
            in_go: Vec::new(),
            chapters: Vec::new(),
            torture_tests: Vec::new(),
            optional: Vec::new(),
            view_additions: Vec::new(),
            term_renames: Vec::new(),
            provided_files: Vec::new(),
            test_lists: Vec::new(),
        };
        parse_table(item, |key, item| {
            match key {
                "title" => lab.title = parse_string(item)?,
                "builds_on" => lab.builds_on = parse_strings(item)?.leak(),
                "aliases" => lab.aliases = parse_strings(item)?,
                "extra" => lab.is_extra = parse_bool(item)?,
                "processes" => lab.has_processes = parse_bool(item)?,
                "store" => lab.has_store = parse_bool(item)?,
                "real_time" => lab.real_time = parse_strings(item)?,
                "script" => lab.script = string_pairs(item)?,
                "in_go" => lab.in_go = parse_table(item, |_, item| parse_go_cost(item))?,
                "points" => lab.points = parse_table(item, |_, item| Ok(parse_u16(item)?.into()))?,
                "go_names" => lab.go_names = string_pairs(item)?,
                "chapters" => lab.chapters = string_pairs(item)?,
                "optional" => lab.optional = parse_strings(item)?,
                "torture" => lab.torture_tests = parse_table(item, |_, item| parse_strings(item))?,
                "view" => lab.view_additions = string_pairs(item)?,
                "words" => lab.term_renames = parse_table(item, |_, item| string_pairs(item))?,
                "given" => lab.provided_files = parse_table(item, |_, item| parse_strings(item))?,
                "lists" => {
                    _ = parse_table(item, |name, item| lab.add_list(name, &parse_strings(item)?))?;
                }
                _ => return Err("unknown key".to_owned()),
            }
            Ok(())
        })?;
        Ok(lab)
    }

    fn add_list(&mut self, name: &'static str, items: &[&'static str]) -> Result<(), String> {
        let mut tests: Vec<Entry> = Vec::new();
        for item in items {
            if let Some(list) = self.list(item) {
                tests.extend(list);
            } else if let Some(name) = item.strip_prefix('-') {
                let index = tests.iter().position(|test| test.name == name);
                tests.remove(index.ok_or_else(|| format!("{name} is not in the list"))?);
            } else if item.contains('_') {
                let name = item.trim_end_matches(NO_CREDIT_SUFFIX);
                let entry = Entry { name, has_credit: name == *item };
                match tests.iter_mut().find(|test| split(test.name).0 == split(name).0) {
                    Some(replaced) => *replaced = entry,
                    None => tests.push(entry),
                }
            } else {
                return Err(format!("{item} is neither a test nor an earlier list"));
            }
        }
        self.test_lists.push((name, tests));
        Ok(())
    }

    /// Reads the parts that the lab has in a year.
    fn parse_parts(&'static self, item: &'static Item) -> Result<Vec<Part>, String> {
        let part = |(tag, list): (_, &'static str)| {
            let word = self.part_words().find(|word| list.split('-').next() == Some(word));
            let (word, tests) = word.zip(self.list(list)).ok_or_else(|| {
                format!("{list} is not a list whose name begins with the word of a part")
            })?;
            Ok(Part { lab: self, word, tag, tests: tests.to_vec() })
        };
        string_pairs(item)?.into_iter().map(part).collect()
    }

    /// Returns the parts as this repository has them: each has the tests that end in its word.
    fn repository_parts(&'static self) -> impl Iterator<Item = Part> {
        self.part_words().map(move |word| {
            let mut tests: Vec<Entry> = Vec::new();
            for test in self.tests().filter(|test| split(test.name).1 == word) {
                if tests.iter().all(|known| known.name != test.name) {
                    tests.push(*test);
                }
            }
            Part { lab: self, word, tag: word, tests }
        })
    }
}

impl Course {
    /// Parses the text of `course.toml`. Leaks the document, because all names borrow from it.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let document: DocumentMut = text.parse().map_err(|error| format!("{error}"))?;
        let document = &*Box::leak(Box::new(document));
        let top = |key| document.get(key).ok_or_else(|| format!("[{key}] is missing"));
        let labs = parse_table(top("labs")?, Lab::parse)?;
        let labs = &*labs.into_iter().map(|(_, lab)| lab).collect::<Vec<_>>().leak();
        let mut editions = Vec::new();
        parse_table(top("years")?, |year, item| {
            let year = year.parse().map_err(|_| "expected a year")?;
            let edition = parse_edition(year, item, labs, &editions)?;
            editions.push(edition);
            Ok(())
        })?;
        editions.sort_by_key(|edition| edition.year);
        let parts = labs.iter().flat_map(Lab::repository_parts).collect();
        let repository = Edition { year: USUAL_YEAR, handouts: None, parts, helpers: Vec::new() };
        Ok(Course { labs, editions, repository })
    }
}

fn parse_edition(
    year: u16,
    item: &'static Item,
    labs: &'static [Lab],
    earlier: &[Edition],
) -> Result<Edition, String> {
    let (mut parts, mut helpers) = (Vec::new(), Vec::new());
    if let Some(like) = item.get("like") {
        let like = earlier.iter().find(|edition| parse_u16(like) == Ok(edition.year));
        let like = like.ok_or("like: expected an earlier year")?;
        (parts, helpers) = (like.parts.clone(), like.helpers.clone());
    }
    let replace = |parts: &mut Vec<Part>, package: &str, item| {
        let lab = labs.iter().find(|lab| lab.package == package).ok_or("there is no such lab")?;
        parts.retain(|part| part.lab.package != package);
        parts.extend(lab.parse_parts(item)?);
        Ok(())
    };
    parse_table(item, |key, item| match key {
        "like" | "handouts" => Ok(()),
        "helpers" => parse_table(item, |lab, item| replace(&mut helpers, lab, item)).map(drop),
        lab => replace(&mut parts, lab, item),
    })?;
    parts.retain(|part| !part.lab.is_extra);
    for lab in labs.iter().filter(|lab| lab.is_extra) {
        if lab.builds_on.iter().all(|base| parts.iter().any(|part| part.lab.package == *base)) {
            parts.extend(lab.repository_parts());
        }
    }
    parts.sort_by_key(|part| labs.iter().position(|lab| lab.package == part.lab.package));
    let handouts = item.get("handouts").and_then(Item::as_str).ok_or("handouts is missing")?;
    Ok(Edition { year, handouts: Some(handouts), parts, helpers })
}

fn lookup<'a, T>(rows: &'a [(&str, T)], key: &str) -> Option<&'a T> {
    rows.iter().find(|(name, _)| *name == key).map(|(_, value)| value)
}

/// Parses each value of a table. Prefixes an error with its key.
fn parse_table<T>(
    item: &'static Item,
    mut read: impl FnMut(&'static str, &'static Item) -> Result<T, String>,
) -> Result<Vec<(&'static str, T)>, String> {
    let rows = item.as_table_like().ok_or("expected a table")?.iter();
    rows.map(|(key, item)| Ok((key, read(key, item).map_err(|error| format!("{key}: {error}"))?)))
        .collect()
}

fn string_pairs(item: &'static Item) -> Result<Vec<(&'static str, &'static str)>, String> {
    parse_table(item, |_, item| parse_string(item))
}

fn parse_string(item: &'static Item) -> Result<&'static str, String> {
    Ok(item.as_str().ok_or("expected a string")?)
}

fn parse_strings(item: &'static Item) -> Result<Vec<&'static str>, String> {
    let list = item.as_array().and_then(|array| array.iter().map(|one| one.as_str()).collect());
    Ok(Option::ok_or(list, "expected a list of strings")?)
}

fn parse_go_cost(item: &Item) -> Result<InGo, String> {
    let seconds = item.get("seconds").and_then(Item::as_float).ok_or("seconds is missing")?;
    let rpcs = parse_u16(item.get("rpcs").ok_or("rpcs is missing")?)?;
    Ok(InGo { seconds, rpcs })
}

fn parse_bool(item: &Item) -> Result<bool, String> {
    Ok(item.as_bool().ok_or("expected true or false")?)
}

fn parse_u16(item: &Item) -> Result<u16, String> {
    Ok(item.as_integer().and_then(|number| number.try_into().ok()).ok_or("expected a number")?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_with_extra_year(entry: &str) -> Result<Course, String> {
        Course::parse(&format!("{COURSE_TOML}\n[years.2040]\n{entry}"))
    }

    #[test]
    fn adding_a_year_needs_only_one_toml_entry() {
        let course =
            parse_with_extra_year("handouts = 'x'\nlike = 2026\nraft = { 7A = '2A', 7B = '2C' }")
                .unwrap();
        let new = course.editions.last().unwrap();
        let packages: Vec<_> = new.labs().map(|lab| lab.package).collect();
        assert_eq!(packages, ["mapreduce", "kvsrv1", "raft", "rsm", "kvraft1", "shardkv1"]);
        let raft = new.lab("raft").unwrap();
        assert_eq!(new.test_name(raft, "figure_8_2C"), "figure_8_7B");
        assert_eq!(new.test_name(raft, "backup_2B"), "backup_OTHER");
    }

    #[test]
    fn invalid_course_toml_is_reported() {
        for (entry, error) in [
            ("like = 2019", "2040: like: expected an earlier year"),
            ("like = 2026", "2040: handouts is missing"),
            ("rafft = { 3A = '2A' }", "2040: rafft: there is no such lab"),
            ("raft = { 3A = '3A' }", "2040: raft: 3A is not a list whose name begins"),
            ("raft = ['2A']", "2040: raft: expected a table"),
            ("[labs.new]\nlists.1 = ['-a_1']", "new: lists: 1: a_1 is not in the list"),
            ("[labs.new]\nstore = 'yes'", "new: store: expected true or false"),
            ("[labs.new]\nin_go.a_1.seconds = 0.5", "new: in_go: a_1: rpcs is missing"),
            ("[labs.new]\ntitel = ''", "new: titel: unknown key"),
        ] {
            let message = parse_with_extra_year(entry).map(drop).unwrap_err();
            assert!(message.starts_with(error), "{message}");
        }
    }

    #[test]
    fn listed_torture_tests_exist() {
        let kit = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        for lab in COURSE.labs {
            let mut tests = Vec::new();
            for folder in FOLDERS_OF_YEARS.iter().chain(&[""]) {
                tests.extend(crate::sources::tests_in(
                    &kit.join(folder).join(lab.package).join("tests"),
                ));
            }
            for (word, _) in &lab.torture_tests {
                assert!(lab.part_words().any(|known| known == *word), "{word}");
            }
            for name in lab.torture_tests.iter().flat_map(|(_, names)| names).chain(&lab.optional) {
                assert!(tests.iter().any(|test| leaf(test) == *name), "{}: {name}", lab.package);
            }
        }
    }

    #[test]
    fn years_are_ranges_and_lists() {
        let matches = |text| [2013, 2020, 2025].map(|year| includes_year(text, year).unwrap());
        assert_eq!(matches("-2020"), [true, true, false]);
        assert_eq!(matches("2021-"), [false, false, true]);
        assert_eq!(matches("2013,2024-2026"), [true, false, true]);
        assert_eq!(includes_year("paxos-shardkv", 2015), None);
    }
}
