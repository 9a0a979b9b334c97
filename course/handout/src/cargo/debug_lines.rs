//! Configures the `log` facade and labstd's `print` feature, which keep debug output from changing
//! a simulated run. Some code from earlier releases compiles only without them. An update cannot
//! see the code of the students who take it, so it enables them only on request.

use std::path::Path;

use proc_macro2::{Spacing, TokenStream, TokenTree};
use toml_edit::{DocumentMut, InlineTable, Item as TomlItem, value};

use crate::cargo::facades;
use crate::files::item::Item;
use crate::files::manifest;

/// The key of the dependency, and the subfolder of its facade.
pub(crate) const LOG_CRATE: &str = "log";

pub(crate) const PRINT_FEATURE: &str = "print";

/// The macros that the `print` feature replaces.
const PRINT_MACROS: [&str; 4] = ["print", "println", "eprint", "eprintln"];

pub(crate) fn has_log_facade(workspace: &Path) -> bool {
    facades::dependency_setting(workspace, LOG_CRATE, "package").as_str() == Some("labstd-log")
}

/// Returns whether a file imports a print macro from std or its prelude, by name or by glob. With
/// the `print` feature, the macro is ambiguous wherever a glob import brings it into scope.
pub fn rules_out_print(path: &Path, contents: &[u8]) -> bool {
    if path.extension() != Some("rs".as_ref()) {
        return false;
    }
    let text = String::from_utf8_lossy(contents);
    let mut with_macros = vec!["std".to_owned(), "labstd".to_owned()];
    if text.contains("prelude") {
        let preludes = ["v1", "rust_2015", "rust_2018", "rust_2021", "rust_2024"];
        with_macros.extend(preludes.map(str::to_owned));
    }
    let mut imported_from = Vec::new();
    // Each group is paired with its parent module, as in `std::{..}`. A file that fails to tokenize
    // is left for the compiler to report.
    let mut groups = vec![(None, text.parse::<TokenStream>().unwrap_or_default())];
    while let Some((parent, tokens)) = groups.pop() {
        let mut module: Option<String> = parent.clone();
        let mut name = None;
        let mut tokens = tokens.into_iter().peekable();
        while let Some(token) = tokens.next() {
            match token {
                TokenTree::Group(group) => groups.push((module.take(), group.stream())),
                TokenTree::Ident(word) if word == "as" => {
                    if name.take().is_some_and(|name| with_macros.contains(&name)) {
                        with_macros.extend(tokens.next().map(|alias| alias.to_string()));
                    }
                }
                TokenTree::Ident(word) if PRINT_MACROS.iter().any(|name| word == name) => {
                    let is_call = tokens.peek().is_some_and(|next| next.to_string() == "!");
                    imported_from.extend(module.take().filter(|_| !is_call));
                }
                TokenTree::Ident(word) => {
                    name = module.take().filter(|_| word == "self").or(Some(word.to_string()));
                }
                TokenTree::Punct(mark) => match mark.as_char() {
                    ':' if mark.spacing() == Spacing::Joint && name.is_some() => {
                        module = name.take();
                    }
                    ':' => {}
                    ',' => module.clone_from(&parent),
                    '*' => imported_from.extend(module.take()),
                    _ => module = None,
                },
                TokenTree::Literal(_) => {}
            }
        }
    }
    imported_from.iter().any(|module| with_macros.contains(module))
}

/// Disables the `print` feature, so that a handout uses std's own print macros.
pub fn remove_print(items: &mut [Item]) -> Result<(), String> {
    facades::remove_feature(items, PRINT_FEATURE)
}

/// Returns whether a file is a manifest that asks for the real `log`, or for a feature that the
/// facade lacks. Cargo rejects a package in which the name has two sources.
pub(crate) fn needs_real_log(kit: &Path, path: &Path, contents: &[u8]) -> Result<bool, String> {
    if !path.ends_with("Cargo.toml") {
        return Ok(false);
    }
    // Cargo reports an invalid manifest.
    let file: DocumentMut = String::from_utf8_lossy(contents).parse().unwrap_or_default();
    for (_, source) in manifest::dependencies(&file).filter(|(key, _)| *key == LOG_CRATE) {
        if source.get("workspace").is_none()
            || facades::incompatibility(kit, LOG_CRATE, source)?.is_some()
        {
            return Ok(true);
        }
    }
    let features = manifest::entries(file.get("features")).filter_map(|(_, list)| list.as_array());
    for enabled in features.flatten().filter_map(|enabled| enabled.as_str()) {
        if let Some(("log" | "log?", feature)) = enabled.split_once('/')
            && !facades::has_feature(kit, LOG_CRATE, feature)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Makes `log.workspace = true` mean the real crate in a handout.
pub(crate) fn use_real_log(items: &mut [Item]) -> Result<(), String> {
    facades::edit_dependencies(items, |all| all[LOG_CRATE] = all["real-log"].clone())
}

/// Redirects an instructor's `log` dependency to the facade, if its version and features allow it.
pub(crate) fn prefer_facade(kit: &Path, source: &mut TomlItem) -> Result<(), String> {
    if facades::incompatibility(kit, LOG_CRATE, source)?.is_none() {
        let mut line = InlineTable::from_iter([("workspace", true)]);
        line.extend(source.get("features").and_then(TomlItem::as_value).map(|it| ("features", it)));
        *source = value(line);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_imports_of_the_macros_rule_out_print() {
        let rules_out = |code: &str| rules_out_print("raft/src/a.rs".as_ref(), code.as_bytes());
        for code in [
            "use std::*;",
            "\u{feff}pub use ::std :: /* all */\r\n*;",
            "use labstd::*;",
            "use std::println;",
            "use std::{fmt, eprint, io};",
            "mod a { fn f() { use std::{io::{self, Read}, *}; } }",
            "use {a::b, std::{fmt, prelude::v1::*}};",
            "use std::prelude::rust_2021::{*};",
            "use s::*; use std::{self as s};",
            "use std::prelude::v1 as all; use all::*;",
        ] {
            assert!(rules_out(code), "{code}");
        }
        for code in [
            "use std::sync::*; use std::io::prelude::*; use std::{fmt::*, io::{self, *}};",
            "// use std::*;\nconst A: &str = \"use std::*;\";",
            "use messages::v1::*; use super::*;",
            "fn f() { let a = std * 2; A { std: *b } }",
            "fn unfinished( {",
            "use own::println; fn f() { std::println!(); println!(); let print = 1; }",
        ] {
            assert!(!rules_out(code), "{code}");
        }
    }
}
