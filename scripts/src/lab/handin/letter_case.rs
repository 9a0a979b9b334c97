//! Finds a source file whose name differs only in case from the name that the code uses.
//!
//! Such code compiles on macOS and Windows, and not for the grader. So `lab submit` cannot ask
//! the student's compiler, and follows the modules itself.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use proc_macro2::TokenTree::{self, Group, Ident, Literal, Punct};
use proc_macro2::{Delimiter, TokenStream};

/// The longest path of a module's folder in bytes. Hostile code could nest modules without end.
const MAX_MODULE_PATH_BYTES: usize = 255;

/// A file that the code needs.
struct FileRef {
    /// The paths at which the compiler looks for it.
    paths: Vec<PathBuf>,
    /// The folder of its own modules. `None` if it is not Rust.
    module_dir: Option<PathBuf>,
}

/// Describes the first file of a lab whose name has the wrong case.
pub(super) fn mismatch(files: &BTreeMap<PathBuf, Vec<u8>>, lab: &str) -> Option<String> {
    let lower = |path: &Path| printing::with_slashes(&path.to_string_lossy()).to_lowercase();
    let by_lower: BTreeMap<_, _> = files.keys().map(|path| (lower(path), path)).collect();
    let source = Path::new(lab).join("src");
    let is_binary = |path: &&PathBuf| {
        path.parent() == Some(&source.join("bin"))
            || path.starts_with(&source) && path.ends_with("main.rs")
    };
    let roots = files.keys().filter(is_binary).cloned().chain([source.join("lib.rs")]);
    let mut required: Vec<FileRef> = roots.map(FileRef::module_root).collect();
    let mut seen = BTreeSet::new();
    while let Some(FileRef { paths, module_dir }) = required.pop() {
        if let Some((path, text)) = paths.iter().find_map(|path| files.get_key_value(path)) {
            if let Some(module_dir) = module_dir.filter(|_| seen.insert(path)) {
                required.extend(required_files(path, &String::from_utf8_lossy(text), module_dir));
            }
            continue;
        }
        let similar = paths.iter().find_map(|path| Some([*by_lower.get(&lower(path))?, path]));
        if let Some([actual, needed]) = similar.map(|both| both.map(printing::escaped_name)) {
            return Some(format!("{actual} must have the name {needed}, with the same capitals"));
        }
    }
    None
}

impl FileRef {
    /// A crate root or a `#[path]` file, whose submodules are in the same folder.
    fn module_root(path: PathBuf) -> Self {
        FileRef { module_dir: path.parent().map(Path::to_owned), paths: vec![path] }
    }
}

/// Returns the files that a file names with `mod`, `#[path]` and the macros `include`.
fn required_files(file: &Path, text: &str, module_dir: PathBuf) -> Vec<FileRef> {
    let parent = file.parent().unwrap_or(file);
    let mut required = Vec::new();
    // Each token group carries its module folder and the base folder for `#[path]`.
    let tokens: TokenStream = text.parse().unwrap_or_default();
    let mut groups = vec![(tokens, module_dir, parent.to_owned())];
    while let Some((tokens, module_dir, base)) = groups.pop() {
        let tokens: Vec<TokenTree> = tokens.into_iter().collect();
        let mut named: Option<PathBuf> = None;
        for end in 1..=tokens.len() {
            match &tokens[..end] {
                [.., Ident(word), Ident(name), last] if word == "mod" => {
                    let own = module_dir.join(name.to_string().trim_start_matches("r#"));
                    match (last, named.take()) {
                        (Group(body), named) => {
                            let own = named.unwrap_or(own);
                            let is_short = own.as_os_str().len() <= MAX_MODULE_PATH_BYTES;
                            groups.extend(is_short.then(|| (body.stream(), own.clone(), own)));
                        }
                        (_, Some(path)) => required.push(FileRef::module_root(path)),
                        (_, None) => {
                            let paths = vec![own.with_extension("rs"), own.join("mod.rs")];
                            required.push(FileRef { paths, module_dir: Some(own) });
                        }
                    }
                }
                [.., Ident(name), Punct(_), Group(arguments)]
                    if name == "include" || name == "include_str" || name == "include_bytes" =>
                {
                    let path = arguments.stream().into_iter().next();
                    let paths =
                        Vec::from_iter(path.and_then(|path| resolve_literal(parent, &path)));
                    required.push(FileRef {
                        paths,
                        module_dir: (name == "include").then(|| parent.into()),
                    });
                }
                [.., Group(group)] => match &Vec::from_iter(group.stream())[..] {
                    [Ident(key), Punct(_), path]
                        if key == "path" && group.delimiter() == Delimiter::Bracket =>
                    {
                        named = resolve_literal(&base, path);
                    }
                    _ => groups.push((group.stream(), module_dir.clone(), base.clone())),
                },
                _ => {}
            }
        }
    }
    required
}

/// Returns the path that a string literal means in a folder.
fn resolve_literal(folder: &Path, token: &TokenTree) -> Option<PathBuf> {
    let Literal(literal) = token else { return None };
    let mut path = folder.to_owned();
    for part in Path::new(literal.to_string().split('"').nth(1)?).components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir => _ = path.pop(),
            part => path.push(part),
        }
    }
    Some(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `files` are the other files in `src`. Those that end in `a.rs` have a module `b`.
    fn mismatch_in(root: &str, files: &[&str]) -> Option<String> {
        let text = |name: &str| if name.ends_with("a.rs") { "pub mod b;" } else { "" };
        let files = files.iter().map(|name| (*name, text(name))).chain([("lib.rs", root)]);
        let files = files.map(|(name, text)| (Path::new("raft/src").join(name), text.into()));
        mismatch(&files.collect(), "raft").map(|line| printing::with_slashes(&line).into_owned())
    }

    #[test]
    fn case_mismatches_are_found_at_any_depth() {
        for (root, files, needed) in [
            ("mod common;", &["Common.rs"][..], "common.rs"),
            ("mod common;", &["common.RS"], "common.rs"),
            ("\u{feff}mod Common;", &["common.rs"], "Common.rs"),
            ("mod r#type;", &["Type/mod.rs"], "type/mod.rs"),
            ("mod log;", &["log/Mod.rs"], "log/mod.rs"),
            ("mod a; mod b;", &["a.rs", "b.rs", "a/B.rs"], "a/b.rs"),
            ("mod a;", &["a.rs", "A/b.rs"], "a/b.rs"),
            ("mod x { pub(crate) mod y { mod z; } }", &["x/Y/z.rs"], "x/y/z.rs"),
            ("#[path = \"x/a.rs\"] #[cfg(all())] pub mod c;", &["x/a.rs", "x/B.rs"], "x/b.rs"),
            ("#[path = r\"./X.rs\"] mod c;", &["x.rs"], "X.rs"),
            ("fn f() { g(include_str!(\"../src/ü.txt\")) }", &["Ü.txt"], "ü.txt"),
            ("", &["bin/a.rs", "bin/B.rs"], "bin/b.rs"),
        ] {
            let actual = files[files.len() - 1];
            let line =
                format!("raft/src/{actual} must have the name raft/src/{needed}, with the same");
            assert_eq!(mismatch_in(root, files), Some(line + " capitals"), "{root}");
        }
        let root = BTreeMap::from([("raft/src/Lib.rs".into(), Vec::new())]);
        assert!(mismatch(&root, "raft").unwrap().contains("Lib.rs must have the name"));
    }

    #[test]
    fn files_that_the_compiler_finds_or_does_not_need_are_right() {
        for (root, files) in [
            ("mod Common;", &["Common.rs"][..]),
            ("mod common;", &["Common.rs", "common.rs"]),
            ("// mod old;\nconst A: &str = \"mod old;\";", &["Old.rs"]),
            ("#[path = \"Common.rs\"] mod common;", &["Common.rs"]),
            ("#[path = \"lib.rs\"] mod again; mod missing;", &[]),
            (&format!("{}{}", "mod a {".repeat(50_000), "}".repeat(50_000)), &[]),
        ] {
            assert_eq!(mismatch_in(root, files), None);
        }
    }
}
