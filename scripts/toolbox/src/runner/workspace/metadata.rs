//! Finds the labs and their targets in the output of `cargo metadata`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value;

use super::{Lab, PLAIN_SOLUTION_PREFIX};

/// The fields that dstest uses from the output of `cargo metadata`.
#[derive(Deserialize)]
pub struct Metadata {
    packages: Vec<Package>,
    /// The target folder that Cargo chooses.
    pub target_directory: PathBuf,
    pub workspace_root: PathBuf,
    /// The table `workspace.metadata`.
    metadata: Option<Settings>,
}

/// The settings for dstest in a workspace's `Cargo.toml`.
#[derive(Deserialize)]
struct Settings {
    /// The year of the course, in a workspace from `scripts/handout`.
    labs_of: Option<u16>,
}

#[derive(Deserialize)]
struct Package {
    name: String,
    id: String,
    manifest_path: PathBuf,
    targets: Vec<Target>,
    dependencies: Vec<Dependency>,
    #[serde(default)]
    features: BTreeMap<String, Vec<String>>,
}

#[derive(Deserialize)]
struct Dependency {
    name: String,
    path: Option<PathBuf>,
    kind: Option<String>,
}

#[derive(Debug, Deserialize, PartialEq)]
pub(super) struct Target {
    pub(super) name: String,
    kind: Vec<String>,
    #[serde(default, rename = "required-features")]
    required_features: Vec<String>,
    /// Whether `cargo test` runs its tests.
    #[serde(default)]
    test: bool,
}

impl Target {
    pub(super) fn is_test(&self) -> bool {
        self.kind.iter().any(|kind| kind == "test")
    }

    /// Returns its table in a manifest. All kinds of libraries have the table `lib`.
    pub(super) fn toml_table(&self) -> &'static str {
        let mut tables = ["test", "bin", "example", "bench"].into_iter();
        tables.find(|table| self.kind.iter().any(|kind| kind == table)).unwrap_or("lib")
    }

    /// Returns whether the manifest sets `harness = false`, which Cargo's metadata omits.
    fn has_custom_harness(&self, manifest: &Value) -> bool {
        let is_own = |target: &Value| target["harness"] == false;
        match &manifest[self.toml_table()] {
            Value::Array(all) => all.iter().any(|one| one["name"] == self.name && is_own(one)),
            library => is_own(library),
        }
    }
}

impl Metadata {
    pub fn labs(&self) -> Vec<Lab> {
        self.packages
            .iter()
            .map(|package| self.lab(package))
            .filter(|lab| lab.binaries.contains(&lab.package))
            .collect()
    }

    /// Returns all packages that have tests, with their unit tests.
    pub(crate) fn packages_with_tests(&self) -> Vec<Lab> {
        let whole = |package: &Package| {
            let mut lab = Lab { has_unit_tests: true, ..self.lab(package) };
            lab.test_folders.push(lab.folder.join("src"));
            package.targets.iter().any(|target| target.test).then_some(lab)
        };
        self.packages.iter().filter_map(whole).collect()
    }

    /// Returns a lab, or a plain solution such as `plain-raft`. The tests of a plain solution
    /// are a test binary of the package `plain-tests`.
    pub fn find_lab(&self, package: &str) -> Option<Lab> {
        let Some(name) = package.strip_prefix(PLAIN_SOLUTION_PREFIX) else {
            return self.labs().into_iter().find(|lab| lab.package == package);
        };
        let mut lab = self.lab(self.packages.iter().find(|it| it.name == "plain-tests")?);
        lab.binaries.retain(|binary| binary == name);
        (!lab.binaries.is_empty()).then(|| Lab { package: name.to_owned(), ..lab })
    }

    /// Returns Cargo's options for a lab that is built again after each of many small patches.
    pub(super) fn options_for_patches(&self, lab: &Lab) -> Vec<String> {
        let find = |name: &str| self.packages.iter().find(|it| it.name == name);
        let tests = &lab.test_package;
        let mut options = Vec::new();
        let feature = lab.package.trim_end_matches("-memory");
        if find(tests).is_some_and(|it| it.features.contains_key(feature)) {
            options.push("--no-default-features".to_owned());
            options.push(format!("--features={tests}/{feature}"));
        }
        // Nothing of this package is built, but it gives the kit the features of a full build.
        if find("benches").is_some_and(|it| it.features.contains_key("unify-kit")) {
            options.extend(["--package=benches", "--features=benches/unify-kit"].map(String::from));
        }
        options
    }

    /// Returns whether a plain solution, such as `plain-kvraft`, depends on another one.
    pub fn uses_plain_solution(&self, package: &str) -> bool {
        let own = self.packages.iter().filter(|it| it.name == package);
        own.flat_map(|it| &it.dependencies).any(|it| it.name.starts_with(PLAIN_SOLUTION_PREFIX))
    }

    /// Returns the year of the course, if the workspace comes from `scripts/handout`.
    pub fn year(&self) -> Option<u16> {
        self.metadata.as_ref()?.labs_of
    }

    fn lab(&self, package: &Package) -> Lab {
        let manifest = std::fs::read_to_string(&package.manifest_path).unwrap_or_default();
        let manifest = toml_edit::de::from_str(&manifest).unwrap_or_default();
        let own = package.targets.iter().filter(|it| it.test && it.has_custom_harness(&manifest));
        // Leave out test binaries that need special features. Without these, Cargo would refuse
        // to build a binary that the command names.
        let builds = |target: &&Target| target.is_test() && target.required_features.is_empty();
        let tests = package.targets.iter().filter(builds);
        let folder = package.manifest_path.parent().unwrap_or(Path::new("/"));
        Lab {
            folder: folder.to_owned(),
            root: self.workspace_root.clone(),
            code_folders: self.dependency_folders(folder),
            has_unit_tests: false,
            custom_harnesses: own
                .map(|target| (target.toml_table(), target.name.clone()))
                .collect(),
            test_folders: vec![folder.join("tests")],
            package: package.name.clone(),
            test_package: package.name.clone(),
            id: package.id.clone(),
            binaries: tests.map(|target| target.name.clone()).collect(),
        }
    }

    fn dependency_folders(&self, package: &Path) -> Vec<PathBuf> {
        let kit = ["kit", "labrpc"].map(|name| self.workspace_root.join(name));
        let mut folders = vec![package.to_owned()];
        let mut next = 0;
        while let Some(manifest) = folders.get(next).map(|folder| folder.join("Cargo.toml")) {
            next += 1;
            let package = self.packages.iter().find(|it| it.manifest_path == manifest);
            // For example, the tests of rsm do not build the harness of Raft.
            let is_built = |it: &&Dependency| next == 1 || it.kind.as_deref() != Some("dev");
            let built = package.iter().flat_map(|it| &it.dependencies).filter(is_built);
            for path in built.flat_map(|it| &it.path) {
                if !folders.contains(path) && !kit.iter().any(|it| path.starts_with(it)) {
                    folders.push(path.clone());
                }
            }
        }
        folders
    }
}
