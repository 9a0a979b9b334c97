//! Rewrites Markdown links for a student workspace, which omits some files and moves others.

use std::collections::HashMap;
use std::path::{Component, Path, PathBuf};

/// The list of the handbook's pages.
pub const SUMMARY: &str = "book/src/SUMMARY.md";

/// Each file of the kit, with its path in the handout if it has one.
pub(crate) type PathMap = HashMap<PathBuf, Option<PathBuf>>;

/// Returns the path of `file`, which is relative to the page `from`.
pub fn resolve(from: &Path, file: &str) -> PathBuf {
    let mut path = from.parent().unwrap_or(from).to_owned();
    for component in Path::new(file).components() {
        match component {
            Component::ParentDir => {
                path.pop();
            }
            component => path.push(component),
        }
    }
    path
}

pub(crate) fn is_markdown(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "md")
}

/// Returns the text of the kit's file `source` with links that work in the handout.
pub(crate) fn rewrite(text: &str, source: &Path, path_map: &PathMap) -> String {
    if !is_markdown(source) {
        return text.to_owned();
    }
    if source != Path::new(SUMMARY) {
        return rewrite_targets(text, source, path_map);
    }
    // mdBook rejects a row without a link.
    let rows = text.split_inclusive('\n').map(|row| rewrite_targets(row, source, path_map));
    rows.filter(|row| !row.starts_with("- ") || row.contains("](")).collect()
}

/// Points each link to its target's new path. If the handout omits the target, the link becomes
/// plain text that says where to find it.
fn rewrite_targets(text: &str, source: &Path, path_map: &PathMap) -> String {
    let Some(Some(page)) = path_map.get(source) else { return text.to_owned() };
    let mut pieces = text.split("](");
    let mut adjusted = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let (file, rest) = piece.split_at(piece.find([')', '#']).unwrap_or(0));
        let target = resolve(source, file);
        match (path_map.get(&target), adjusted.rfind('['), rest.split_once(')')) {
            (Some(Some(new_path)), ..) => {
                adjusted += &format!("]({}{rest}", to_slash(&relative_path(page, new_path)));
            }
            (Some(None), Some(start), Some((_, after))) => {
                adjusted.remove(start);
                adjusted +=
                    &format!(" (`{}` in the repository of the labs){after}", to_slash(&target));
            }
            // Another site, a heading of this page, or code that only looks like a link.
            _ => adjusted += &format!("]({piece}"),
        }
    }
    adjusted
}

/// Formats a path with forward slashes on every platform.
pub(crate) fn to_slash(path: &Path) -> String {
    printing::with_slashes(&path.to_string_lossy()).into_owned()
}

/// Returns the path from the page `from` to the file `to`.
fn relative_path(from: &Path, to: &Path) -> PathBuf {
    let mut up = PathBuf::new();
    for folder in from.ancestors().skip(1) {
        if let Ok(down) = to.strip_prefix(folder) {
            return up.join(down);
        }
        up.push("..");
    }
    unreachable!("both paths begin in the top folder")
}
