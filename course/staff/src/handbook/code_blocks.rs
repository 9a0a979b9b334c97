//! Extracts the fenced code blocks of a Markdown page.

use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag};

pub(super) struct CodeBlock {
    /// The text after the opening fence, such as `console skeleton`.
    pub(super) info: String,
    /// Each line of code, with its 1-based line number in the page.
    pub(super) lines: Vec<(usize, String)>,
}

pub(super) fn parse(page: &str) -> Vec<CodeBlock> {
    let mut blocks = Vec::new();
    let mut events = Parser::new(page).into_offset_iter();
    while let Some((event, range)) = events.next() {
        let Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(info))) = event else { continue };
        let mut code = String::new();
        while let Some((Event::Text(text), _)) = events.next() {
            code += &text;
        }
        let fence_line = page[..range.start].matches('\n').count() + 1;
        let lines = (fence_line + 1..).zip(code.lines().map(str::to_owned)).collect();
        blocks.push(CodeBlock { info: info.into_string(), lines });
    }
    blocks
}
