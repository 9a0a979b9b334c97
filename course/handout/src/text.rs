//! Adapts the kit's sources and pages to a workspace.
//!
//! | file | contents |
//! |---|---|
//! | `year_names` | translates the names in a text to those of a year |
//! | `other_year_tests` | marks the tests that run only on request |
//! | `strip` | removes the unit tests of the kit's packages |
//! | `page_markers`, `walkthroughs` | the markers in Markdown files, and `--no-walkthroughs` |
//! | `book_outputs` | the tests and their counts in the handbook's outputs |
//! | `listings` | the parts in the README and the workflow, and the chapters in the book |

pub(crate) mod book_outputs;
pub(crate) mod listings;
pub(crate) mod other_year_tests;
pub(crate) mod page_markers;
pub(crate) mod strip;
pub(crate) mod walkthroughs;
pub(crate) mod year_names;
