//! Checks the links in the Markdown files.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, Result};
use handout::git;
use handout::links::{SUMMARY, resolve};
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};
use toolbox::files::error_context;

use super::CHAPTERS_DIR;

/// The folder with pages for a student's workspace. Their links are right only there.
const STUDENT_PAGES_DIR: &str = "course/starter/workspace";

#[derive(Debug, Default)]
pub(super) struct MarkdownFile {
    /// The targets of the links, with their lines.
    pub(super) links: Vec<(usize, String)>,
    /// The URL fragments of the headings, such as `a-plan`.
    anchors: Vec<String>,
}

impl MarkdownFile {
    pub(super) fn new(text: &str) -> Self {
        let mut page = MarkdownFile::default();
        let mut heading = None;
        for (event, range) in Parser::new_ext(text, Options::ENABLE_TABLES).into_offset_iter() {
            match event {
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    let line = text[..range.start].matches('\n').count() + 1;
                    page.links.push((line, dest_url.into_string()));
                }
                Event::Start(Tag::Heading { .. }) => heading = Some(String::new()),
                Event::End(TagEnd::Heading(_)) => {
                    page.anchors.extend(heading.take().map(|heading| anchor(&heading)));
                }
                Event::Text(text) | Event::Code(text) => {
                    heading.iter_mut().for_each(|heading| *heading += &text);
                }
                _ => {}
            }
        }
        page
    }
}

/// Returns the URL fragment of a heading.
fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|&c| c.is_alphanumeric() || " -_".contains(c));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

/// Returns a message for each link to a file or a heading that does not exist. Links to
/// other sites are not checked.
pub(crate) fn check(root: &Path) -> Result<Vec<String>> {
    let files = git::files(root).map_err(Error::msg)?;
    let mut pages = HashMap::new();
    let is_page = |path: &&PathBuf| {
        path.extension().is_some_and(|end| end == "md") && !path.starts_with(STUDENT_PAGES_DIR)
    };
    for path in files.iter().filter(is_page) {
        let text = std::fs::read_to_string(root.join(path));
        let text = text.with_context(|| error_context("read", path))?;
        pages.insert(path.clone(), MarkdownFile::new(&text));
    }
    let mut errors = Vec::new();
    for (path, page) in &pages {
        for (line, link) in &page.links {
            if let Some(error) = link_error(root, &pages, path, link) {
                errors.push(format!("{}:{line}: {error}", path.display()));
            }
        }
    }
    errors.sort();
    Ok(errors)
}

/// Returns what is wrong with a link in the page `from`.
fn link_error(
    root: &Path,
    pages: &HashMap<PathBuf, MarkdownFile>,
    from: &Path,
    link: &str,
) -> Option<String> {
    if link.contains("://") || link.starts_with("mailto:") {
        return None;
    }
    let (file, heading) = link.split_once('#').unwrap_or((link, ""));
    let to = if file.is_empty() { from.to_owned() } else { resolve(from, file) };
    if !root.join(&to).exists() {
        return Some(format!("the link to {link} leads to no file"));
    }
    if from.starts_with(CHAPTERS_DIR) && !to.starts_with(CHAPTERS_DIR) && !is_in_summary(pages, &to)
    {
        return Some(format!("the link to {link} leaves the book: add the page to {SUMMARY}"));
    }
    let has_heading = |page: &MarkdownFile| {
        heading.is_empty() || page.anchors.iter().any(|anchor| anchor == heading)
    };
    let is_missing = pages.get(&to).is_some_and(|page| !has_heading(page));
    is_missing.then(|| format!("the link to {link} leads to no heading"))
}

/// Returns whether mdBook makes a page of this file.
fn is_in_summary(pages: &HashMap<PathBuf, MarkdownFile>, file: &Path) -> bool {
    let summary = Path::new(SUMMARY);
    let mut links = pages.get(summary).into_iter().flat_map(|page| &page.links);
    links.any(|(_, link)| resolve(summary, link) == file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_repository_has_no_broken_links() {
        assert_eq!(check(&handout::kit().unwrap()).unwrap(), Vec::<String>::new());
    }

    #[test]
    fn headings_and_links_are_found() {
        let page = MarkdownFile::new(
            "# A plan, in `steps`\n\n[a](b.md#c) ![d](e.svg)\n\n    [no](link)\n",
        );
        assert_eq!(page.anchors, ["a-plan-in-steps"]);
        assert_eq!(page.links, [(3, "b.md#c".to_owned()), (3, "e.svg".to_owned())]);
    }

    #[test]
    fn a_chapter_links_only_to_pages_of_the_book() {
        let pages =
            HashMap::from([(SUMMARY.into(), MarkdownFile::new("[a](../../docs/dstest.md)"))]);
        let root = handout::kit().unwrap();
        let error = |link| link_error(&root, &pages, Path::new("book/src/labs/a.md"), link);
        assert_eq!(error("../../../docs/dstest.md"), None);
        assert!(error("../../../docs/dslogs.md").unwrap().contains("leaves the book"));
    }
}
