//! Finds the item paths, such as `std::thread::sleep`, that a source file uses.

use std::collections::BTreeMap;

use proc_macro2::{Spacing, TokenStream, TokenTree};

/// Returns all paths with their lines, from the first line to the last. A name that a `use`
/// declares is replaced by its path.
pub(super) fn find(tokens: TokenStream) -> Vec<(usize, String)> {
    let mut paths = PathCollector::default();
    paths.scan(tokens);
    paths.found
}

#[derive(Default)]
struct PathCollector {
    /// All paths with their lines, from the first line to the last.
    found: Vec<(usize, String)>,
    /// The full path of each name that a `use` declares.
    imported: BTreeMap<String, String>,
}

impl PathCollector {
    fn scan(&mut self, tokens: TokenStream) {
        let mut tokens = tokens.into_iter().peekable();
        while let Some(token) = tokens.next() {
            match token {
                TokenTree::Group(group) => self.scan(group.stream()),
                TokenTree::Ident(word) if word == "use" => {
                    let tree = std::iter::from_fn(|| tokens.next_if(|token| !is_punct(token, ';')));
                    self.scan_use_tree(&[], tree.collect());
                }
                TokenTree::Ident(word) => {
                    let line = word.span().start().line;
                    let word = word.to_string();
                    let mut path = self.imported.get(&word).cloned().unwrap_or(word);
                    while tokens.next_if(is_path_separator).is_some() {
                        tokens.next();
                        if let Some(name) =
                            tokens.next_if(|token| matches!(token, TokenTree::Ident(_)))
                        {
                            path.push_str(&format!("::{name}"));
                        }
                    }
                    self.found.push((line, path));
                }
                TokenTree::Punct(_) | TokenTree::Literal(_) => {}
            }
        }
    }

    /// Adds the paths of a `use` declaration, whose `tokens` follow the names `prefix`.
    fn scan_use_tree(&mut self, prefix: &[String], tokens: Vec<TokenTree>) {
        for tree in tokens.split(|token| is_punct(token, ',')) {
            let words = tree.iter().filter_map(|token| match token {
                TokenTree::Ident(word) if word != "self" => Some(word.to_string()),
                _ => None,
            });
            let mut names: Vec<String> = prefix.iter().cloned().chain(words).collect();
            if let Some(TokenTree::Group(group)) = tree.last() {
                self.scan_use_tree(&names, group.stream().into_iter().collect());
            } else if let Some(token) = tree.first()
                && let Some(imported) = names.last().cloned()
            {
                // In `path as name`, the name is the last word, too.
                names.truncate(names.iter().position(|name| name == "as").unwrap_or(names.len()));
                let is_glob = tree.last().is_some_and(|token| is_punct(token, '*'));
                let path = names.join("::") + if is_glob { "::*" } else { "" };
                self.found.push((token.span().start().line, path.clone()));
                if !is_glob {
                    self.imported.insert(imported, path);
                }
            }
        }
    }
}

/// Whether a token is the first half of `::`.
fn is_path_separator(token: &TokenTree) -> bool {
    is_punct(token, ':')
        && matches!(token, TokenTree::Punct(punct) if punct.spacing() == Spacing::Joint)
}

pub(super) fn is_punct(token: &TokenTree, expected: char) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == expected)
}
