//! Lints for uses of real threads, clocks and randomness, which the simulator cannot control.

use std::collections::BTreeMap;

use proc_macro2::TokenStream;

use super::packages::Dependency;
use super::{Source, paths};

/// The line that gives a crate labstd's items under the name `std`.
const LABSTD_IMPORT: &str = "#[macro_use] extern crate labstd as std;";

/// If a file contains this text, its author has allowed such items.
pub(super) const OPT_OUT_MARKER: &str = "clippy::disallowed_";

const REPLACED_STD_ITEMS: [(&str, &str); 6] = [
    (
        "std::thread",
        "* Builder available_parallelism current panicking park park_timeout scope sleep spawn yield_now",
    ),
    ("std::sync", "* Barrier Condvar LazyLock Mutex Once OnceLock RwLock mpsc"),
    ("std::time", "* Instant SystemTime"),
    ("std::collections", "HashMap HashSet hash_map::HashMap hash_map::RandomState"),
    ("std::hash", "RandomState"),
    ("std::hint", "spin_loop"),
];

const THREAD_LOCAL_PATHS: [&str; 2] = ["std::thread_local", "thread_local"];

/// The packages for which labstd has a replacement.
const REPLACED_CRATES: [&str; 4] = ["crossbeam-channel", "lazy_static", "parking_lot", "rand"];

/// Packages that have no replacement, and what a lab uses instead.
const UNSUPPORTED_CRATES: [(&str, &str); 13] = [
    ("async-executor", "std::thread"),
    ("async-io", "std::thread"),
    ("async-std", "std::thread"),
    ("crossbeam", "crossbeam-channel and std::thread"),
    ("fastrand", "rand"),
    ("flume", "crossbeam-channel"),
    ("futures-executor", "std::thread"),
    ("futures-timer", "std::thread::sleep"),
    ("rayon", "std::thread"),
    ("rayon-core", "std::thread"),
    ("smol", "std::thread"),
    ("threadpool", "std::thread"),
    ("tokio", "std::thread"),
];

/// Packages for dates, and their items that read the real clock.
const CLOCK_CRATES: [(&str, &str); 3] = [
    ("chrono", "* Local Utc offset prelude"),
    ("jiff", "* Timestamp Zoned"),
    ("time", "* Instant OffsetDateTime UtcDateTime"),
];

/// The items of rand that use OS entropy. The others are deterministic.
const RAND_ENTROPY_ITEMS: &str = "* fill make_rng prelude random random_bool random_iter random_range \
    random_ratio rng rngs::OsRng rngs::SysRng rngs::ThreadRng thread_rng";

/// Returns warnings with suggested fixes: at most one for std, and one for each other crate. The
/// first source is the crate root.
pub(super) fn find(
    sources: &[Source],
    manifest: &str,
    dependencies: &BTreeMap<String, Dependency>,
) -> Vec<String> {
    let Some(root) = sources.first() else { return Vec::new() };
    let import = LabstdImport::detect(&root.tokens);
    // Most labs have nothing that could bypass the simulator, and finding all paths is slow.
    if import == LabstdImport::Complete && !dependencies.values().any(|it| may_bypass(&it.package))
    {
        return Vec::new();
    }
    // The student owns only this file of a lab's tests. An edit of the root would block updates.
    let is_kit_root = root.name.ends_with("/main.rs")
        && sources.iter().any(|source| source.name.ends_with("/mine.rs"));
    let mut uses = Vec::new();
    for source in sources.iter().filter(|source| !source.text.contains(OPT_OUT_MARKER)) {
        let paths = paths::find(source.tokens.clone());
        uses.extend(paths.into_iter().map(|(number, path)| (&source.name, number, path)));
    }
    // A real hash map only spoils the replay, so another item is the likelier cause of a failure.
    uses.sort_by_key(|(_, _, path)| path.starts_with("std::collections::"));
    // Keep only the first warning for each crate.
    let mut lints = BTreeMap::new();
    for (file, number, path) in uses {
        let (name, item) = path.split_once("::").unwrap_or((&path, ""));
        let (package, remedy) = if !import.is_real_std(&path) {
            let Some(Dependency { package, .. }) = dependencies.get(name) else { continue };
            let Some(remedy) = remedy(package, item, manifest) else { continue };
            let std = if is_kit_root { "labstd::" } else { "std::" };
            (Some(package), remedy.replace("std::", std))
        } else if is_kit_root {
            let item = path.trim_start_matches("std::");
            (None, format!("use labstd::{item}: in this file, write `labstd::` instead of `std::`"))
        } else {
            (None, import.remedy(&root.name, manifest, dependencies))
        };
        lints.entry(package).or_insert_with(|| {
            format!(
                "{file}:{number} uses the real {path}, which the simulator cannot see\n  {remedy}"
            )
        });
    }
    lints.into_values().collect()
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LabstdImport {
    Complete,
    WithoutMacros,
    Missing,
}

impl LabstdImport {
    pub(super) fn detect(root: &TokenStream) -> Self {
        let words: Vec<String> = root.clone().into_iter().map(|token| token.to_string()).collect();
        let wanted = ["extern", "crate", "labstd", "as", "std"];
        let Some(start) = words.windows(wanted.len()).position(|words| words == wanted) else {
            return LabstdImport::Missing;
        };
        let mut attributes = words[..start].rchunks(2).take_while(|pair| pair[0] == "#");
        match attributes.any(|pair| pair[1].contains("macro_use")) {
            true => LabstdImport::Complete,
            false => LabstdImport::WithoutMacros,
        }
    }

    /// Whether this path means an item of the real std.
    fn is_real_std(self, path: &str) -> bool {
        let is_in = |(module, items): &(&str, &str)| {
            let item = path.strip_prefix(module).and_then(|rest| rest.strip_prefix("::"));
            item.is_some_and(|item| is_listed(item, items))
        };
        match self {
            LabstdImport::Complete => false,
            LabstdImport::WithoutMacros => path == THREAD_LOCAL_PATHS[1],
            LabstdImport::Missing => {
                THREAD_LOCAL_PATHS.contains(&path) || REPLACED_STD_ITEMS.iter().any(is_in)
            }
        }
    }

    fn remedy(
        self,
        root: &str,
        manifest: &str,
        dependencies: &BTreeMap<String, Dependency>,
    ) -> String {
        match (self, dependencies.contains_key("labstd")) {
            (LabstdImport::WithoutMacros, _) => {
                format!("write the whole line `{LABSTD_IMPORT}` in {root}")
            }
            (_, true) => format!("add the line `{LABSTD_IMPORT}` to {root}, above its modules"),
            (_, false) => {
                format!(
                    "add the line `{LABSTD_IMPORT}` to {root}, and the dependency labstd to {manifest}"
                )
            }
        }
    }
}

/// Whether a package has any item for which [`remedy`] suggests a fix.
fn may_bypass(package: &str) -> bool {
    let is_unsupported =
        UNSUPPORTED_CRATES.iter().chain(&CLOCK_CRATES).any(|(name, _)| *name == package);
    is_unsupported || REPLACED_CRATES.contains(&package) || package == "futures"
}

/// Suggests a fix if this item of a dependency is nondeterministic.
fn remedy(package: &str, item: &str, manifest: &str) -> Option<String> {
    let is_os_seeded = item.ends_with("::from_entropy") || item.ends_with("::from_os_rng");
    if package == "rand" && !is_listed(item, RAND_ENTROPY_ITEMS) && !is_os_seeded {
        return None;
    }
    if REPLACED_CRATES.contains(&package) {
        let replacement = format!("labstd-{}", package.replace('_', "-"));
        return Some(format!(
            "in {manifest}, write `{package}.workspace = true`; outside the course's workspaces, \
             take the package {replacement} under that name"
        ));
    }
    // The rest of futures, such as its channels, neither starts threads nor waits.
    if package == "futures" && is_listed(item, "executor") {
        return Some("use std::thread instead of futures::executor".to_owned());
    }
    if CLOCK_CRATES.iter().any(|(name, items)| *name == package && is_listed(item, items)) {
        return Some(format!("use std::time::Instant instead of the clock of {package}"));
    }
    let (_, instead) = UNSUPPORTED_CRATES.iter().find(|(name, _)| *name == package)?;
    Some(format!("use {instead} instead of {package}"))
}

/// Whether a path is one of these items, or a part of one.
pub(super) fn is_listed(path: &str, items: &str) -> bool {
    items.split(' ').any(|item| {
        path.strip_prefix(item).is_some_and(|rest| rest.is_empty() || rest.starts_with("::"))
    })
}
