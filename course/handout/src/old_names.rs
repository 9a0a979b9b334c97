//! In the harness of shardctrler, `check_kept` has two parameters in some workspaces and three in
//! others. Rust has no overloading, so an update keeps the signature that `mine.rs` may call.

use std::fs;
use std::path::Path;

use proc_macro2::{TokenStream, TokenTree};

use crate::item::Item;

const WITH_THREE: &str = "use check_transfers as check_kept;";
const WITH_TWO: &str = "use check_owners as check_kept;";

/// Gives `check_kept` in the new files the meaning that it needs in a workspace.
pub(crate) fn keep(workspace: &Path, items: &mut [Item]) {
    for item in items.iter_mut().filter(|item| item.path.ends_with("harness.rs")) {
        let new = String::from_utf8_lossy(&item.contents);
        if !new.contains(WITH_THREE) {
            continue;
        }
        let path = workspace.join(&item.path);
        let old = fs::read_to_string(&path).unwrap_or_default();
        let mine = fs::read_to_string(path.with_file_name("mine.rs")).unwrap_or_default();
        // Without a call, the students who pull this workspace still have those for its harness.
        let count = count_arguments(&mine).or(count_arguments(&old));
        if count.map_or(old.contains(WITH_TWO), |count| count == 2) {
            item.contents = new.replace(WITH_THREE, WITH_TWO).into_bytes();
        }
    }
}

/// Returns the length of the list in parentheses after `check_kept`, if the code has one.
fn count_arguments(code: &str) -> Option<usize> {
    let mut groups: Vec<TokenStream> = vec![code.parse().ok()?];
    while let Some(tokens) = groups.pop() {
        let mut follows_name = false;
        for token in tokens {
            if let TokenTree::Group(group) = &token {
                if follows_name {
                    let list = Vec::from_iter(group.stream().into_iter().map(|it| it.to_string()));
                    return Some(list.split(|it| it == ",").filter(|it| !it.is_empty()).count());
                }
                groups.push(group.stream());
            }
            follows_name = matches!(&token, TokenTree::Ident(word) if word == "check_kept");
        }
    }
    None
}
