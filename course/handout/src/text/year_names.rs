//! Translates test names, part tags and lab terminology in a text to those of one course year.
//!
//! Only names listed in `course.toml` change, and only for the labs that the caller selects.

use std::collections::HashMap;

use catalog::course::{Lab, leaf, split};
use catalog::edition::Edition;

/// The module of each test, by its lab and its name in this repository.
pub(crate) type ModuleMap = HashMap<(&'static str, String), String>;

/// Translates the names of the given labs for one year.
#[derive(Clone, Copy)]
pub(crate) struct Translator<'a> {
    pub(crate) edition: &'a Edition,
    pub(crate) labs: &'a [&'static Lab],
}

impl Translator<'_> {
    /// Translates the file that defines the tests of a module.
    pub(crate) fn translate_tests(self, module: &str, text: &str) -> String {
        self.replace_names(text, |lab, name, _| {
            self.edition.test_name(lab, &format!("{module}::{name}"))
        })
    }

    /// Translates a text that mentions tests, so that it names this year's variant of each.
    pub(crate) fn translate(self, modules: &ModuleMap, text: &str) -> String {
        self.replace_names(text, |lab, name, before| {
            let (first, last) = split(name);
            let parts = self.edition.parts_and_helpers(lab).filter(|part| part.word == last);
            let variant =
                parts.flat_map(|part| &part.tests).find(|test| split(test.name).0 == first);
            let variant = variant.map_or(name, |test| leaf(test.name));
            let module = |name: &str| modules.get(&(lab.package, name.to_owned()));
            if let Some((old, new)) = module(name).zip(module(variant))
                && let Some(start) = before.strip_suffix(&format!("{old}::"))
            {
                *before = format!("{start}{new}::");
            }
            self.edition.test_name(lab, variant)
        })
    }

    /// Replaces the names in one pass, so that none is replaced twice. `test` translates a
    /// test, and may change the text before it.
    fn replace_names(self, text: &str, test: impl Fn(&Lab, &str, &mut String) -> String) -> String {
        let with_words = |text: String, lab: &&Lab| self.edition.with_words(lab, &text);
        let text = self.labs.iter().fold(text.to_owned(), with_words);
        let mut replaced = String::with_capacity(text.len());
        let is_separator = |c: char| !c.is_ascii_alphanumeric() && c != '_';
        for piece in text.split_inclusive(is_separator) {
            let name = piece.trim_end_matches(is_separator);
            let last = name.rsplit('_').next().unwrap_or(name);
            let is_tag = last.starts_with(|c: char| c.is_ascii_digit() || c.is_ascii_uppercase());
            let mut labs = self.labs.iter().filter(|_| is_tag);
            let new = labs.find_map(|lab| {
                let mut parts = self.edition.parts_and_helpers(lab).peekable();
                parts.peek()?;
                if last != name && lab.tests().any(|test| leaf(test.name) == name) {
                    return Some(test(lab, name, &mut replaced));
                }
                // If a year splits a part, the last piece has the most tests.
                let part = parts.rfind(|part| part.word == last)?;
                Some(format!("{}{}", &name[..name.len() - last.len()], part.filter()))
            });
            replaced += new.as_deref().or_else(|| self.package_of_year(name)).unwrap_or(name);
            replaced += &piece[name.len()..];
        }
        replaced
    }

    /// If `name` is one of the labs, returns the lab that this year has under that name. For
    /// example, `kvraft` is `kvraft1` in 2026.
    fn package_of_year(self, name: &str) -> Option<&'static str> {
        let lab = self.labs.iter().find(|lab| lab.package == name)?;
        Some(self.edition.lab(lab.package).ok()?.package)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn for_year(year: u16, labs: &str, text: &str) -> String {
        let labs: Vec<_> = labs.split(' ').filter_map(Lab::of).collect();
        let modules = [("figure_8_2C", "persistence"), ("figure_8_2025", "variants")];
        let modules = modules.map(|(test, module)| (("raft", test.into()), module.into())).into();
        Translator { edition: Edition::of(year).unwrap(), labs: &labs }.translate(&modules, text)
    }

    #[test]
    fn only_the_names_of_these_labs_change() {
        assert_eq!(for_year(2024, "raft", "(2A), called 3A to 3D"), "(3A), called 3A to 3D");
        assert_eq!(for_year(2024, "raft kvraft", "2A 3A election_2A"), "3A 4A election_3A");
        assert_eq!(for_year(2024, "", "2A"), "2A");
        let others = "lab 2: 0x2A 12A 2AB Test82A";
        assert_eq!(for_year(2024, "raft", others), others);
        assert_eq!(for_year(2024, "shardkv", "static_shards_4B, 4B"), "static_shards_5A, 5B");
        let text = "ShardCtrlerClient, mrcoordinator";
        assert_eq!(for_year(2020, "mapreduce", text), "ShardCtrlerClient, mrmaster");
        assert_eq!(for_year(2020, "shardctrler", text), "ShardMasterClient, mrcoordinator");
    }

    #[test]
    fn prose_names_the_test_variant_of_its_year() {
        let text = "persistence::figure_8_2C, many_elections_2A";
        assert_eq!(for_year(2026, "raft", text), "variants::figure_8_3C, many_elections_3A");
        assert_eq!(for_year(2020, "raft", text), "persistence::figure_8_2C, many_elections_OTHER");
    }
}
