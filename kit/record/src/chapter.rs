//! Parses the numbered rules in a handbook chapter.

/// The folder of the chapters, below the root of a workspace.
pub const FOLDER: &str = "book/src/labs";

/// Returns the number of each rule, and its Markdown as one line.
pub fn rules(chapter: &str) -> Vec<(u32, String)> {
    let section = chapter.lines().skip_while(|line| *line != "## The rules").skip(1);
    let mut lines = section.take_while(|line| !line.starts_with("## ")).peekable();
    let mut rules = Vec::new();
    while let Some(line) = lines.next() {
        if let Some((number, first)) = line.split_once(". ")
            && let Ok(number) = number.parse()
        {
            let mut text = first.to_owned();
            while let Some(more) = lines.next_if(|line| line.starts_with(' ')) {
                text = text + " " + more.trim();
            }
            rules.push((number, text));
        }
    }
    rules
}
