//! The commands that grade code. `docs/grading.md` is the guide for instructors.
//!
//! | file | contents |
//! |---|---|
//! | `grade` | checks the grader, and grades the submissions |
//! | `discovery`, `downloads` | find the submissions and their year |
//! | `uploads`, `owners` | keep the result of each upload, and decide which ones count |
//! | `roster`, `gradebook`, `csv_table` | the list of students, and its copy with the grades |
//! | `grade_column`, `roster_matches` | the scale of the grades, and the upload for each row |
//! | `team_names` | which values of the roster's column `Team` name a team |
//! | `audit` | checks that nobody is left out |
//! | `build_workspace` | the workspace with the pristine tests, in which submissions are built |
//! | `isolation` | chooses the sandbox |
//! | `scheme`, `points` | the tests that count, their seeds and their points |
//! | `session`, `concurrency` | the runs of a submission, in parallel with others |
//! | `results` | the JSON file, which can be resumed and merged |
//! | `doubts` | why the points of a result may be wrong |
//! | `data_loss` | what a file would lose if it is written again |
//! | `report`, `csv_report` | the results as text, JUnit XML, a page and CSV |
//! | `student_view` | what a student may see of the results |
//! | `gradescope` | the autograder and its results |

mod audit;
mod build_workspace;
#[cfg(test)]
mod compat_tests;
mod concurrency;
mod csv_report;
mod csv_table;
mod data_loss;
mod discovery;
mod doubts;
mod downloads;
mod grade;
mod grade_column;
mod gradebook;
mod gradescope;
mod isolation;
mod owners;
mod points;
mod report;
mod results;
mod roster;
mod roster_matches;
mod scheme;
mod session;
mod student_view;
mod team_names;
mod uploads;

pub(super) use grade::{check, run as grade};
pub(super) use gradescope::run as gradescope;
pub(super) use results::merge;
