//! Implements `lab merge`, which joins stored results and writes them in other formats.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use scripts::lab::Exit;
use toolbox::shared_options::parse_shard;
use toolbox::stdout;

use super::data_loss::{self, Scope};
use super::gradebook::Gradebook;
use super::options::Outputs;
use super::results::Results;
use super::roster::Roster;
use super::uploads::{self, Class};
use super::{outputs, owners, report};

/// Runs `lab merge`.
pub(super) fn run(paths: &[PathBuf], files: &Outputs) -> Result<Exit> {
    let mut parts = Vec::new();
    for path in paths {
        let empty =
            || format!("{} is empty: its grader has stopped early", printing::escaped_name(path));
        parts.push((path, Results::load(path)?.with_context(empty)?));
    }
    let gradebook = Gradebook::open(files)?;
    let mut class = join(parts, &files.same, gradebook.as_ref().map(|it| it.roster.clone()))?;
    data_loss::check_overwrite(files, &class.results.upload_names(), Scope::Class)?;
    let mut writer = outputs::writer(files);
    outputs::finish(&mut writer, files, &class.results)?;
    let inventory = class.results.exports.last().map_or_default(|it| it.submissions.clone());
    let is_reconciled =
        outputs::reconcile(&mut writer, &mut class, gradebook.as_ref(), &inventory, true, |_| {
            true
        })?;
    let rows = class.results.rows().into_iter();
    stdout::print(String::from_iter(rows.map(|(name, row)| report::to_text(name, row, true))))?;
    Ok(outputs::exit_status(&class.results, is_reconciled))
}

/// Joins the results of all shards of a class.
fn join(files: Vec<(&PathBuf, Results)>, same: &[String], roster: Option<Roster>) -> Result<Class> {
    let shards = files.iter().filter_map(|(_, part)| parse_shard(part.shard.as_ref()?).ok());
    let shards: BTreeSet<_> = shards.map(|shard| (shard.index, shard.count)).collect();
    let mut expected = shards.iter().flat_map(|&(_, of)| (1..=of).map(move |index| (index, of)));
    if let Some((index, of)) = expected.find(|shard| !shards.contains(shard)) {
        bail!("the results of --shard {index}/{of} are missing");
    }
    let exports = owners::join_exports(files.iter().map(|(_, it)| &*it.exports).collect())?;
    let mut files = files.into_iter();
    let (first, mut all) = files.next().expect("the command line has a file");
    let mut known = BTreeSet::from_iter(all.rows().into_keys().map(str::to_owned));
    let mut uploads = std::mem::take(&mut all.superseded);
    let mut counting = all.take_uploads();
    for (path, mut part) in files {
        let [first, path] = [first, path].map(printing::escaped_name);
        if (&part.setup, part.year, part.seeds, part.real)
            != (&all.setup, all.year, all.seeds, all.real)
        {
            bail!("{first} and {path} are from different tests or options");
        }
        for name in part.rows().into_keys() {
            if !known.insert(name.to_owned()) {
                bail!("{name} is in {path} and in an earlier file");
            }
        }
        all.isolated &= part.isolated;
        uploads.append(&mut part.superseded);
        counting.extend(part.take_uploads());
        all.add_manual_pairs(part.same);
    }
    all.exports = exports;
    // An upload without a grade may be the latest one, so it keeps its row.
    counting.sort_by_key(|upload| upload.result.is_err());
    let superseded = uploads.len();
    uploads.append(&mut counting);
    all.add_manual_pairs(uploads::manual_pairs(
        same,
        &uploads.iter().map(|upload| &*upload.name).collect(),
    )?);
    if let Some([one, other]) =
        owners::find_unordered_uploads(&uploads, superseded, &all, roster.as_ref())
    {
        bail!(
            "{one} and {other} belong to one student, and nothing says which is later: add \
                 --same EARLIER LATER"
        );
    }
    let mut class = Class::new(Results { shard: None, ..all }, roster);
    class.store_uploads(uploads);
    class.reject_paired_teams()?;
    Ok(class)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grader::downloads::Student;
    use crate::grader::results::{Fault, Grade};

    fn shard_results(shard: &str, names: &[&str]) -> Results {
        let grade = |name: &&str| Grade {
            name: (*name).to_owned(),
            digest: "1".into(),
            ..Grade::default()
        };
        Results {
            shard: Some(shard.into()),
            submissions: names.iter().map(grade).collect(),
            ..Results::default()
        }
    }

    #[test]
    fn a_merge_needs_each_shard_once_with_the_same_options() {
        let path = PathBuf::from("a.json");
        let merge_shards = |parts: Vec<Results>| {
            let parts = parts.into_iter().map(|part| (&path, part)).collect();
            join(parts, &[], None).map(|class| class.results)
        };
        let first = || shard_results("1/2", &["a", "c"]);
        let all = merge_shards(vec![shard_results("2/2", &["b"]), first()]).unwrap();
        assert_eq!(
            Vec::from_iter(all.submissions.iter().map(|grade| &grade.name)),
            ["a", "b", "c"]
        );
        for (second, error) in [
            (first(), "the results of --shard 2/2 are missing"),
            (shard_results("2/2", &["c"]), "c is in a.json and in an earlier file"),
            (
                Results { setup: "other".into(), ..shard_results("2/2", &[]) },
                "different tests or options",
            ),
        ] {
            assert!(
                merge_shards(vec![first(), second]).unwrap_err().to_string().contains(error),
                "{error}"
            );
        }
    }

    #[test]
    fn a_student_who_has_moved_to_another_shard_has_one_row_and_both_grades() {
        let mut first = Class::new(shard_results("1/2", &[]), None);
        first.in_other_shards.insert("moved".into());
        first.resume(shard_results("1/2", &["a", "moved"])).unwrap();
        let mut second = shard_results("2/2", &["moved"]);
        second.submissions[0].points = 5.0;
        let all = merge_files([second, first.results], &[]).unwrap();
        assert_eq!((all.grade("moved").unwrap().points, all.superseded.len()), (5.0, 1));
    }

    fn merge_files(files: [Results; 2], same: &[&str]) -> Result<Results> {
        let path = PathBuf::from("a.json");
        let same = Vec::from_iter(same.iter().map(|name| (*name).to_owned()));
        Ok(join(files.map(|part| (&path, part)).into(), &same, None)?.results)
    }

    #[test]
    fn merging_ignores_file_order() {
        let [a, b] = ["Doe_7_assignsubmission_file_a", "Doe_7_assignsubmission_file_b"];
        for names in [[a, b], [b, a]] {
            let files = || names.map(|name| shard_results("1/1", &[name]));
            let error = merge_files(files(), &[]).unwrap_err().to_string();
            assert!(error.contains(a) && error.contains(b) && error.contains("--same"), "{error}");
            let all = merge_files(files(), &[b, a]).unwrap();
            assert_eq!(Vec::from_iter(all.rows().into_keys()), [a]);

            let mut files = files();
            let damaged = files.iter_mut().find(|part| part.grade(b).is_some()).unwrap();
            damaged.submissions.clear();
            damaged.not_graded.insert(b.into(), Fault::Packing("it is damaged".into()));
            assert_eq!(Vec::from_iter(merge_files(files, &[]).unwrap().rows().into_keys()), [a, b]);
        }
    }

    #[test]
    fn the_same_flag_rejects_team_uploads() {
        let [team, mail] = ["A, B (submission_9)", "b-by-mail"];
        for same in [[team, mail], [mail, team]] {
            let mut files = [team, mail].map(|name| shard_results("1/1", &[name]));
            let student = |name: &str| Student { name: Some(name.into()), ..Student::default() };
            files[0].students.insert(team.into(), vec![student("A"), student("B")]);
            let error = merge_files(files, &same).unwrap_err().to_string();
            assert!(error.starts_with(&format!("--same names {team}, which")), "{error}");
        }
    }

    #[test]
    fn results_of_other_tests_are_not_resumed() {
        let other = Results { setup: "other".into(), ..shard_results("1/1", &[]) };
        assert!(Class::new(shard_results("1/1", &[]), None).resume(other).is_err());
    }
}
