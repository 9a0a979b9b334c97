//! Finds the function around a source line, without parsing the file.

use super::workspace_dir;

/// The head of a function.
pub(super) struct Function {
    /// The text between `fn` and the body.
    pub(super) signature: String,
    pub(super) tracks_caller: bool,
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
    let lines = Vec::from_iter(source.lines().take(line.parse().ok()?).map(str::trim));
    let start = lines.iter().rposition(|line| line.contains("fn ") && !line.starts_with("//"))?;
    let text = lines[start..].join(" ");
    let signature = text.split_once("fn ")?.1.split('{').next()?.to_owned();
    let mut attributes = lines[..start].iter().rev().take_while(|it| it.starts_with(['#', '/']));
    Some(Function { signature, tracks_caller: attributes.any(|it| *it == "#[track_caller]") })
}
