//! Finds the function around a source line, without parsing the file.

use super::workspace_dir;

/// The function around a line.
pub(super) struct Function {
    /// The text between `fn` and the body.
    pub(super) signature: String,
    pub(super) tracks_caller: bool,
    /// The code from the line's statement up to the next function.
    pub(super) rest: String,
}

impl Function {
    pub(super) fn name(&self) -> &str {
        self.signature.split(['(', '<']).next().unwrap_or_default()
    }
}

/// Returns the last function that begins before a `file:line`.
pub(super) fn function_at(location: &str) -> Option<Function> {
    let (file, line) = location.rsplit_once(':')?;
    let source = std::fs::read_to_string(format!("{}{file}", workspace_dir())).ok()?;
    function_in(&source, line.parse().ok()?)
}

pub(super) fn function_in(source: &str, line: usize) -> Option<Function> {
    let mut code = source.lines().map(|it| it.split("//").next().unwrap_or_default().trim());
    let lines = Vec::from_iter(code.by_ref().take(line));
    let start = lines.iter().rposition(|it| it.contains("fn "))?;
    let text = lines[start..].join(" ");
    let signature = text.split_once("fn ")?.1.split('{').next()?.to_owned();
    let mut attributes =
        lines[..start].iter().rev().take_while(|it| !it.ends_with(['{', '}', ';']));
    let tracks_caller = attributes.any(|it| *it == "#[track_caller]");
    let statement = text.rsplit_terminator([';', '{', '}']).next()?.trim();
    let mut rest = text[text.rfind(statement)?..].to_owned();
    rest.extend(code.take_while(|it| !it.contains("fn ")).flat_map(|it| [" ", it]));
    Some(Function { signature, tracks_caller, rest })
}
