//! Decides which files of the kit (this repository) a handout contains, which paths they
//! get there, and which files belong to the student.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use catalog::course::{FOLDERS_OF_YEARS, Lab, includes_year};
use toml_edit::Table;

use crate::cargo::manifest_gen::MR_TESTER;
use crate::cargo::{cluster_stores, facades, harnesses, lints, manifest_gen, pins, settings};
pub use crate::files::item::Item;
use crate::files::{checkout, git, item, links, manifest, originals};
pub use crate::lab_selection::Handout;
use crate::text::year_names::{ModuleMap, Translator};
use crate::text::{book_outputs, listings, other_year_tests, page_markers, strip};
use crate::workspace::class;
use catalog::sources;

/// The kit's top-level files that a handout also contains.
const ROOT_FILES: [&str; 7] = [
    ".gitattributes",
    ".gitignore",
    "LICENSE",
    "NOTICE",
    "clippy.toml",
    "rust-toolchain.toml",
    "rustfmt.toml",
];

/// The folder with everything that a student seldom reads, in the kit and in a handout.
pub(crate) const KIT_DIR: &str = "kit";

/// The packages under [`KIT_DIR`] that students get, without their tests.
const KIT_PACKAGES: [&str; 19] = [
    "catalog",
    "cli",
    "cluster",
    "handout",
    "labdisk",
    "labrpc-socket",
    "labrt",
    "labstd",
    "porcupine",
    "porcupine-cli",
    "printing",
    "record",
    "record-text",
    "lints",
    "story",
    "tester",
    "tester-core",
    "tester-driver",
    "timeline",
];

/// The packages outside [`KIT_DIR`] that every lab needs.
const ROOT_PACKAGES: [&str; 3] = ["labrpc", "scripts", "scripts/toolbox"];

const MR_APPS: &str = "mrapps";

const STUDENT_DOCS: [&str; 10] = [
    "bundle.md",
    "dslogs.md",
    "dstest.md",
    "explain.md",
    "faults.md",
    "platforms.md",
    "processes.md",
    "store-operations.md",
    "timeline.md",
    "variables.md",
];

const BOOK_DIR: &str = "book";

/// The attribute of a test module that needs the reference solution's sources.
const FIXTURES_ATTR: &str = "#[cfg(feature = \"fixtures\")]
";

/// Follows `#[test]` on a test of the harness itself. In a workspace, the function loses both
/// attributes but stays, because it uses some of the file's imports.
const HARNESS_TEST_ATTR: &str = r#"#[cfg_attr(false, ignore = "in a workspace")]"#;
const DEAD_CODE_ATTR: &str = "#[allow(dead_code)] // This checks the kit and not your code.\n";

const COURSE_DIR: &str = "course";

/// The folders that only group other folders, in addition to [`FOLDERS_OF_YEARS`].
const GROUPING_DIRS: [&str; 2] = [KIT_DIR, COURSE_DIR];

/// The folder with the skeletons. Its subfolder `workspace` has the files that all
/// handouts contain, such as the README.
const STARTER_DIR: &str = "starter";

/// The folder with solutions that a student could have written. They have the public items of
/// the skeletons, but their own files and private functions.
const PLAIN_SOLUTIONS_DIR: &str = "plain";

/// The name of Cargo's lock file.
pub const LOCK: &str = "Cargo.lock";

/// The manifest of the package that compiles the tests against the skeletons.
const TESTS_MANIFEST: &str = "course/starter/tests/Cargo.toml";

impl Handout {
    /// Returns all files, made from the working tree of the kit.
    pub fn items(&self, kit: &Path) -> Result<Vec<Item>, String> {
        self.generate(kit, &git::files(kit)?)
    }

    /// Returns the path that a file of the kit would get.
    pub(crate) fn map_path(&self, kit: &Path, source: &Path) -> Result<Option<PathBuf>, String> {
        let tests: Vec<_> =
            manifest::test_folders(&manifest::read(&kit.join(TESTS_MANIFEST))?).collect();
        Ok(self.destination(source, &tests).map(|(path, _)| self.path_for_year(&path)))
    }

    /// Generates the handout's files from the given files of the kit.
    pub(crate) fn generate(&self, kit: &Path, files: &[PathBuf]) -> Result<Vec<Item>, String> {
        let starter_tests = manifest::read(&kit.join(TESTS_MANIFEST))?;
        let test_deps = manifest::test_dependencies(&starter_tests);
        let tests: Vec<PathBuf> = manifest::test_folders(&starter_tests).collect();
        let mut fixtures = Vec::new();
        for main in files.iter().filter(|path| path.ends_with("main.rs")) {
            let text = checkout::read_text(&kit.join(main)).unwrap_or_default();
            fixtures.extend(fixture_modules(&text).map(|name| main.with_file_name(name)));
        }
        let mut items = Vec::new();
        let is_fixture = |path: &Path| {
            fixtures
                .iter()
                .any(|module| path.starts_with(module) || path.with_extension("") == *module)
        };
        let locate = |source: &PathBuf| Some((source.clone(), self.destination(source, &tests)?));
        let mut pending: Vec<_> =
            files.iter().filter(|path| !is_fixture(path)).filter_map(locate).collect();
        let modules = test_modules(kit, &pending)?;
        let mut pages = HashMap::new();
        for (source, _) in pending.iter().filter(|(source, _)| links::is_markdown(source)) {
            let page =
                self.adapt_page(source, &checkout::read_text(&kit.join(source))?, &modules)?;
            pages.insert(source.clone(), page);
        }
        pending.retain(|(source, _)| pages.get(source).is_none_or(|page| !page.is_empty()));
        pending.retain(|(source, _)| !is_unused_recording(source, &pages));
        let mut path_map: links::PathMap = files.iter().map(|file| (file.clone(), None)).collect();
        for (source, (path, _)) in &pending {
            path_map.insert(source.clone(), Some(self.path_for_year(path)));
        }
        while let Some((source, (path, is_students))) = pending.pop() {
            let bytes = match pages.remove(&source) {
                Some(page) if source == Path::new(links::SUMMARY) => {
                    listings::book_summary(self, &page).into()
                }
                Some(page) => page.into(),
                None => checkout::read(&kit.join(&source))?,
            };
            let is_program = checkout::is_script(&bytes);
            let contents = match String::from_utf8(bytes) {
                Ok(mut text) => {
                    let gets_copies = is_students || harnesses::has_file(&path);
                    while gets_copies && let Some(given) = take_path_attr(&mut text) {
                        let copy = path.with_file_name(given.file_name().unwrap_or_default());
                        pending.push((source.with_file_name(given), (copy, is_students)));
                    }
                    let text = links::rewrite(&text, &source, &path_map);
                    self.adapt_text(&path, text, &test_deps, &modules)?.into_bytes()
                }
                Err(error) => error.into_bytes(),
            };
            // Renaming changes line lengths, so rustfmt would reformat these files.
            let is_test = self.lab_of(&path).is_some() && !is_students && path.ends_with("main.rs");
            let is_harness = harnesses::has_file(&path) && path.ends_with("lib.rs");
            if is_test
                || is_harness
                || path == Path::new(KIT_DIR).join(MR_TESTER).join("src/lib.rs")
            {
                items.push(settings::rustfmt_opt_out(&self.path_for_year(&path)));
            }
            items.push(Item { path: self.path_for_year(&path), contents, is_students, is_program });
        }
        book_outputs::rewrite_outputs(&mut items, Path::new(BOOK_DIR), self.edition.year);
        listings::add_first_test_command(self, &mut items);
        let root = manifest::read(&kit.join("Cargo.toml"))?;
        let labs = Vec::from_iter(self.labs.iter().map(|lab| self.edition.package(lab)));
        let mut members = self.workspace_members(&labs);
        members.extend(harnesses::add_to_labs(&mut items)?);
        let contents =
            manifest_gen::for_workspace(root, &labs, &members, self.edition.year).into_bytes();
        let path = "Cargo.toml".into();
        items.push(Item { path, contents, is_students: false, is_program: false });
        items.push(settings::cargo_config(kit)?);
        items.push(settings::ignore_file());
        items.extend(pins::package(&items)?);
        lints::silence_kit_warnings(&mut items)?;
        settings::remove_tempfile(&mut items);
        settings::disable_bin_tests(&mut items)?;
        let crates = class::allowed_crates(kit)?;
        settings::add_allowed_crates(&mut items, &crates)?;
        if let Some(source) = crates.get(facades::LOG_CRATE)
            && facades::incompatibility(kit, facades::LOG_CRATE, source)?.is_some()
        {
            facades::use_real_log(&mut items)?;
        }
        items.extend(originals::pristine_copies(&items));
        Ok(items)
    }

    fn adapt_page(&self, path: &Path, text: &str, modules: &ModuleMap) -> Result<String, String> {
        page_markers::adapt(text, self, modules)
            .map_err(|error| format!("{}:{error}", links::to_slash(path)))
    }

    fn workspace_members(&self, labs: &[String]) -> Vec<String> {
        let applications = self.has_mr_apps().then_some(MR_APPS);
        let top = applications.into_iter().chain(ROOT_PACKAGES).map(str::to_owned);
        let tester = self.has_lab("mapreduce").then_some(MR_TESTER);
        let kit =
            KIT_PACKAGES.into_iter().chain(tester).map(|package| format!("{KIT_DIR}/{package}"));
        let facades = facades::crate_names().map(|name| format!("{}/{name}", facades::LABSTD_DIR));
        let stores = cluster_stores::is_included(self)
            .then(|| crate::cargo::cluster_stores::PACKAGE_DIR.to_owned());
        labs.iter()
            .cloned()
            .chain(top)
            .chain(kit)
            .chain(facades)
            .chain(stores)
            .chain([pins::PACKAGE_DIR.to_owned()])
            .collect()
    }

    fn has_mr_apps(&self) -> bool {
        self.has_lab("mapreduce") || self.has_lab("mapreduce-library")
    }

    /// Returns the lab that a handbook chapter or its diagram is named after.
    fn lab_of_chapter(&self, path: &Path) -> Option<&'static Lab> {
        let name = path.with_extension("");
        self.labs.iter().copied().find(|lab| name.ends_with(format!("labs/{}", lab.package)))
    }

    /// Applies the year's terminology to the path of a lab's file, chapter or diagram.
    fn path_for_year(&self, path: &Path) -> PathBuf {
        let lab = self.lab_of(path).or_else(|| self.lab_of_chapter(path));
        lab.map_or(path.to_owned(), |lab| {
            self.edition.with_words(lab, &links::to_slash(path)).into()
        })
    }

    /// Returns a kit file's path in the handout and whether the student owns it, or `None` if the
    /// handout omits it. `tests` are the folders of the tests that students get.
    fn destination(&self, source: &Path, tests: &[PathBuf]) -> Option<(PathBuf, bool)> {
        let mut groups = FOLDERS_OF_YEARS.iter().chain(&GROUPING_DIRS);
        let flat = groups.find_map(|group| source.strip_prefix(group).ok()).unwrap_or(source);
        let names: Vec<&str> = flat.iter().map(|name| name.to_str()).collect::<Option<_>>()?;
        let path = || names.iter().collect::<PathBuf>();
        let given = |keep: bool| keep.then(|| (path(), false));
        let in_kit = |keep: bool| keep.then(|| (Path::new(KIT_DIR).join(path()), false));
        match names[..] {
            // The student owns this file, because adding a dependency changes it.
            [LOCK] => Some((source.to_owned(), true)),
            _ if source.starts_with(class::HIDDEN) => None,
            ["course.toml"] => in_kit(true),
            [name] => given(ROOT_FILES.contains(&name)),
            [".devcontainer", _] => given(true),
            ["docs", name] => in_kit(STUDENT_DOCS.contains(&name)),
            [BOOK_DIR, "src", "labs", name] => {
                let mut parts =
                    self.labs.iter().flat_map(|lab| self.edition.parts_and_helpers(lab));
                let chapter = name.strip_suffix(".md").or(name.strip_suffix(".svg"));
                given(parts.any(|part| chapter == Some(part.chapter())))
            }
            [BOOK_DIR, ..] => given(true),
            ["scripts", "test-mr" | "test-mr-many"] => given(self.has_lab("mapreduce")),
            ["scripts", name] => given(!settings::STAFF_SCRIPTS.contains(&name)),
            ["stores", ref path @ ..] => in_kit(cluster_stores::has_file(self, path)),
            ["labstd", "conformance", ..] => None,
            [MR_TESTER, ..] => in_kit(self.has_lab("mapreduce") && !strip::is_omitted(flat)),
            [package, ..] if KIT_PACKAGES.contains(&package) => in_kit(!strip::is_omitted(flat)),
            [package, ..] if ROOT_PACKAGES.contains(&package) => given(!strip::is_omitted(flat)),
            [MR_APPS, "Cargo.toml"] | [MR_APPS, "src", "hash.rs" | "words.rs"] => {
                given(self.has_mr_apps())
            }
            [MR_APPS, folder, ..] => given(folder != "tests" && self.has_lab("mapreduce")),
            // The students of `mapreduce-library` write the applications themselves.
            [STARTER_DIR, "mrapps.rs"] => (self.has_mr_apps() && !self.has_lab("mapreduce"))
                .then(|| (Path::new(MR_APPS).join("src/lib.rs"), false)),
            // `starter/workspace` has files for every handout, such as the README, and the binaries
            // that a lab provides.
            [STARTER_DIR, "workspace", folder, ..] => {
                let is_for_all = Lab::of(folder).is_none();
                (is_for_all || self.has_lab(folder)).then(|| (names[2..].iter().collect(), false))
            }
            [STARTER_DIR, lab, ..] => {
                let path: PathBuf = names[1..].iter().collect();
                let is_needed =
                    self.has_lab(lab) && !self.is_solved(lab) && !self.is_from_reference(&path);
                is_needed.then_some((path, true))
            }
            [PLAIN_SOLUTIONS_DIR, lab, ..] => {
                self.is_solved(lab).then(|| (names[1..].iter().collect(), true))
            }
            [lab, ..] if item::is_student_test(flat) => self.has_lab(lab).then(|| (path(), true)),
            [lab, "scenarios", ..] => given(self.has_lab(lab)),
            [lab, "tests", ..] => {
                let is_listed = tests.iter().any(|folder| source.starts_with(folder));
                given(self.has_lab(lab) && (is_listed || harnesses::has_file(flat)))
            }
            [lab, ..] => {
                (!self.is_solved(lab) && self.is_from_reference(flat)).then(|| (path(), true))
            }
            [] => None,
        }
    }

    /// Returns whether this year's students get a lab's file from the reference solution.
    fn is_from_reference(&self, path: &Path) -> bool {
        let Some(lab) = self.lab_of(path) else { return false };
        lab.provided_files.iter().any(|(years, files)| {
            includes_year(years, self.edition.year) == Some(true)
                && files.iter().any(|file| Path::new(lab.package).join(file) == path)
        })
    }

    /// Returns the text that a file has in the handout.
    fn adapt_text(
        &self,
        path: &Path,
        text: String,
        test_deps: &Table,
        modules: &ModuleMap,
    ) -> Result<String, String> {
        if path.starts_with(cluster_stores::PACKAGE_DIR) {
            return cluster_stores::adapt(self, path, text);
        }
        if let Some(lab) = self.lab_of_chapter(path).filter(|_| !links::is_markdown(path)) {
            return Ok(self.edition.with_words(lab, &text));
        }
        // The MapReduce tester's reports must use this year's term for the coordinator.
        let text = match Lab::of("mapreduce") {
            Some(lab) if path.starts_with(Path::new(KIT_DIR).join(MR_TESTER)) => {
                self.edition.with_words(lab, &text)
            }
            _ => text,
        };
        let is_manifest = path.ends_with("Cargo.toml");
        let Some(lab) = self.lab_of(path).filter(|_| !links::is_markdown(path)) else {
            return Ok(if path == Path::new("README.md") || path.starts_with(".github") {
                listings::fill_template(self, &text)
            } else if is_manifest {
                manifest_gen::without_tests(manifest::parse(path, &text)?)
            } else if path.extension() == Some("rs".as_ref()) {
                strip::strip_source(&text)
            } else {
                text
            });
        };
        // A lab's code uses the packages and types of the labs it builds on, but only its own tags.
        let below = lab.builds_on.iter().filter_map(|package| Lab::of(package));
        let text = below.fold(text, |text, lab| self.edition.with_words(lab, &text));
        let text = match path.ends_with("src/lib.rs") {
            true => facades::with_tester_import(&self.adapt_page(path, &text, modules)?),
            false => text,
        };
        let has_unit_tests = harnesses::has_file(path) && !is_manifest;
        let text = if has_unit_tests { strip::strip_source(&text) } else { text };
        let names = Translator { edition: self.edition, labs: &[lab] };
        Ok(if is_manifest && harnesses::has_file(path) {
            manifest_gen::without_tests(manifest::parse(path, &text)?)
        } else if is_manifest {
            manifest_gen::for_lab(
                manifest::parse(path, &names.translate(modules, &text))?,
                test_deps,
            )
        } else if path.starts_with(Path::new(lab.package).join("tests")) {
            let module = path.file_stem().unwrap_or_default().to_string_lossy();
            let text = strip_harness_tests(&names.translate_tests(&module, &text));
            other_year_tests::mark_ignored(path, &text)
        } else {
            strip_harness_tests(&names.translate(modules, &text))
        })
    }
}

/// Returns whether a file is a recording that none of these pages links.
fn is_unused_recording(source: &Path, pages: &HashMap<PathBuf, String>) -> bool {
    let Ok(name) = source.strip_prefix("book/src/recordings") else { return false };
    let link = format!("recordings/{}", name.display());
    !pages.values().any(|page| page.contains(&link))
}

/// Maps each lab test to its module. `files` are kit files with their destinations.
fn test_modules(kit: &Path, files: &[(PathBuf, (PathBuf, bool))]) -> Result<ModuleMap, String> {
    let mut modules = ModuleMap::new();
    for (source, (path, _)) in files {
        let mut folders = path.iter().filter_map(|folder| folder.to_str());
        let (Some(lab), Some("tests")) = (folders.next().and_then(Lab::of), folders.next()) else {
            continue;
        };
        let text = checkout::read(&kit.join(source))?;
        for test in sources::tests_of(path, &String::from_utf8_lossy(&text)) {
            let (module, name) = test.split_once("::").expect("a test has a module");
            modules.insert((lab.package, name.to_owned()), module.to_owned());
        }
    }
    Ok(modules)
}

/// Removes the first `#[path = "../…"]` attribute, and returns its path. Skeletons and plain
/// solutions include provided files from the reference this way; students get copies instead.
fn take_path_attr(text: &mut String) -> Option<PathBuf> {
    let start = text.find("#[path = \"../")?;
    let end = start + text[start..].find('\n')?;
    let attribute: String = text.drain(start..=end).collect();
    attribute.split('"').nth(1).map(PathBuf::from)
}

/// Returns the modules that need the source files of the reference solution.
fn fixture_modules(main: &str) -> impl Iterator<Item = &str> {
    let declarations = main.split(FIXTURES_ATTR).skip(1);
    declarations.filter_map(|rest| Some(rest.strip_prefix("mod ")?.split_once(';')?.0))
}

/// Removes the parts that check the tests themselves: the modules with the feature
/// `fixtures`, the tests of the harness, and the macro that counts the tests of each part.
fn strip_harness_tests(text: &str) -> String {
    let mut kept = String::with_capacity(text.len());
    let mut lines = text.split_inclusive('\n');
    while let Some(line) = lines.next() {
        if line == FIXTURES_ATTR {
            // Skip the module that the attribute belongs to.
            lines.next();
        } else if line.trim() == HARNESS_TEST_ATTR {
            kept.truncate(kept.rfind("#[test]").expect("the attribute belongs to a test"));
            kept.push_str(DEAD_CODE_ATTR);
        } else if line.starts_with("tester::unstable::parts![") {
            let mut rest = Some(line);
            while rest.is_some_and(|line| !line.ends_with(";\n")) {
                rest = lines.next();
            }
        } else {
            kept.push_str(line);
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn harness_self_tests_are_stripped() {
        let kit = "\
mod a;
#[cfg(feature = \"fixtures\")]
mod broken;
mod b;
tester::unstable::parts![
    (\"2A\", 3),
];
mod c;
";
        assert_eq!(strip_harness_tests(kit), "mod a;\nmod b;\nmod c;\n");
        assert_eq!(fixture_modules(kit).collect::<Vec<_>>(), ["broken"]);
    }
}
