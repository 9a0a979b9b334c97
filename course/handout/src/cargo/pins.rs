//! Generates the package that keeps `cargo remove` from editing the top manifest.
//!
//! That command also drops each workspace dependency and each package's profile that no member names.
//! For example, `winnow` would lose its profile, and Cargo would compile most of the kit again. So
//! this package names all of them, for a platform that does not exist.

use std::collections::BTreeSet;
use std::path::Path;

use toml_edit::{DocumentMut, InlineTable, value};

use crate::files::item::Item;
use crate::files::manifest;
use crate::files::originals::ROOT_MANIFEST;

pub(crate) const PACKAGE_DIR: &str = "kit/pins";

const MANIFEST: &str = r#"[package]
name = "pins"
description = "Keeps `cargo remove` from deleting lines of the top manifest"
version.workspace = true
edition.workspace = true
publish = false

[lib]
path = "lib.rs"
test = false
doctest = false

[target.'cfg(any())'.dependencies]
"#;

/// Returns the package's files, for a workspace with these other files.
pub(crate) fn package(items: &[Item]) -> Result<[Item; 2], String> {
    let mut root = DocumentMut::new();
    // A student may remove any dependency of a lab, so only the provided manifests count.
    let mut named = BTreeSet::new();
    for item in items.iter().filter(|it| !it.is_students && it.path.ends_with("Cargo.toml")) {
        let file = manifest::parse(&item.path, &String::from_utf8_lossy(&item.contents))?;
        let inherited =
            manifest::dependencies(&file).filter(|(_, it)| it.get("workspace").is_some());
        named.extend(inherited.map(|(name, _)| name.to_owned()));
        if item.path == Path::new(ROOT_MANIFEST) {
            root = file;
        }
    }
    let mut file = manifest::parse(Path::new(PACKAGE_DIR), MANIFEST)?;
    let pins = &mut file["target"]["cfg(any())"]["dependencies"];
    for (name, _) in manifest::entries(root["workspace"].get("dependencies")) {
        if named.insert(name.to_owned()) {
            pins[name] = manifest::inherited_dependency();
        }
    }
    for (_, profile) in manifest::entries(root.get("profile")) {
        for (name, _) in manifest::entries(profile.get("package")) {
            // A facade such as `labstd-rand` is a workspace dependency under a different name.
            if name != "*" && !name.starts_with("labstd-") && named.insert(name.to_owned()) {
                // This way the lock file keeps its version, and gains no crate.
                let mut source = InlineTable::from_iter([("version", "*")]);
                source.insert("default-features", false.into());
                pins[name] = value(source);
            }
        }
    }
    let files = [("Cargo.toml", file.to_string()), ("lib.rs", "//! See `Cargo.toml`.\n".into())];
    Ok(files.map(|(name, text)| Item {
        path: Path::new(PACKAGE_DIR).join(name),
        contents: text.into(),
        is_students: false,
        is_program: false,
    }))
}
