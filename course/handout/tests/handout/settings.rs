//! Tests a generated workspace's dependencies, lints, build profiles and Cargo aliases.

use std::fs;

use toml_edit::DocumentMut;

use crate::support::{CommandExt, Workspace, repo_root};

const CARGO_CONFIG: &str = ".cargo/config.toml";

fn read_toml(workspace: &Workspace, name: &str) -> DocumentMut {
    workspace.read(name).parse().unwrap()
}

#[test]
fn every_lab_may_log_and_print() {
    let workspace = Workspace::new("--year 2024 --with-solution kvsrv");
    for lab in ["mapreduce", "kvsrv", "raft", "kvraft", "shardctrler", "shardkv"] {
        let manifest = read_toml(&workspace, &format!("{lab}/Cargo.toml"));
        assert!(manifest["dependencies"].get("log").is_some(), "{lab}");
        assert_eq!(manifest["dev-dependencies"].get("tempfile").is_some(), lab == "mapreduce");
    }
    let lints = read_toml(&workspace, "Cargo.toml")["workspace"]["lints"].clone();
    for rules in [workspace.read("clippy.toml"), lints["clippy"].to_string()] {
        assert!(!rules.contains("print") && !rules.contains("dbg"), "{rules}");
    }
}

/// They would make the first build longer.
#[test]
fn raft_lacks_the_dependencies_of_the_services_tests() {
    const RAFT_MANIFEST: &str = "raft/Cargo.toml";
    let workspace = Workspace::new("--lab kvraft");
    let fresh = workspace.read(RAFT_MANIFEST);
    assert!(fresh.contains("default-features = false") && !fresh.contains("porcupine"), "{fresh}");
    workspace.update("");
    assert_eq!(workspace.read(RAFT_MANIFEST), fresh);
}

/// Cargo would warn about any other package in every build.
#[test]
fn the_profile_names_only_packages_of_the_smallest_workspace() {
    let workspace = Workspace::new("--year 2013 --lab lockservice");
    let (manifest, lock) = (read_toml(&workspace, "Cargo.toml"), workspace.read("Cargo.lock"));
    for profile in ["dev", "release"] {
        for (package, _) in manifest["profile"][profile]["package"].as_table().unwrap() {
            let is_locked = lock.contains(&format!("name = \"{package}\""));
            assert!(package == "*" || is_locked, "{package}");
        }
    }
}

#[test]
fn in_release_each_lab_is_incremental_and_checks_overflows() {
    let workspaces = ["2015", "2023", "2026"].map(|year| Workspace::new(&format!("--year {year}")));
    let roots = workspaces.iter().map(|it| it.root.clone()).chain([handout::kit().unwrap()]);
    for root in roots {
        let mut cargo = std::process::Command::new("cargo");
        cargo.args(["test", "--release", "--workspace", "--unit-graph", "-Zunstable-options"]);
        cargo.env("RUSTC_BOOTSTRAP", "1").env_remove("CARGO_INCREMENTAL").env_remove("CI");
        let output = cargo.current_dir(root).output().unwrap();
        let graph: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        let mut labs = graph["units"].as_array().unwrap().clone();
        labs.retain(|it| {
            catalog::course::Lab::of(it["target"]["name"].as_str().unwrap()).is_some()
        });
        assert!(labs.len() > 4);
        for lab in labs {
            let profile = &lab["profile"];
            assert!(profile["incremental"] == true && profile["overflow_checks"] == true, "{lab}");
            assert!(profile["codegen_units"].is_null(), "{lab}");
        }
    }
}

#[test]
fn an_update_adds_log_and_aliases_to_edited_files() {
    let workspace = Workspace::new("--lab kvraft");
    let aliases = workspace.read(CARGO_CONFIG);
    assert!(aliases.contains("--features lab --bin lab") && !aliases.contains("bughunt"));
    workspace.remove(".cargo");
    workspace.update("");
    assert_eq!(workspace.read(CARGO_CONFIG), aliases);

    let own =
        workspace.read("raft/Cargo.toml").replace("log.workspace = true", "log = '0.4' # mine");
    workspace.write("raft/Cargo.toml", &own);
    let old = "[dependencies]\r\nrand   = '0.9' # mine\r\n";
    workspace.write("kvraft/Cargo.toml", old);
    let settings = "[build]\ntarget-dir = 'built'\n\n[alias]\nlab = 'test' # mine\n";
    workspace.write(CARGO_CONFIG, settings);
    workspace.update("");
    assert_eq!(workspace.read("raft/Cargo.toml"), own);
    let manifest = workspace.read("kvraft/Cargo.toml");
    let (added, for_tests) = manifest.strip_prefix(old).unwrap().split_once('[').unwrap();
    assert!(added.contains("log.workspace = true\r\n") && !added.contains("rand"), "{manifest}");
    assert!(for_tests.contains("tester.workspace = true\r\n"), "{manifest}");
    let completed = workspace.read(CARGO_CONFIG);
    assert!(completed.starts_with(settings) && completed.contains("\ndstest = \"run "));
}

#[test]
fn mapreduce_has_json_and_temporary_files_also_after_an_update() {
    let workspace = Workspace::new("--lab mapreduce");
    let fresh = read_toml(&workspace, "mapreduce/Cargo.toml");
    workspace.write("mapreduce/Cargo.toml", "[dev-dependencies]\ntempfile.workspace = true\n");
    workspace.update("");
    for manifest in [fresh, read_toml(&workspace, "mapreduce/Cargo.toml")] {
        for name in ["serde_json", "tempfile"] {
            assert!(manifest["dependencies"].get(name).is_some(), "{name}: {manifest}");
        }
    }
}

#[test]
fn an_update_adds_the_ignore_file_unless_the_student_has_one() {
    let workspace = Workspace::new("--lab kvraft");
    let fresh = workspace.read(".ignore");
    assert!(fresh.contains("\n/kit/*\n") && fresh.contains("\n!/kit/tester/\n"), "{fresh}");
    // An older workspace has neither the file nor its entry.
    workspace.edit(".handout.json", "\".ignore\"", "\"gone\"");
    workspace.write(".ignore", "mine\n");
    workspace.update("");
    assert_eq!(workspace.read(".ignore"), "mine\n");
    workspace.remove(".ignore");
    workspace.update("");
    assert_eq!(workspace.read(".ignore"), fresh);
}

#[test]
fn editor_settings_are_where_the_handbook_says_and_belong_to_the_student() {
    const SETTINGS: &str = ".vscode/settings.json";
    let workspace = Workspace::new("--lab kvraft");
    let original = "course/starter/vscode-settings.json";
    assert!(workspace.read("book/src/editor.md").contains(original));
    assert_eq!(workspace.read(SETTINGS), fs::read_to_string(repo_root().join(original)).unwrap());
    workspace.write(SETTINGS, "{}");
    workspace.update("");
    assert_eq!(workspace.read(SETTINGS), "{}");
    workspace.remove(SETTINGS);
    workspace.update("");
    assert!(!workspace.has(SETTINGS));
}

#[test]
fn cargo_tests_only_the_labs() {
    let workspace = Workspace::new("--year 2024 --with-solution kvsrv");
    let metadata = workspace.cargo("metadata --no-deps --format-version=1");
    let metadata: serde_json::Value = serde_json::from_str(&metadata).unwrap();
    let mut tested = Vec::new();
    for package in metadata["packages"].as_array().unwrap() {
        for target in package["targets"].as_array().unwrap() {
            let has_unit_tests = target["test"] == true && target["kind"][0] != "test";
            assert_eq!(target["doctest"], has_unit_tests, "{target}");
            if has_unit_tests {
                tested.push(target["name"].as_str().unwrap());
            }
        }
    }
    tested.sort_unstable();
    assert_eq!(tested, ["kvraft", "kvsrv", "mapreduce", "raft", "shardctrler", "shardkv"]);
}

/// An editor or a student may build the whole workspace.
#[test]
fn no_build_of_a_workspace_compiles_the_library_for_snapshots() {
    let workspace = Workspace::new("--year 2024 --with-solution kvsrv");
    for build in ["test --workspace", "check --workspace --all-targets"] {
        let mut cargo = workspace.command(env!("CARGO"), build);
        cargo.args(["--locked", "--unit-graph", "-Zunstable-options"]).env("RUSTC_BOOTSTRAP", "1");
        assert!(!cargo.exits(0).stdout.contains("snapbox"), "{build}");
    }
}

#[test]
fn rustc_warns_only_about_the_labs() {
    let workspace = Workspace::new("--year 2024 --with-solution kvsrv");
    let labs = ["mapreduce", "kvsrv", "raft", "kvraft", "shardctrler", "shardkv"];
    let root = read_toml(&workspace, "Cargo.toml");
    assert!(root["workspace"]["lints"]["rust"].get("warnings").is_none());
    for member in root["workspace"]["members"].as_array().unwrap() {
        let member = member.as_str().unwrap();
        let is_silent =
            workspace.read(&format!("{member}/Cargo.toml")).contains("warnings = \"allow\"");
        assert_eq!(is_silent, !labs.contains(&member), "{member}");
    }
}
