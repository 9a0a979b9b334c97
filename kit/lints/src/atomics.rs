//! Lints for the atomic types of `core`, which an editor offers as imports. Threads never switch at
//! them, so a test passes despite a race.

use std::path::Path;

use super::nondeterminism::{LabstdImport, OPT_OUT_MARKER, is_listed};
use super::{library_files, packages, paths, read_crate, test_files, truncate};

const ATOMIC_TYPES: &str = "AtomicBool AtomicPtr AtomicI8 AtomicI16 AtomicI32 AtomicI64 AtomicIsize \
    AtomicU8 AtomicU16 AtomicU32 AtomicU64 AtomicUsize";

/// Returns the first line at which each file names each type, with the right import.
pub(super) fn find(tested: &Path, binary: &str) -> Vec<String> {
    let workspace = packages::workspace_of(tested);
    let labs = packages::with_dependencies(tested, workspace);
    // Without the feature, the atomics of std are those of core.
    let has_feature = labs.iter().any(|lab| packages::has_atomics_feature(lab, workspace));
    if !has_feature || packages::is_framework(tested, workspace) {
        return Vec::new();
    }
    let mut lints = Vec::new();
    for files in labs.iter().map(|lab| library_files(lab)).chain([test_files(tested, binary)]) {
        for file in files.iter().filter(|file| needs_parsing(&packages::read(file))) {
            let sources = read_crate(vec![files[0].clone(), file.clone()], workspace);
            let root = &sources[0];
            let source = &sources[1];
            let has_import = LabstdImport::detect(&root.tokens) != LabstdImport::Missing;
            let std = if has_import { "std" } else { "labstd" };
            let mut unreported = Vec::from_iter(ATOMIC_TYPES.split(' '));
            for (line, path) in paths::find(source.tokens.clone()) {
                let Some(item) = path.strip_prefix("core::sync::atomic::") else { continue };
                for name in unreported.extract_if(.., |name| is_listed(item, name)) {
                    let file = &source.name;
                    lints.push(format!("{file}:{line}: use {std}::sync::atomic::{name} instead"));
                }
            }
        }
    }
    truncate(&mut lints);
    lints
}

/// Rules out most files by their text, because parsing one takes longer than a short test.
fn needs_parsing(text: &str) -> bool {
    let may_lead_to_atomics = |statement: &str| {
        statement.contains("core") && ["sync", "*", " as "].iter().any(|it| statement.contains(it))
    };
    // This crate is not optimised, so a search for one letter is much faster than `contains`.
    let names_atomic = text.match_indices('A').any(|(at, _)| text[at..].starts_with("Atomic"));
    names_atomic && text.split(';').any(may_lead_to_atomics) && !text.contains(OPT_OUT_MARKER)
}
