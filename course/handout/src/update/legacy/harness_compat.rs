//! Keeps students' tests (`mine.rs`) compiling against an updated shardctrler harness. Its
//! `check_kept` takes two or three parameters depending on the release; Rust has no overloading.

use std::fs;
use std::path::Path;

use proc_macro2::{TokenStream, TokenTree};

use crate::files::item::Item;

const THREE_ARG_ALIAS: &str = "use check_transfers as check_kept;";
const TWO_ARG_ALIAS: &str = "use check_owners as check_kept;";

/// Points `check_kept` in the new files at the function whose signature the workspace uses.
pub(crate) fn keep_old_signature(workspace: &Path, items: &mut [Item]) {
    for item in items.iter_mut().filter(|item| item.path.ends_with("harness.rs")) {
        let new = String::from_utf8_lossy(&item.contents);
        if !new.contains(THREE_ARG_ALIAS) {
            continue;
        }
        let path = workspace.join(&item.path);
        let old = fs::read_to_string(&path).unwrap_or_default();
        let mine = fs::read_to_string(path.with_file_name("mine.rs")).unwrap_or_default();
        // Without a call here, follow the old harness: students who take the update may call it.
        let count = count_arguments(&mine).or(count_arguments(&old));
        if count.map_or(old.contains(TWO_ARG_ALIAS), |count| count == 2) {
            item.contents = new.replace(THREE_ARG_ALIAS, TWO_ARG_ALIAS).into_bytes();
        }
    }
}

/// Counts the arguments in a call or definition of `check_kept`, if the code has one.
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
