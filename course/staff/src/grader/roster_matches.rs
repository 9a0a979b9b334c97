//! Selects the upload whose grade each row of a roster gets.

use std::collections::{BTreeMap, BTreeSet};

use super::csv_table::composed;
use super::owners;
use super::results::{Grade, Results, Upload};
use super::roster::{Owner, Roster};
use super::team_names;

/// How the instructor chooses one of a team's uploads.
const TEAM_REMEDY: &str = "add --same EARLIER LATER for each upload that must not count";

/// The outcome for one row.
pub(super) enum Match<'a> {
    NoUpload,
    Own(&'a Grade),
    /// The grade comes from the student's `Team`, which has this name.
    Shared(&'a Grade, &'a str),
    /// The instructor must decide, for this reason.
    Unclear(String),
}

/// The indexes of the uploads that may count for a row.
#[derive(Clone, Default)]
struct Candidates {
    own: BTreeSet<usize>,
    /// The uploads that are named after the student's `Team`.
    team: BTreeSet<usize>,
    /// The uploads that may belong to someone else.
    uncertain: BTreeSet<usize>,
    /// The superseded uploads of the student or the `Team`, each with the one that counts instead.
    earlier: BTreeMap<usize, usize>,
    /// The upload of a Gradescope team that no longer includes the student.
    removed_from: Option<usize>,
}

pub(super) struct Matches<'a> {
    roster: &'a Roster,
    uploads: &'a [Upload],
    rows: Vec<Candidates>,
    /// A warning for each upload and submitter without a row.
    pub(super) unmatched: Vec<String>,
}

impl<'a> Matches<'a> {
    pub(super) fn new(roster: &'a Roster, uploads: &'a [Upload], results: &Results) -> Self {
        let successors = owners::superseded_by(uploads, results, Some(roster));
        let mut rows = vec![Candidates::default(); roster.table.rows.len()];
        let mut unowned = BTreeMap::new();
        for (at, owners) in roster.owners(uploads).into_iter().enumerate() {
            for (member, owner) in owners.into_iter().enumerate() {
                let mut latest = successors[at][member].unwrap_or(at);
                while let [Some(later)] = successors[latest][..] {
                    latest = later;
                }
                let has_left_team =
                    latest == at && owners::has_left_team(&uploads[at], member, results);
                let earlier = (latest != at).then_some((at, latest));
                match owner {
                    Owner::Student(row, _) if has_left_team => rows[row].removed_from = Some(at),
                    Owner::Student(row, _) => {
                        rows[row].own.insert(latest);
                        rows[row].earlier.extend(earlier);
                    }
                    Owner::Team(members, _) => {
                        for &row in &members {
                            let Candidates { own, team, .. } = &mut rows[row];
                            let set = if *roster.teammates(row) == members { team } else { own };
                            set.insert(latest);
                            rows[row].earlier.extend(earlier);
                        }
                    }
                    _ if latest != at || has_left_team => {}
                    Owner::Missing => _ = unowned.insert((at, member), BTreeSet::new()),
                    Owner::Uncertain(possible) => _ = unowned.insert((at, member), possible),
                }
            }
        }
        for row in &mut rows {
            row.own.retain(|at| Some(*at) != row.removed_from);
        }
        // With `--same`, an upload takes the owner of the one that it replaces.
        let owned = BTreeSet::from_iter(rows.iter().flat_map(|row| &row.own | &row.team));
        unowned.retain(|(at, _), _| uploads[*at].students.len() > 1 || !owned.contains(at));
        let mut unmatched = Vec::new();
        for ((at, member), possible) in unowned {
            let labels = Vec::from_iter(possible.iter().map(|row| roster.label(*row)));
            let whom = if labels.len() > 1 { &labels.join(" and also ") } else { "nobody" };
            let who = uploads[at].member_name(member).unwrap_or("its owner");
            let upload = uploads[at].label();
            unmatched.push(format!("warning: {upload}: {who} matches {whom} in the roster"));
            for row in possible {
                rows[row].uncertain.insert(at);
            }
        }
        Matches { roster, uploads, rows, unmatched }
    }

    pub(super) fn get(&self, row: usize) -> Match<'a> {
        let Candidates { own, mut uncertain, removed_from, .. } = self.rows[row].clone();
        let team = self.roster.team_name(row).unwrap_or_default();
        let mut all = own.clone();
        if own.is_empty() {
            if let Some(at) = removed_from {
                return Match::Unclear(format!(
                    "no longer in the team of {}",
                    self.uploads[at].name
                ));
            }
            for &teammate in self.roster.teammates(row) {
                let teammate = &self.rows[teammate];
                all.extend(&teammate.own | &teammate.team);
                uncertain.extend(&teammate.uncertain);
            }
            if self.has_doubtful_team(row) && !all.is_empty() {
                if self.roster.staff_rows.contains(&row) {
                    return Match::NoUpload;
                }
                return Match::Unclear(format!(
                    "{team:?} may mean no team, so its rows share no upload: clear the cell in the \
                     column Team, or rename the team"
                ));
            }
        }
        if !uncertain.is_empty() {
            let names = self.labels(&uncertain);
            return Match::Unclear(format!(
                "{names} may be someone else's: name each upload in a column File"
            ));
        }
        let names = self.labels(&all);
        let results = Vec::from_iter(all.iter().map(|at| &self.uploads[*at].result));
        match results[..] {
            [] => Match::NoUpload,
            [Ok(grade)] if own.is_empty() => Match::Shared(grade, team),
            [Ok(grade)] => Match::Own(grade),
            _ if own.is_empty() => {
                Match::Unclear(format!("the team {team:?} has {names}: {TEAM_REMEDY}"))
            }
            _ if results.iter().any(|it| it.is_err()) => Match::Unclear(names),
            _ => {
                Match::Unclear(format!("the order of {names} is unknown: add --same EARLIER LATER"))
            }
        }
    }

    /// Returns the grades that a row may have got before the upload with this grade replaced them.
    /// A grade in doubt has never been entered.
    pub(super) fn earlier_grades(&self, row: usize, grade: &Grade) -> Vec<&'a Grade> {
        let mut grades = Vec::new();
        for &member in self.roster.teammates(row).iter().chain([&row]) {
            for (&earlier, &latest) in &self.rows[member].earlier {
                if self.uploads[latest].name == grade.name {
                    grades.extend(&self.uploads[earlier].result);
                }
            }
        }
        grades.retain(|grade| grade.doubts().is_empty());
        grades
    }

    /// Returns a warning for each team whose members get different grades, and for each team whose
    /// own upload counts for none of them. Also returns the rows of these teams.
    pub(super) fn team_warnings(&self) -> (Vec<String>, BTreeSet<usize>) {
        let mut warnings = Vec::new();
        let mut undecided = BTreeSet::new();
        for &row in &self.roster.student_rows {
            let Some(team) = self.roster.team_name(row).map(composed) else { continue };
            let members = self.roster.teammates(row);
            if members.first() != Some(&row) || self.has_doubtful_team(row) {
                continue;
            }
            let mut points = Vec::new();
            let mut of_members = BTreeSet::new();
            let mut unused = self.rows[row].team.clone();
            for &member in members {
                points.extend(self.points(member));
                let own = &self.rows[member].own;
                of_members.extend(own);
                unused.retain(|at| !own.is_empty() && !own.contains(at));
            }
            let names = self.labels(&of_members);
            if points.iter().any(|it| *it != points[0]) {
                undecided.extend(members);
                warnings.push(format!(
                    "warning: the members of the team {team:?} get different grades, from {names}: \
                     {TEAM_REMEDY}, or clear their cells in the column Team"
                ));
            }
            if !unused.is_empty() {
                undecided.extend(members);
                warnings.push(format!(
                    "warning: {} counts for nobody, because the members of the team {team:?} have \
                     {names}: {TEAM_REMEDY}",
                    self.labels(&unused)
                ));
            }
        }
        (warnings, undecided)
    }

    /// Returns a warning for each set of teams with similar names and different grades. They may
    /// be one team, but only the instructor can know.
    pub(super) fn spelling_warnings(&self) -> Vec<String> {
        let mut similar: BTreeMap<String, Vec<&BTreeSet<usize>>> = BTreeMap::new();
        for (key, members) in &self.roster.teams {
            similar.entry(team_names::similarity_key(key)).or_default().push(members);
        }
        let mut warnings = Vec::new();
        for teams in similar.values().filter(|teams| teams.len() > 1) {
            let rows = Vec::from_iter(teams.iter().copied().flatten().copied());
            let points = self.points(rows[0]);
            if rows.iter().all(|row| self.has_doubtful_team(*row))
                || rows.iter().all(|row| self.points(*row) == points)
            {
                continue;
            }
            let names = teams.iter().filter_map(|team| self.roster.team_name(*team.first()?));
            let names = Vec::from_iter(names.map(|name| format!("{:?}", composed(name))));
            warnings.push(format!(
                "warning: the teams {} have similar names, but get different grades: use one \
                 spelling if they are one team, or else rename one",
                names.join(" and ")
            ));
        }
        warnings
    }

    fn points(&self, row: usize) -> Option<f64> {
        match self.get(row) {
            Match::Own(grade) | Match::Shared(grade, _) => Some(grade.points),
            Match::NoUpload | Match::Unclear(_) => None,
        }
    }

    /// Returns whether a row's `Team` may be a placeholder. An upload with that name, such as
    /// `No Sleep.zip`, shows that it is a team.
    fn has_doubtful_team(&self, row: usize) -> bool {
        self.rows[row].team.is_empty()
            && self.roster.team_name(row).is_some_and(team_names::is_doubtful)
    }

    fn labels(&self, uploads: &BTreeSet<usize>) -> String {
        Vec::from_iter(uploads.iter().map(|at| self.uploads[*at].label())).join(" and ")
    }
}
