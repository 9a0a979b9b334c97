//! Finds the function that contains a source line.

use std::ops::RangeInclusive;

use proc_macro2::{Delimiter, TokenStream, TokenTree};

use super::packages;
use super::paths::is_punct;

/// The functions of a file with their lines. An inner function comes before the outer one.
#[derive(Clone, Debug, Default)]
pub struct Functions(Vec<(RangeInclusive<usize>, String)>);

impl Functions {
    /// Reads a file whose path begins at the top of the running test's workspace. A file that
    /// cannot be read has no functions.
    pub fn of_file(file: &str) -> Self {
        let package = super::this_package();
        Self::parse(&packages::read(&packages::workspace_of(&package).join(file)))
    }

    fn parse(text: &str) -> Self {
        Self::of_tokens(super::parse(text))
    }

    pub(super) fn of_tokens(tokens: TokenStream) -> Self {
        let mut functions = Functions::default();
        functions.scan(tokens);
        functions
    }

    fn scan(&mut self, tokens: TokenStream) {
        let tokens = Vec::from_iter(tokens);
        let mut head = None;
        for (index, token) in tokens.iter().enumerate() {
            if let [TokenTree::Ident(word), TokenTree::Ident(name), ..] = &tokens[index..]
                && word == "fn"
            {
                head = Some(name);
            } else if is_punct(token, ';') {
                head = None;
            } else if let TokenTree::Group(group) = token {
                self.scan(group.stream());
                if let Some(name) = head.take_if(|_| group.delimiter() == Delimiter::Brace) {
                    let lines = name.span().start().line..=group.span().end().line;
                    self.0.push((lines, name.to_string()));
                }
            }
        }
    }

    /// Returns the name of the innermost function that has this line.
    pub fn at(&self, line: usize) -> Option<&str> {
        Some(&self.0.iter().find(|(lines, _)| lines.contains(&line))?.1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_belongs_to_its_innermost_function() {
        let source = "trait A { fn declared(); }
            struct B { pointer: fn(u8) }
            impl B {
                fn outer(list: [u8; 2]) {
                    spawn(|| { \"} fn text() {\"; });
                    fn inner() {}
                }
            }";
        let functions = Functions::parse(source);
        let outer = Some("outer");
        let expected = [None, None, None, outer, outer, Some("inner"), outer, None];
        assert_eq!(Vec::from_iter((1..=8).map(|line| functions.at(line))), expected);
        assert_eq!(Functions::parse("fn unfinished() {").at(1), None);
    }
}
