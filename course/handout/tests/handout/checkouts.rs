//! Tests kits and workspaces that have CRLF line endings, no permissions or no Git repository.

use std::fs;
use std::path::Path;

use handout::contents::Handout;

use crate::support::{Folder, Workspace, repo_root};

/// Copies files as Git for Windows writes them: with CR LF, and without permissions.
fn copy_with_crlf(from: &Path, to: &Folder) {
    for name in handout::git::files(from).unwrap() {
        let bytes = match String::from_utf8(fs::read(from.join(&name)).unwrap()) {
            Ok(text) => text.replace('\n', "\r\n").into_bytes(),
            Err(error) => error.into_bytes(),
        };
        to.write(name.to_str().unwrap(), bytes);
    }
}

#[test]
fn a_kit_without_git_or_permissions_and_with_crlf_gives_the_same_files() {
    let download = Folder::new(&[("target/ignored", "")]);
    copy_with_crlf(repo_root(), &download);
    assert!(handout::git::files(&download.root).unwrap().iter().all(|f| !f.starts_with("target")));

    let [expected, found] = [repo_root(), &download.root].map(|kit| {
        let mut items = Handout::of_all_labs().items(kit).unwrap();
        items.sort_by(|a, b| a.path.cmp(&b.path));
        items
    });
    assert_eq!(found.len(), expected.len());
    for (found, expected) in found.iter().zip(&expected) {
        assert!(found.path == expected.path && found.contents == expected.contents, "{found:?}");
    }
    let is_program =
        |name| found.iter().any(|item| item.path == Path::new(name) && item.is_program);
    assert!(is_program("scripts/dstest") && !is_program("README.md"));
}

#[test]
fn a_workspace_with_crlf_takes_an_update() {
    let workspace = Workspace::new("--lab raft");
    assert_eq!(workspace.git("check-attr eol scripts/lab"), "scripts/lab: eol: lf\n");
    assert!(workspace.git("ls-files --stage scripts/lab").starts_with("100755 "));
    assert!(workspace.has(".devcontainer/Dockerfile"));
    // Older workspaces do not have this file.
    workspace.git("rm --quiet .gitattributes");
    copy_with_crlf(&workspace.root, &workspace);
    workspace.update("");
    for script in ["scripts/lab", "scripts/launch.sh"] {
        assert!(!workspace.read(script).contains('\r'), "{script}");
    }
}
