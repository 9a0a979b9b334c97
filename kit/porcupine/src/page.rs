//! Renders a checked history as a self-contained HTML file.

mod annotation;
mod data;
mod html;

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::Path;

pub use annotation::{Annotation, Lane};

use crate::{Model, Operation, Report};

/// The page of a history that was checked verbosely.
///
/// The page has a lane for each client. In a lane, each operation is a box that
/// extends from the call to the return. A line through the boxes shows the
/// longest partial linearization of each partition. Red strokes mark the
/// operations that could have come next, but that the model does not allow. The
/// lanes below the clients show the annotations: what happened to the servers
/// and the network.
///
/// The page shortens very long values in the middle. If there are very many
/// partial linearizations, the page shows only the longest. In both cases the
/// summary at the top reports what is missing.
#[derive(Debug)]
pub struct Page<'a, M: Model> {
    model: &'a M,
    history: &'a [Operation<M::Input, M::Output>],
    report: &'a Report,
    title: String,
    annotations: Vec<Annotation>,
}

impl<'a, M: Model> Page<'a, M> {
    /// Creates the page of `history`. `report` must be the report that
    /// [`check_operations_verbose`](crate::check_operations_verbose) returned
    /// for this history.
    pub fn new(
        model: &'a M,
        history: &'a [Operation<M::Input, M::Output>],
        report: &'a Report,
    ) -> Page<'a, M> {
        Page { model, history, report, title: "History".to_owned(), annotations: Vec::new() }
    }

    /// Sets the title, such as the name of the test.
    #[must_use]
    pub fn title(mut self, title: impl Into<String>) -> Self {
        self.title = title.into();
        self
    }

    /// Adds annotations.
    #[must_use]
    pub fn annotate(mut self, annotations: impl IntoIterator<Item = Annotation>) -> Self {
        self.annotations.extend(annotations);
        self
    }

    /// Writes the page.
    ///
    /// # Errors
    /// If writing to `out` fails.
    ///
    /// # Panics
    ///
    /// If the report belongs to another history or model.
    pub fn write(&self, mut out: impl Write) -> io::Result<()> {
        let data = data::PageData::new(self);
        html::write(&mut out, &self.title, &data)
    }

    /// Writes the page to a file. Removes the file if writing fails.
    ///
    /// # Errors
    ///
    /// If the file cannot be written.
    ///
    /// # Panics
    /// In the same cases as [`write`](Page::write).
    pub fn save(&self, path: impl AsRef<Path>) -> io::Result<()> {
        let file = File::create(&path)?;
        let is_device = !file.metadata()?.is_file();
        let mut out = BufWriter::new(file);
        let written = self.write(&mut out).and_then(|()| out.flush());
        if written.is_err() && !is_device {
            // Report the first error, not an error of the removal.
            let _ = fs::remove_file(&path);
        }
        written
    }
}
