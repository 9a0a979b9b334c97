//! Checks the module layering. No module imports a command of `scripts` or `staff`, except its own
//! submodules, and the modules of the tester, `story`, `handout` and the grader import only
//! lower ones.

use std::fs;
use std::path::{Path, PathBuf};

use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// Imports of the whole crate would hide from this test which modules the code uses.
const WHOLE_CRATE: [&str; 2] = ["*", "as"];

#[test]
fn no_module_imports_a_command() {
    assert_apart("src", &["dslogs", "dstest", "lab", "test_mr"]);
    assert_apart("../course/staff/src", &["bughunt", "grader", "handbook"]);
}

fn assert_apart(folder: &str, commands: &[&str]) {
    let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join(folder);
    assert!(commands.iter().all(|name| sources.join(format!("{name}.rs")).is_file()));
    let mut wrong = Vec::new();
    for file in files_in(&sources) {
        let module = file.strip_prefix(&sources).unwrap().with_extension("");
        let depth = module.iter().count() - usize::from(module.ends_with("mod"));
        let code = fs::read_to_string(&file).unwrap().parse().unwrap();
        for name in imports(code, depth) {
            let is_foreign = commands.contains(&&*name) && !module.starts_with(&name);
            if is_foreign || WHOLE_CRATE.contains(&&*name) {
                wrong.push(format!("{} imports crate::{name}", file.display()));
            }
        }
    }
    assert!(wrong.is_empty(), "move what they need into a shared module:\n{}", wrong.join("\n"));
}

/// The folders of `tester-core`, the lowest first.
const LAYERS: [&str; 5] = ["run", "replay", "rules", "faults", "cluster"];

/// The files that may import a higher folder.
const UPWARDS: [(&str, &str); 5] = [
    // `LAB_EDITS` is checked with all other options, and names kinds of faults.
    ("run/overrides", "faults"),
    // These work on whole clusters.
    ("faults/randomized", "cluster"),
    ("faults/symmetric_leaders", "cluster"),
    ("faults/save_alarm", "cluster"),
    // A pause also stops the processes of servers.
    ("faults/stalls", "cluster"),
];

#[test]
fn the_folders_of_the_tester_import_only_lower_ones() {
    let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("../kit/tester-core/src");
    let library = fs::read_to_string(sources.join("lib.rs")).unwrap();
    assert_eq!(module_of("Cluster", &library), "cluster");
    let mut wrong = Vec::new();
    for (level, layer) in LAYERS.iter().enumerate() {
        for (module, name) in imports_of_folder(&sources, layer) {
            let owner = module_of(&name, &library);
            let is_higher = LAYERS[level + 1..].contains(&owner) || WHOLE_CRATE.contains(&owner);
            let is_allowed = UPWARDS.iter().any(|it| module == Path::new(it.0) && owner == it.1);
            if is_higher && !is_allowed && !module.ends_with("tests") {
                wrong.push(format!("{} imports crate::{name}", module.display()));
            }
        }
    }
    assert!(wrong.is_empty(), "the order is {LAYERS:?}, but:\n{}", wrong.join("\n"));
}

#[test]
fn the_folders_of_the_driver_import_only_lower_ones() {
    let layers = ["program", "report", "driver", "scenario", "lab_test"];
    assert_layers("kit/tester-driver/src", &layers);
}

/// All top modules of `story`, the lowest first.
const STORY_LAYERS: [&str; 7] =
    ["collections", "text", "steps", "selection", "no_progress", "render", "search"];

#[test]
fn the_folders_of_story_import_only_lower_ones() {
    assert_layers("kit/story/src", &STORY_LAYERS);
}

#[test]
fn the_folders_of_handout_import_only_lower_ones() {
    let layers =
        ["files", "lab_selection", "text", "cargo", "workspace", "update", "options", "main"];
    assert_layers("course/handout/src", &layers);
}

/// The grader's modules for its input, for the results as plain data, and for their owners.
const GRADER_DATA: &str = "options downloads discovery doubts results \
    csv_table team_names roster owners uploads roster_matches audit";
const GRADING: &str = "points scheme build_workspace concurrency session isolation";
const GRADER_OUTPUTS: &str =
    "student_view report csv_report grade_column gradebook data_loss outputs";
const GRADER_COMMANDS: &str = "gradescope merge grade releases";

#[test]
fn the_data_of_the_grader_flows_one_way() {
    let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("../course/staff/src/grader");
    let all = [GRADER_DATA, GRADING, GRADER_OUTPUTS, GRADER_COMMANDS].join(" ");
    let order = Vec::from_iter(all.split(' '));
    let level = |name: &str| order.iter().position(|it| *it == name);
    let is_in = |layer: &str, name: &str| layer.split(' ').any(|it| it == name);
    let mut wrong = Vec::new();
    for file in files_in(&sources) {
        let module = file.strip_prefix(&sources).unwrap().with_extension("");
        if module.iter().any(|name| name == "tests") {
            continue;
        }
        let top = module.iter().next().unwrap().to_str().unwrap();
        assert!(level(top).is_some(), "{top} is in no layer");
        let text = fs::read_to_string(&file).unwrap().replace("crate::grader::", "crate::");
        let code = text.split("mod tests {").next().unwrap();
        for name in imports(code.parse().unwrap(), module.iter().count()) {
            let is_sideways = is_in(GRADER_OUTPUTS, top) && is_in(GRADING, &name);
            if level(&name) > level(top) || is_sideways || WHOLE_CRATE.contains(&&*name) {
                wrong.push(format!("{} imports {name}", module.display()));
            }
        }
    }
    assert!(wrong.is_empty(), "the order is {order:?}, but:\n{}", wrong.join("\n"));
}

/// Checks that `layers` are all top modules of a crate, and that each imports only earlier ones.
fn assert_layers(folder: &str, layers: &[&str]) {
    let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(folder);
    let mut wrong = Vec::new();
    for entry in fs::read_dir(&sources).unwrap() {
        let path = entry.unwrap().path().with_extension("");
        if !path.ends_with("lib") && !layers.iter().any(|layer| path.ends_with(layer)) {
            wrong.push(format!("{} is in no layer", path.display()));
        }
    }
    for (level, layer) in layers.iter().enumerate() {
        for (module, name) in imports_of_folder(&sources, layer) {
            if !layers[..=level].contains(&&*name) {
                wrong.push(format!("{} imports crate::{name}", module.display()));
            }
        }
    }
    assert!(wrong.is_empty(), "the order is {layers:?}, but:\n{}", wrong.join("\n"));
}

/// Returns each import of a top module and its submodules: who imports, and what.
fn imports_of_folder(sources: &Path, name: &str) -> Vec<(PathBuf, String)> {
    let folder = sources.join(name);
    let mut files = if folder.is_dir() { files_in(&folder) } else { Vec::new() };
    files.push(folder.with_extension("rs"));
    let mut all = Vec::new();
    for file in files {
        let module = file.strip_prefix(sources).unwrap().with_extension("");
        // An exported macro runs in the crate of a test.
        let code = fs::read_to_string(&file).unwrap().replace("$crate", "tester");
        let names = imports(code.parse().unwrap(), module.iter().count());
        all.extend(names.into_iter().map(|name| (module.clone(), name)));
    }
    all
}

/// Returns the module from which a library exports a name, or else the name.
fn module_of<'a>(name: &'a str, library: &'a str) -> &'a str {
    for export in library.split("\npub use ").skip(1) {
        let (path, _) = export.split_once(';').unwrap();
        let (_, items) = path.rsplit_once("::").unwrap();
        if items.split(['{', ',', '}']).any(|item| item.trim() == name) {
            return path.split_once("::").unwrap().0;
        }
    }
    name
}

#[test]
fn every_form_of_a_path_is_found() {
    for (code, expected) in [
        ("use crate::a::b;", "a"),
        ("use crate::{a::{b, c}, d as e, {f}};", "a d f"),
        ("fn f() { g!(crate::a::b()) }", "a"),
        ("use super::a; use super::super::b;", "b"),
        ("use super::{a, super::b};", "b"),
        ("mod tests { use super::super::a; use super::super::super::b; }", "b"),
        ("use crate::*; use crate as a;", "* as"),
        ("/// crate::a\npub(crate) const B: &str = \"crate::c\";", ""),
    ] {
        assert_eq!(imports(code.parse().unwrap(), 2).join(" "), expected, "{code}");
    }
}

/// Returns the Rust files in a folder and below it.
fn files_in(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(files_in(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}

/// Returns the top modules that some code names. Its module is `depth` levels below the crate.
fn imports(code: TokenStream, depth: usize) -> Vec<String> {
    let tokens = Vec::from_iter(code);
    let mut names = Vec::new();
    for (at, token) in tokens.iter().enumerate() {
        let is_after = |distance, text| at >= distance && tokens[at - distance].to_string() == text;
        match token {
            TokenTree::Group(group) => {
                names.extend(imports(group.stream(), depth + usize::from(is_after(2, "mod"))));
            }
            TokenTree::Ident(word)
                if word == "crate" || word == "super" && !is_after(3, "super") =>
            {
                names.extend(resolve_path(&tokens[at..], depth));
            }
            _ => {}
        }
    }
    names
}

/// Follows a path from a module at this depth, and returns the top modules that it enters.
fn resolve_path(path: &[TokenTree], depth: usize) -> Vec<String> {
    let [first, rest @ ..] = path else { return Vec::new() };
    if let TokenTree::Group(group) = first
        && group.delimiter() == Delimiter::Brace
    {
        let tokens = Vec::from_iter(group.stream());
        let paths = tokens.split(|token| token.to_string() == ",");
        return paths.flat_map(|path| resolve_path(path, depth)).collect();
    }
    match first.to_string().as_str() {
        "crate" => resolve_path(rest, 0),
        "super" => resolve_path(rest, depth - 1),
        "self" | ":" => resolve_path(rest, depth),
        name if depth == 0 => vec![name.to_owned()],
        _ => Vec::new(),
    }
}
