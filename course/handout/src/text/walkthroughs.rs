//! `--no-walkthroughs`: removes the folded walkthroughs and answers from the handbook.

use crate::files::item::Item;
use crate::files::links;

/// The summaries of the blocks begin with these words, in any case.
const SUMMARIES: [&str; 2] = ["<summary>walkthrough", "<summary>answer"];

pub(crate) fn remove(items: &mut [Item]) -> Result<(), String> {
    for item in items.iter_mut().filter(|item| links::is_markdown(&item.path)) {
        let page = without_blocks(&String::from_utf8_lossy(&item.contents));
        let name = links::to_slash(&item.path);
        item.contents = page.map_err(|error| format!("{name}: {error}"))?.into();
    }
    Ok(())
}

/// Returns a page without these blocks. An instructor may have added one whose lines are split
/// differently. That is an error, because the block would otherwise reach the students.
fn without_blocks(page: &str) -> Result<String, String> {
    let mut kept = String::new();
    let mut depth = 0;
    for line in page.split_inclusive('\n') {
        if depth > 0 {
            depth += line.matches("<details").count();
            depth = depth.saturating_sub(line.matches("</details>").count());
        } else if SUMMARIES.iter().any(|summary| line.to_ascii_lowercase().contains(summary)) {
            let line = line.trim();
            if !line.starts_with("<details") || !line.ends_with("</summary>") {
                return Err(format!("<details> and its summary need a line of their own: {line}"));
            }
            depth = 1;
            // An empty line follows the block too.
            if kept.ends_with("\n\n") {
                kept.pop();
            }
        } else {
            kept += line;
        }
    }
    if depth > 0 {
        return Err("a walkthrough or an answer lacks its </details>".to_owned());
    }
    Ok(kept)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_walkthroughs_and_answers_are_removed() {
        let other = "<details><summary>Hint</summary>\nb\n</details>\n";
        let start = "a\n\n  <details open><summary>Answer 2</summary>\n\n";
        let page = format!("{start}{other}secret\n\n  </details>\n\n{other}");
        assert_eq!(without_blocks(&page), Ok(format!("a\n\n{other}")));
        assert!(without_blocks(start).unwrap_err().contains("lacks its </details>"));
        let split = "<details>\n<summary>Walkthrough</summary>\nsecret\n</details>\n";
        assert!(without_blocks(split).unwrap_err().contains("a line of their own"));
    }
}
