//! Finds the item paths, such as `std::thread::sleep`, that a source file uses.

use std::borrow::Cow;
use std::collections::BTreeMap;

use proc_macro2::{Spacing, TokenStream, TokenTree};

/// How many imports a name may pass through. The limit ends a cycle.
const MAX_IMPORT_DEPTH: usize = 4;

/// Returns all paths with their lines, from the first line to the last. A name that a `use`
/// declares is replaced by its path. Then follow the paths that are possible only through a glob
/// import: after `use std::*`, `thread::sleep` may be `std::thread::sleep`.
pub(super) fn find(tokens: TokenStream) -> Vec<(usize, String)> {
    let mut paths = PathCollector::default();
    paths.scan(tokens, &Scope::default());
    paths.certain.sort_by_key(|(line, _)| *line);
    paths.possible.sort_by_key(|(line, _)| *line);
    [paths.certain, paths.possible].concat()
}

#[derive(Default)]
struct PathCollector {
    certain: Vec<(usize, String)>,
    possible: Vec<(usize, String)>,
}

impl PathCollector {
    /// Scans a file or a group. An import applies to all of it, even to the lines above.
    fn scan(&mut self, tokens: TokenStream, outer: &Scope) {
        let mut scope = Cow::Borrowed(outer);
        let mut paths = Vec::new();
        let mut groups = Vec::new();
        let mut tokens = tokens.into_iter().peekable();
        while let Some(token) = tokens.next() {
            match token {
                TokenTree::Group(group) => groups.push(group),
                // `impl Trait + use<'a>` is not an import.
                TokenTree::Ident(word)
                    if word == "use" && !tokens.peek().is_some_and(|next| is_punct(next, '<')) =>
                {
                    let tree = std::iter::from_fn(|| tokens.next_if(|token| !is_punct(token, ';')));
                    scope.to_mut().import(&[], tree.collect(), &mut paths);
                }
                TokenTree::Ident(word) => {
                    let mut path = word.to_string();
                    while tokens.next_if(is_path_separator).is_some() {
                        tokens.next();
                        if let Some(name) =
                            tokens.next_if(|token| matches!(token, TokenTree::Ident(_)))
                        {
                            path.push_str(&format!("::{name}"));
                        }
                    }
                    paths.push((word.span().start().line, path));
                }
                TokenTree::Punct(_) | TokenTree::Literal(_) => {}
            }
        }
        for (line, path) in paths {
            let path = scope.resolve(path);
            for module in &scope.globs {
                self.possible.push((line, scope.resolve(format!("{module}::{path}"))));
            }
            self.certain.push((line, path));
        }
        for group in groups {
            self.scan(group.stream(), &scope);
        }
    }
}

/// The imports that apply to a piece of code.
#[derive(Clone, Default)]
struct Scope {
    /// The path of each name that a `use` declares.
    names: BTreeMap<String, String>,
    /// The modules that are imported with `*`.
    globs: Vec<String>,
}

impl Scope {
    /// Adds a `use` declaration, whose `tokens` follow the names `prefix`, and lists its `paths`.
    fn import(
        &mut self,
        prefix: &[String],
        tokens: Vec<TokenTree>,
        paths: &mut Vec<(usize, String)>,
    ) {
        for tree in tokens.split(|token| is_punct(token, ',')) {
            let words = tree.iter().filter_map(|token| match token {
                TokenTree::Ident(word) if word != "self" => Some(word.to_string()),
                _ => None,
            });
            let mut names: Vec<String> = prefix.iter().cloned().chain(words).collect();
            if let Some(TokenTree::Group(group)) = tree.last() {
                self.import(&names, group.stream().into_iter().collect(), paths);
            } else if let Some(token) = tree.first()
                && let Some(imported) = names.last().cloned()
            {
                // In `path as name`, the name is the last word, too.
                names.truncate(names.iter().position(|name| name == "as").unwrap_or(names.len()));
                let mut path = names.join("::");
                if tree.last().is_some_and(|token| is_punct(token, '*')) {
                    self.globs.push(path.clone());
                    path += "::*";
                } else if names.first() != Some(&imported) {
                    // After `use log::log`, the name still means the crate in other paths.
                    self.names.insert(imported, path.clone());
                }
                paths.push((token.span().start().line, path));
            }
        }
    }

    /// Replaces the first name of a path by what it imports.
    fn resolve(&self, mut path: String) -> String {
        for _ in 0..MAX_IMPORT_DEPTH {
            let end = path.find(':').unwrap_or(path.len());
            let Some(imported) = self.names.get(&path[..end]) else { break };
            path.replace_range(..end, imported);
        }
        path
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
