//! Hands out the harness libraries.
//!
//! A large harness is the package `LAB/tests/LAB-harness`. It does not depend on its lab, so Cargo
//! does not compile it again after a student's edit.

use std::path::Path;

use crate::files::item::Item;
use crate::files::{links, manifest};

/// The end of a library's name, which is also the name of its folder.
pub(crate) const SUFFIX: &str = "-harness";

/// Returns whether a path in a workspace is in a harness library.
pub(crate) fn has_file(path: &Path) -> bool {
    let names = Vec::from_iter(path.iter().map(|name| name.to_string_lossy()));
    matches!(&names[..], [_, tests, package, ..] if tests == "tests" && package.ends_with(SUFFIX))
}

/// Makes the tests of each lab depend on its library. Returns the folders of the libraries.
pub(crate) fn add_to_labs(items: &mut [Item]) -> Result<Vec<String>, String> {
    let mut folders = Vec::new();
    for item in items.iter().filter(|it| has_file(&it.path) && it.path.ends_with("Cargo.toml")) {
        folders.extend(item.path.parent().map(links::to_slash));
    }
    for folder in &folders {
        let (lab, package) = folder.split_once("/tests/").expect("a library is in its lab");
        for item in items.iter_mut().filter(|it| it.path == Path::new(lab).join("Cargo.toml")) {
            let mut file = manifest::parse(&item.path, &String::from_utf8_lossy(&item.contents))?;
            file["dev-dependencies"][package] = manifest::inherited_dependency();
            item.contents = file.to_string().into_bytes();
        }
    }
    Ok(folders)
}
