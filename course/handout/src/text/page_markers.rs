//! Evaluates the markers that adapt Markdown pages to a workspace's year and labs.
//!
//! Markers are HTML comments, so rendered pages hide them. The crate documentation lists them.

use catalog::course::{COURSE, Lab, includes_year, split};

use crate::lab_selection::Handout;
use crate::text::year_names::{ModuleMap, Translator};

/// Crate documentation may contain markers too.
const DOC_PREFIX: &str = "//!";

/// How to treat the text between a marker and its `end`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum MarkerScope {
    Kept,
    Dropped,
    Verbatim,
}

/// The state of one page's translation.
struct PageRewriter<'a> {
    handout: &'a Handout,
    modules: &'a ModuleMap,
    /// The labs whose names are translated.
    labs: Vec<&'static Lab>,
    scopes: Vec<MarkerScope>,
    output: String,
}

/// Adapts a page to a workspace. An error starts with its line number.
pub(crate) fn adapt(text: &str, handout: &Handout, modules: &ModuleMap) -> Result<String, String> {
    let mut page =
        PageRewriter { handout, modules, labs: vec![], scopes: vec![], output: String::new() };
    let mut follows_marker = false;
    for (line, number) in text.split_inclusive('\n').zip(1..) {
        // Do not leave two empty lines where a block was.
        let follows_blank = page.output.is_empty() || page.output.ends_with("\n\n");
        if follows_marker && follows_blank && line == "\n" {
            continue;
        }
        let length = page.output.len();
        page.add_line(line).map_err(|error| format!("{number}: {error}"))?;
        let is_empty = |text: &str| text.trim_start_matches(DOC_PREFIX).trim().is_empty();
        follows_marker = !is_empty(line) && is_empty(&page.output[length..]);
        if follows_marker {
            page.output.truncate(length);
        }
    }
    // A condition in the first line may cover the whole page.
    if page.scopes.len() > usize::from(text.starts_with("<!-- only ")) {
        return Err(format!("{}: a marker lacks its <!-- end -->", text.lines().count()));
    }
    Ok(page.output)
}

impl PageRewriter<'_> {
    fn add_line(&mut self, line: &str) -> Result<(), String> {
        let (depth, start) = (self.scopes.len(), self.output.len());
        let is_row = line.trim_start_matches(DOC_PREFIX).trim_start().starts_with('|')
            && !line.contains("<!-- end -->");
        // The markers in a row of a table cover the whole row.
        let mut row = String::new();
        let mut rest = line;
        while let Some((before, after)) = rest.split_once("<!-- ")
            && let Some((marker, after)) = after.split_once(" -->")
        {
            if is_row {
                row += before.trim_end();
            } else {
                self.add_text(before);
            }
            self.apply_marker(marker)?;
            rest = after;
        }
        self.add_text(&(row + rest));
        if is_row {
            self.scopes.truncate(depth);
        } else if self.output.len() > start && !self.output.ends_with('\n') && line.ends_with('\n')
        {
            // The rest of the paragraph is dropped, up to a marker in a later line.
            self.output.truncate(self.output.trim_end().len().max(start));
            self.output.push('\n');
        }
        Ok(())
    }

    fn apply_marker(&mut self, marker: &str) -> Result<(), String> {
        if let Some(labs) = marker.strip_prefix("names of ") {
            self.labs = labs.split_whitespace().map(find_lab).collect::<Result<_, _>>()?;
        } else if let Some(conditions) = marker.strip_prefix("only ") {
            let mut conditions = conditions.split_whitespace();
            let holds = conditions
                .try_fold(true, |all, one| self.condition_holds(one).map(|it| all && it))?;
            self.scopes.push(if holds { MarkerScope::Kept } else { MarkerScope::Dropped });
        } else if marker == "as written" {
            self.scopes.push(MarkerScope::Verbatim);
        } else if marker == "end" {
            self.scopes.pop().ok_or("this <!-- end --> ends no marker")?;
        } else {
            return Err(format!("unknown marker `{marker}`"));
        }
        Ok(())
    }

    fn condition_holds(&self, condition: &str) -> Result<bool, String> {
        let edition = self.handout.edition;
        if condition == "repository" {
            return Ok(false);
        } else if let Some(holds) = includes_year(condition, edition.year) {
            return Ok(holds);
        }
        let Some((package, name)) = condition.split_once(':') else {
            return Ok(self.handout.has_lab(find_lab(condition)?.package));
        };
        let lab = find_lab(package)?;
        let is_test = lab.tests().any(|test| test.is(name));
        if !is_test && lab.part_words().all(|word| word != name) {
            return Err(format!("{package} has no test or part `{name}`"));
        }
        let (first, last) = split(name);
        let mut parts = edition.parts_of(lab).filter(|_| self.handout.has_lab(package));
        // A variant of the test counts too.
        Ok(parts.any(|part| {
            let is_variant = |test: &str| part.word == last && split(test).0 == first;
            part.word == name
                || part.tests.iter().any(|test| test.is(name) || is_variant(test.name))
        }))
    }

    fn add_text(&mut self, text: &str) {
        if self.scopes.contains(&MarkerScope::Dropped) {
            return;
        }
        if self.scopes.contains(&MarkerScope::Verbatim) || self.labs.is_empty() {
            return self.output.push_str(text);
        }
        let edition = self.handout.edition;
        let mut text = Translator { edition, labs: &self.labs }.translate(self.modules, text);
        if let Some(handouts) = edition.handouts {
            for other in COURSE.editions.iter().filter_map(|edition| edition.handouts) {
                text = text.replace(other, handouts);
            }
        }
        self.output += &text;
    }
}

fn find_lab(package: &str) -> Result<&'static Lab, String> {
    Lab::of(package).ok_or_else(|| format!("there is no lab `{package}`"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use catalog::edition::Edition;

    fn adapt_to_year(year: u16, text: &str) -> Result<String, String> {
        let edition = Edition::of(year).unwrap();
        let handout = Handout { edition, labs: edition.labs().collect(), solved: Vec::new() };
        adapt(text, &handout, &ModuleMap::new())
    }

    #[test]
    fn markers_select_text_by_year() {
        let page = "\
<!-- names of raft -->

Part 2A<!-- as written --> (2A until 2023)<!-- end -->.

<!-- only 2025- rsm -->
Read http://nil.csail.mit.edu/6.5840/2023/labs/x.
<!-- only repository -->
Plant a bug.
<!-- end -->
<!-- end -->

| 2B | a <!-- only raft:many_elections_2A --> |
| 2C | b <!-- as written --> |
";
        let new =
            "Part 3A (2A until 2023).\n\nRead http://nil.csail.mit.edu/6.5840/2026/labs/x.\n\n";
        assert_eq!(adapt_to_year(2026, page).unwrap(), format!("{new}| 3B | a |\n| 2C | b |\n"));
        assert_eq!(adapt_to_year(2020, page).unwrap(), "Part 2A (2A until 2023).\n\n| 2C | b |\n");
        assert_eq!(adapt_to_year(2026, "Part 2A\n").unwrap(), "Part 2A\n");
        assert_eq!(adapt_to_year(2026, "<!-- only repository -->\n\n# A\n").unwrap(), "");
    }

    #[test]
    fn invalid_marker_is_reported() {
        for (page, error) in [
            ("a\n<!-- only rafft -->\n", "2: there is no lab `rafft`"),
            ("<!-- only raft:2E -->\n", "1: raft has no test or part `2E`"),
            ("<!-- name of raft -->\n", "1: unknown marker `name of raft`"),
            ("<!-- end -->\n", "1: this <!-- end --> ends no marker"),
            ("a\n<!-- only 2024 -->\nb\n", "3: a marker lacks its <!-- end -->"),
        ] {
            assert_eq!(adapt_to_year(2026, page).unwrap_err(), error);
        }
    }
}
