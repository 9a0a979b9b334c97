//! For wrong input, `lab` prints one line that names the mistake.

use crate::common::{CommandExt, Folder, assert_table, repo_root, str};
use crate::workspace;

#[test]
#[cfg_attr(windows, ignore = "the snapshot has the error texts of Unix")]
fn invalid_input_prints_one_error_line() {
    let table = str![[r#"
submit 2A => error: [KIT] is not a workspace from scripts/handout: cannot read .handout.json: No such file or directory (os error 2)
explain figure_9_2C => error: no test matches `figure_9_2C`; the nearest names: figure_8_2C, figure_7_X, figure_8_X, figure_8_2025
explain 2A --seed 0xg => lab: invalid value '0xg' for '--seed <SEED>': invalid digit found in string; a seed is a 64-bit number (decimal or 0x...)
grades => lab: unrecognized subcommand 'grades'; tip: some similar subcommands exist: 'grep', 'gradescope', 'grade'
"#]];
    let error = |arguments: &str| Folder::at(repo_root()).lab(arguments).run().error();
    assert_table(table, error);
    assert!(error("explain figure_9_2C").contains(": figure_8_2C"));
}

/// The rejection comes before the build, which would succeed on macOS and Windows.
#[test]
fn submit_rejects_a_file_name_with_the_wrong_case() {
    let folder = workspace(2024, "kvsrv");
    folder.write("kvsrv/src/lib.rs", "mod common;");
    folder.write("kvsrv/src/Common.rs", "");
    folder.lab("submit 2").run().assert_stderr(2, &["Common.rs must have the name"]);
}

/// Nothing in this workspace compiles, so the messages come from the manifests.
#[test]
fn submit_and_status_name_a_forbidden_crate() {
    let folder = workspace(2024, "kvsrv");
    let manifest = "package.name = 'kvsrv'\n[dependencies]\nparking-lot = '0.12'\n\
                    iter-tools = '1'\nunused = '1'\n[dev-dependencies]\nfor_tests = '1'";
    let code = "use {for_tests::A, iter_tools::B, parking_lot::C}; mod unused_d {}";
    folder.write("kit/originals/kvsrv.toml", "[dependencies]\nparking_lot.workspace = true");
    folder.write("kvsrv/Cargo.toml", manifest);
    folder.write("kvsrv/src/lib.rs", code);
    for (arguments, status) in [("submit 2", 2), ("status", 0)] {
        let stderr = folder.lab(arguments).exits(status).stderr;
        assert_eq!(stderr.matches("cargo remove").count(), 1, "{stderr}");
        assert!(stderr.contains("`cargo remove -p kvsrv iter-tools`"), "{stderr}");
    }
}
