//! The commands that grade code. `docs/grading.md` is the guide for instructors.
//!
//! | file | contents |
//! |---|---|
//! | `grade` | checks the grader, and grades the submissions |
//! | `class`, `downloads` | find the submissions and their year |
//! | `uploads`, `owners` | keep the result of each upload, and decide which ones count |
//! | `roster`, `gradebook`, `table` | the instructor's list of students, and its copy with the grades |
//! | `column`, `matches` | the scale of the grade column, and the upload that counts for each row |
//! | `audit` | checks that nobody is left out |
//! | `bench` | the workspace with the pristine tests, in which submissions are built |
//! | `scheme`, `points` | the tests that count, their seeds and their points |
//! | `trial`, `machine` | the runs of a submission, beside those of others |
//! | `results` | the JSON file, which can be resumed and merged |
//! | `stored` | what a file would lose if it is written again |
//! | `report`, `sheet` | the results as text, JUnit XML, a page and CSV |
//! | `student_view` | what a student may see of the results |
//! | `gradescope` | the autograder and its results |

mod audit;
mod bench;
mod class;
mod column;
mod downloads;
mod grade;
mod gradebook;
mod gradescope;
mod machine;
mod matches;
mod owners;
mod points;
#[cfg(test)]
mod releases;
mod report;
mod results;
mod roster;
mod scheme;
mod sheet;
mod stored;
mod student_view;
mod table;
mod trial;
mod uploads;

pub(super) use grade::{check, run as grade};
pub(super) use gradescope::run as gradescope;
pub(super) use results::merge;
