//! Tracks all uploads of a class. Each keeps its result; `owners` only decides which ones count.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail};
use scripts::lab::handin::{archive, submit};

use super::discovery::Entry;
use super::results::{Fault, Grade, Outcome, Results, Row, Upload};
use super::roster::Roster;
use super::{downloads, owners};

/// The results, and what one command knows about their uploads.
#[derive(Debug, Default)]
pub(super) struct Class {
    pub(super) results: Results,
    /// The file of `--roster`.
    pub(super) roster: Option<Roster>,
    /// The submissions that other shards grade. A new student moves some from shard to shard.
    pub(super) in_other_shards: BTreeSet<String>,
    /// The submissions whose latest grade has a temporary doubt, and waits for a new one.
    regrades: BTreeSet<String>,
}

impl Class {
    pub(super) fn new(results: Results, roster: Option<Roster>) -> Self {
        Class { results, roster, ..Class::default() }
    }

    /// Adopts the results of an earlier invocation.
    pub(super) fn resume(&mut self, mut saved: Results) -> Result<()> {
        let results = &mut self.results;
        if (&saved.setup, &saved.shard) != (&results.setup, &results.shard) {
            bail!(
                "the saved results are from other tests or options: repeat their options with the \
                 kit {}, or name a different file",
                saved.kit
            );
        }
        let uploads = saved.take_uploads();
        results.isolated &= saved.isolated || uploads.is_empty();
        results.same = saved.same;
        results.exports = saved.exports;
        self.store_uploads(uploads);
        Ok(())
    }

    /// Returns the latest result with a name, whether it counts or not.
    pub(super) fn latest_result(&self, name: &str) -> Option<Row<'_>> {
        if self.regrades.contains(name) {
            return Some(Err(&Fault::Pending));
        }
        if let Some(fault) = self.results.not_graded.get(name) {
            return Some(Err(fault));
        }
        let superseded = self.results.superseded.iter().rfind(|upload| upload.name == name);
        self.results.grade(name).map(Ok).or(superseded.map(|upload| upload.result.as_ref()))
    }

    /// Returns whether an upload with this name waits for the grader.
    pub(super) fn is_pending(&self, name: &str) -> bool {
        matches!(self.latest_result(name), Some(Err(Fault::Pending)))
    }

    /// Adds the submissions of a download to the uploads.
    ///
    /// Code without a grade becomes the latest upload, and waits for the grader. Code that already
    /// has a grade keeps its position. For example, grading Ann's first archive again does not make
    /// it newer than her second one. That holds even if a doubt makes the grader run it again.
    pub(super) fn add_entries(&mut self, entries: &[Entry]) {
        let names = BTreeSet::from_iter(entries.iter().map(|entry| &*entry.name));
        let mut uploads = self.results.take_uploads();
        // An upload without a grade gets another try, perhaps as `ann.zip` after `ann.rar`.
        uploads.retain(|Upload { name, result, .. }| {
            let stem = downloads::archive_stem(name).unwrap_or(name);
            let is_here = [name, stem].iter().any(|name| names.contains(name));
            result.is_ok() || !is_here && !self.in_other_shards.contains(name)
        });
        for entry in entries {
            let digest = entry.digest();
            let is_same = |upload: &Upload| upload.name == entry.name && upload.has_digest(&digest);
            let at = uploads.iter().rposition(is_same).unwrap_or(uploads.len());
            if at == uploads.len() {
                uploads.push(Upload::new(&entry.name, Err(Fault::Pending)));
            }
            let is_latest = uploads[at + 1..].iter().all(|later| later.name != entry.name);
            let mut doubts = uploads[at].result.iter().flat_map(Grade::doubts);
            if is_latest && doubts.any(|doubt| doubt.kind.is_temporary()) {
                self.regrades.insert(entry.name.clone());
            }
            if let Some(export) = self.results.last_export_with(&entry.name) {
                uploads[at]
                    .students
                    .clone_from(&self.results.exports[export].submissions[&entry.name]);
            } else if !entry.students.is_empty() {
                uploads[at].students.clone_from(&entry.students);
            }
        }
        self.store_uploads(uploads);
    }

    /// Returns the names of the entries that do not count, because the results have a later upload
    /// with the same name. For example, the instructor grades Monday's `ann.zip`, then Tuesday's,
    /// and then Monday's again: Tuesday's grade stays.
    pub(super) fn outdated_entries<'a>(&self, entries: &'a [Entry]) -> Vec<&'a str> {
        let is_outdated = |entry: &&Entry| match self.latest_result(&entry.name) {
            Some(Ok(grade)) => entry.digest().as_ref() != Some(&grade.digest),
            _ => false,
        };
        entries.iter().filter(is_outdated).map(|entry| &*entry.name).collect()
    }

    /// Implements `--overwrite`: discards the exports, and the uploads whose names are not among
    /// the entries. If a name such as `ann` has several uploads, the one with the entry's code
    /// becomes the latest.
    pub(super) fn overwrite(&mut self, entries: &[Entry]) {
        let digests = BTreeMap::from_iter(entries.iter().map(|it| (&it.name, it.digest())));
        let mut uploads = self.results.take_uploads();
        self.results.exports.clear();
        uploads.retain(|upload| digests.contains_key(&upload.name));
        uploads.sort_by_key(|upload| upload.has_digest(&digests[&upload.name]));
        self.store_uploads(uploads);
    }

    /// Sets the result of a submission that waits for the grader.
    pub(super) fn set_result(&mut self, name: &str, result: Outcome) {
        let mut uploads = self.results.take_uploads();
        if self.regrades.remove(name)
            && result.is_ok()
            && let Some(old) = uploads.iter_mut().rfind(|it| it.name == name)
        {
            old.result = result;
            return self.store_uploads(uploads);
        }
        let mut new = Upload::new(name, result);
        if let Some(at) = uploads.iter().rposition(|it| it.name == name && it.result.is_err()) {
            new.students = uploads.remove(at).students;
        }
        uploads.push(new);
        self.store_uploads(uploads);
    }

    /// Puts each upload back, among those that count or among the superseded ones.
    pub(super) fn store_uploads(&mut self, uploads: Vec<Upload>) {
        let successors = owners::superseded_by(&uploads, &self.results, self.roster.as_ref());
        let names = Vec::from_iter(uploads.iter().map(|upload| upload.name.clone()));
        for (mut upload, successors) in uploads.into_iter().zip(successors) {
            // A member of a team may have left it, or have handed in again with others.
            let mut members = Vec::from_iter(0..successors.len());
            members.retain(|&at| {
                successors[at].is_none() && !owners::has_left_team(&upload, at, &self.results)
            });
            if members.is_empty() || self.in_other_shards.contains(&upload.name) {
                upload.replaced_by =
                    successors.iter().flatten().next_back().map(|at| names[*at].clone());
                self.results.superseded.push(upload);
                continue;
            }
            let team =
                Vec::from_iter(members.iter().filter_map(|at| upload.students.get(*at).cloned()));
            if !team.is_empty() {
                self.results.students.insert(upload.name.clone(), team);
            }
            match upload.result {
                Ok(grade) => self.results.submissions.push(grade),
                Err(fault) => _ = self.results.not_graded.insert(upload.name, fault),
            }
        }
        self.results.submissions.sort_by(|one, other| one.name.cmp(&other.name));
    }

    /// Warns of uploads that may share an owner, and of superseded ones in this invocation.
    pub(super) fn warnings(
        &self,
        uploads: &[Upload],
        is_current: impl Fn(&str) -> bool,
    ) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.roster.is_none() {
            for (number, names) in owners::duplicate_ids(uploads, &self.results) {
                warnings.push(format!(
                    "{} have the number {number}, and each one counts: add --roster FILE to say \
                     whose they are, or --same EARLIER LATER",
                    names.join(" and ")
                ));
            }
        }
        let successors = owners::superseded_by(uploads, &self.results, self.roster.as_ref());
        for (upload, successors) in uploads.iter().zip(successors) {
            for (member, successor) in successors.into_iter().enumerate() {
                if successor.is_none() && owners::has_left_team(upload, member, &self.results) {
                    warnings.push(format!(
                        "{} does not count for {}, whom the newest export lacks",
                        upload.label(),
                        upload.students[member].label()
                    ));
                }
                let Some(later) = successor.map(|at| &uploads[at]) else { continue };
                if later.name != upload.name
                    && (is_current(&upload.name) || is_current(&later.name))
                {
                    let who = upload.member_name(member).unwrap_or("its student");
                    let reason = match self.results.last_export_with(&later.name) {
                        Some(_) => format!("in a newer export, {who} has {}", later.label()),
                        None => format!("{} is a later upload of {who}", later.name),
                    };
                    warnings.push(format!("{} does not count: {reason}", upload.label()));
                }
            }
        }
        warnings
    }

    /// Returns an error if `--same` names a team, whose other members would lose their grade.
    pub(super) fn reject_paired_teams(&self) -> Result<()> {
        let superseded =
            self.results.superseded.iter().map(|upload| (&upload.name, &upload.students));
        for (name, team) in superseded.chain(&self.results.students) {
            if team.len() > 1 && self.results.same.as_flattened().contains(name) {
                bail!("--same names {name}, which belongs to a team and not to one student");
            }
        }
        Ok(())
    }

    /// Returns an error if an archive with the default name of `lab submit` would replace the grade
    /// of different code. Ann's and Bob's archives can both have that name, and Bob's must not
    /// replace Ann's grade.
    pub(super) fn reject_unnamed_overwrite(&self, entries: &[Entry]) -> Result<()> {
        for entry in entries.iter().filter(|entry| submit::is_default_archive_name(&entry.name)) {
            if let Some(grade) = self.results.grade(&entry.name)
                && entry.digest().as_ref() != Some(&grade.digest)
            {
                bail!(
                    "{} names no student, and other code with this name has {} points: give the \
                     archive the student's name, such as ann.zip",
                    entry.name,
                    grade.points
                );
            }
        }
        Ok(())
    }
}

/// Returns the pairs of `--same`, whose names may include an archive's extension.
pub(super) fn manual_pairs(words: &[String], known: &BTreeSet<&str>) -> Result<Vec<[String; 2]>> {
    let mut names = Vec::new();
    for word in words {
        let forms = [word, archive::stem(word).unwrap_or(word)];
        match forms.into_iter().find(|name| known.contains(name)) {
            Some(name) => names.push(name.to_owned()),
            None => bail!("--same names {word}, but no submission has this name"),
        }
    }
    Ok(names.as_chunks().0.to_vec())
}

#[cfg(test)]
pub(super) mod tests;
