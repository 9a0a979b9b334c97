//! Shows a failed run on one HTML page: `timeline.html` in every failure bundle.
//! `docs/timeline.md` describes the page, and `docs/bundle.md` the other files.
//!
//! This crate is internal to the kit, and may change in any release.
//!
//! The page has one lane for each server and each client, on one time axis. It is
//! one file: it needs no network, and a browser opens it from the disk.
//!
//! [`Page::read`] reads the files of a bundle. The page shows what these files
//! contain, and lists what is missing. The crate `record` defines the format of
//! these files; [`bundle`], [`Event`] and [`events`] come from there. `page_data.rs` packs them
//! for the page, `excerpt.rs` chooses a part of a long trace, and `states.rs` splits the states of
//! the servers into fields. The page itself is in `page/`:
//!
//! | file | contents |
//! |---|---|
//! | `data.js` | reads the data |
//! | `readings.js` | the states that the tester has read, and the roles in them |
//! | `lanes.js` | lanes, and what they contain |
//! | `messages.js` | calls between servers and clients |
//! | `story.js` | turns events into the contents of the lanes |
//! | `stretch.js` | the period without progress at the end of a run |
//! | `told.js` | which events the failure report includes, and the order of the lanes |
//! | `cause.js` | the report's steps, and when the failure becomes likely and inevitable |
//! | `logs.js` | the log of each server at one moment |
//! | `states.js` | the table of the servers' states |
//! | `scale.js` | the part of the time axis in the window |
//! | `search.js` | what a search finds, such as `#7`, `T3` or a text |
//! | `labels.js` | draws the texts in the lanes |
//! | `arrows.js` | draws the messages |
//! | `draw.js` | draws the lanes and everything else |
//! | `panels.js` | the panels below the lanes |
//! | `legend.js` | the filters and the legend |
//! | `interaction.js` | mouse, keyboard, and the link to a moment |

mod excerpt;
mod page_data;
mod states;

use std::io::{self, Write};
use std::path::Path;

pub use record::bundle;
pub use record::trace::{Event, events};

const TEMPLATE: &str = include_str!("page/page.html");
const STYLE: &str = concat!(include_str!("page/terms.css"), include_str!("page/page.css"));

/// The style sheet with the colour of each term, which the page of `lab play` shares.
pub const TERM_COLOURS: &str = include_str!("page/terms.css");

/// The script's files, in the order in which they run.
const SCRIPTS: [&str; 18] = [
    include_str!("page/data.js"),
    include_str!("page/readings.js"),
    include_str!("page/lanes.js"),
    include_str!("page/messages.js"),
    include_str!("page/story.js"),
    include_str!("page/stretch.js"),
    include_str!("page/told.js"),
    include_str!("page/cause.js"),
    include_str!("page/logs.js"),
    include_str!("page/states.js"),
    include_str!("page/scale.js"),
    include_str!("page/search.js"),
    include_str!("page/labels.js"),
    include_str!("page/arrows.js"),
    include_str!("page/draw.js"),
    include_str!("page/panels.js"),
    include_str!("page/legend.js"),
    include_str!("page/interaction.js"),
];

/// The page of a bundle.
#[derive(Debug)]
pub struct Page {
    /// The data that the page shows, as JSON without `<`.
    json: String,
}

impl Page {
    /// Reads the bundle in `folder`.
    ///
    /// The page has at most 100,000 events. For a longer trace it shows the end, or the part up to
    /// the failure's key steps, and an outline of what came before. The page reports any missing or
    /// corrupt file.
    ///
    /// # Errors
    ///
    /// If a file exists but cannot be read. The error names the file.
    pub fn read(folder: &Path) -> io::Result<Page> {
        let json = serde_json::to_string(&page_data::PageData::read(folder)?)?;
        // In a script element, only `<` can end the element or begin a comment. In JSON, `<`
        // occurs only in strings, where its escape means the same.
        Ok(Page { json: json.replace('<', "\\u003c") })
    }

    /// Writes the page.
    ///
    /// # Errors
    ///
    /// If writing fails.
    pub fn write(&self, mut out: impl Write) -> io::Result<()> {
        let mut rest = TEMPLATE;
        for (mark, part) in
            [("{{style}}", STYLE), ("{{data}}", &self.json), ("{{script}}", &SCRIPTS.concat())]
        {
            let (before, after) =
                rest.split_once(mark).expect("the template has all marks, in order");
            out.write_all(before.as_bytes())?;
            out.write_all(part.as_bytes())?;
            rest = after;
        }
        out.write_all(rest.as_bytes())
    }
}
