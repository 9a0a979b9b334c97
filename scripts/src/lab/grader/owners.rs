//! Says who a submission belongs to: in one folder, for `--resume` and for `lab merge`.
//!
//! Its owners are the students that the platform names. Without such names, the name of its file
//! is the owner. The name that `lab submit` gives to every archive names no owner.

use anyhow::{Result, bail};

use super::class::Entry;
use super::downloads::{self, Student};
use super::results::Results;
use crate::lab::handin::{archive, submit};

/// Returns whether two are the same person. A name can change, and two people can have the same
/// one, so it counts only if there is nothing else to compare.
pub(super) fn is_same(one: &Student, other: &Student) -> bool {
    let mut is_comparable = false;
    for pair in
        [(&one.id, &other.id), (&one.email, &other.email), (&one.participant, &other.participant)]
    {
        if let (Some(one), Some(other)) = pair
            && !one.is_empty()
            && !other.is_empty()
        {
            if one.eq_ignore_ascii_case(other) {
                return true;
            }
            is_comparable = true;
        }
    }
    !is_comparable && one.name.is_some() && one.name == other.name
}

/// Returns the students of a submission. Where they come from its name, it is read again: earlier
/// releases have not stored them, and `all` names may show that it has Canvas's form by chance.
fn students(name: &str, stored: Option<&Vec<Student>>, all: &[String]) -> Vec<Student> {
    if downloads::owner(name, &[]).is_none() {
        return stored.cloned().unwrap_or_default();
    }
    Vec::from_iter(downloads::owner(name, all).map(|(student, _)| student))
}

fn names(results: &Results) -> Vec<String> {
    results.rows().into_keys().map(str::to_owned).collect()
}

/// Takes out the results of the students who have none of these entries. The entries replace the
/// results that remain.
pub(super) fn take_absent(saved: &mut Results, entries: &[Entry]) -> Results {
    let mut all = names(saved);
    all.extend(entries.iter().map(|entry| entry.name.clone()));
    all.sort();
    all.dedup();
    let mut present = Vec::new();
    for entry in entries.iter().filter(|entry| !entry.students.is_empty()) {
        present.extend(students(&entry.name, Some(&entry.students), &all));
    }
    let mut absent = Results { isolated: true, ..Results::default() };
    for name in names(saved) {
        // `ann.rar` has no grade, and comes again in a form that the grader can read.
        let unread = name.rsplit_once('.').filter(|_| saved.not_graded.contains_key(&name));
        let stem = archive::stem(&name).or(unread.map(|(stem, _)| stem));
        if entries.iter().any(|entry| entry.name == name || Some(&*entry.name) == stem) {
            continue;
        }
        let (gone, team): (Vec<_>, Vec<_>) = students(&name, saved.students.get(&name), &all)
            .into_iter()
            .partition(|student| present.iter().any(|other| is_same(student, other)));
        if team.is_empty() && !gone.is_empty() {
            continue;
        }
        if let Some(stored) = saved.students.remove(&name) {
            absent.students.insert(name.clone(), if gone.is_empty() { stored } else { team });
        }
        absent.isolated = saved.isolated;
        absent.not_graded.extend(saved.not_graded.remove_entry(&name));
        absent.submissions.extend(saved.submissions.extract_if(.., |grade| grade.name == name));
    }
    absent
}

/// Returns an error if other code would replace a grade whose name does not say whose it is.
pub(super) fn refuse_nameless(saved: &Results, entries: &[Entry]) -> Result<()> {
    for entry in entries.iter().filter(|entry| submit::is_usual_name(&entry.name)) {
        if let Some(grade) = saved.grade(&entry.name)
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

/// Returns the pairs of submissions that belong to the same student.
pub(super) fn doubles(results: &Results) -> Vec<[String; 2]> {
    let all = names(results);
    let mut earlier: Vec<(&String, Student)> = Vec::new();
    let mut pairs = Vec::new();
    for name in &all {
        for student in students(name, results.students.get(name), &all) {
            for (other, _) in earlier.iter().filter(|it| it.0 != name && is_same(&it.1, &student)) {
                pairs.push([(*other).clone(), name.clone()]);
            }
            earlier.push((name, student));
        }
    }
    pairs.sort();
    pairs.dedup();
    pairs
}

#[cfg(test)]
mod tests {
    use anyhow::Error;

    use super::*;
    use crate::lab::grader::results::{Fault, Grade};
    use crate::lab::handin::submission::Submission;

    fn graded(names: &[&str]) -> Results {
        let grade = |name: &&str| Grade { name: (*name).to_owned(), ..Grade::default() };
        Results { submissions: names.iter().map(grade).collect(), ..Results::default() }
    }

    /// Returns a submission that comes alone.
    fn alone(name: &str) -> Entry {
        let students = Vec::from_iter(downloads::owner(name, &[]).map(|(student, _)| student));
        Entry { name: name.into(), students, code: Ok(Submission::default()) }
    }

    #[test]
    fn an_upload_replaces_only_that_of_the_same_student() {
        for (earlier, later, is_replaced) in [
            ("doejane_55012_880341_lab2", "roejane_LATE_55012_880999_lab2-1", true),
            ("doejane_55012_880341_lab2", "roejane_55012_880341_lab2", true),
            ("doejane_LATE_55012_880341_lab2", "doejane_55012_880341_lab2", true),
            ("doejane_55012_880341_lab2", "doejane_55013_880999_lab2", false),
            ("Jo Doe_7_assignsubmission_file", "Jo Roe_7_assignsubmission_file", true),
            ("Jo Doe_7_assignsubmission_file", "Jo Doe_8_assignsubmission_file", false),
            ("L_jo_attempt_2026-03-01-23-00-00_a", "L_jo_attempt_2026-03-02-10-00-00_b", true),
            ("L_a_1_attempt_2026-03-01-23-00-00", "L_b_1_attempt_2026-03-01-23-00-00", false),
            ("cs_6824_2026_ann", "cs_6824_2026_bob", false),
            ("cs_6824_20261031_ann", "cs_6824_20261031_bob", false),
            ("ann_6824_2026_lab2", "bob_6824_2026_lab2", false),
            ("bob.zip", "bob", true),
            ("bob.smith", "bob", false),
        ] {
            let absent = take_absent(&mut graded(&[earlier]), &[alone(later)]);
            assert_eq!(absent.submissions.is_empty(), is_replaced, "{earlier}, {later}");
        }
    }

    #[test]
    fn a_name_counts_only_without_an_id_or_an_address() {
        let student = |text: &str| {
            let mut fields = text.split(',').map(|field| Some(field.to_owned()));
            let [name, id, email] = [(); 3].map(|()| fields.next().flatten());
            Student { name, id, email, participant: None }
        };
        for (one, other, expected) in [
            ("Doe,1,doe@x", "Roe,1,roe@x", true),
            ("Doe,,doe@x", "Roe,1,Doe@x", true),
            ("Doe,1,a@x", "Doe,2,b@x", false),
            ("Doe,,a@x", "Doe,,b@x", false),
            ("Doe", "Doe", true),
        ] {
            assert_eq!(is_same(&student(one), &student(other)), expected, "{one} and {other}");
        }
    }

    #[test]
    fn the_usual_name_of_an_archive_takes_no_grade_from_other_code() {
        for name in ["lab2-handin", "lab3a-handin (1)", "labmr-handin", "raft-handin-2"] {
            let mut saved = graded(&[name]);
            let error = refuse_nameless(&saved, &[alone(name)]).unwrap_err().to_string();
            assert!(error.starts_with(&format!("{name} names no student")), "{error}");
            saved.submissions[0].digest = alone(name).digest().unwrap();
            refuse_nameless(&saved, &[alone(name)]).unwrap();
        }
        for name in ["ann-handin", "lab2-handin-ann", "lab2-handin-55012", "ann_12_34_lab2-handin"]
        {
            refuse_nameless(&graded(&[name]), &[alone(name)]).unwrap();
        }
    }

    #[test]
    fn a_result_stays_until_its_students_hand_in_again() {
        fn team(ids: &str) -> Vec<Student> {
            ids.chars().map(|id| Student { id: Some(id.into()), ..Student::default() }).collect()
        }
        let mut saved = graded(&["ann", "bob", "first upload", "team"]);
        saved.students = [("first upload".into(), team("1")), ("team".into(), team("23"))].into();
        saved.set("cy.rar", Err(Fault::Pending));
        saved.set("dan.rar", Err(Fault::Pending));
        let late = [("bob", ""), ("dan", ""), ("second upload", "12")].map(|(name, ids)| Entry {
            name: name.into(),
            students: team(ids),
            code: Err(Error::msg("unread")),
        });
        let absent = take_absent(&mut saved, &late);
        assert_eq!(Vec::from_iter(absent.rows().into_keys()), ["ann", "cy.rar", "team"]);
        assert_eq!(absent.students, [("team".into(), team("3"))].into());
    }
}
