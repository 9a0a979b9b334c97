//! Wraps a MapReduce application to record its calls of Map and Reduce in the job's journal.

use std::sync::Arc;

use labrt::thread;
use mrapps::{App, Combiner, Env, Sink, Values};

use crate::journal::Event;
use crate::process::Program;

pub(crate) struct RecordingApp {
    pub(crate) app: Arc<dyn App>,
    pub(crate) worker: Arc<Program>,
}

impl RecordingApp {
    /// Stops a thread whose worker has ended, before the application counts its call.
    fn stop_if_ended(&self) {
        if self.worker.has_ended() {
            thread::yield_now();
        }
    }
}

impl App for RecordingApp {
    fn name(&self) -> &str {
        self.app.name()
    }

    fn allows_backups(&self) -> bool {
        self.app.allows_backups()
    }

    fn combiner(&self) -> Option<&dyn Combiner> {
        let combiner = self.app.combiner()?;
        self.worker.machine.journal.with(|journal| journal.has_combined = true);
        Some(combiner)
    }

    fn map(&self, env: &dyn Env, file: &str, contents: &str, sink: &mut dyn Sink) {
        self.stop_if_ended();
        self.worker.note(Event::Maps(file.to_owned(), contents.len()));
        let mut pairs = Vec::new();
        self.app.map(env, file, contents, &mut pairs);
        for (key, value) in &pairs {
            sink.emit(key, value);
        }
        self.worker.note(Event::Mapped(file.to_owned(), pairs));
    }

    fn reduce(&self, env: &dyn Env, key: &str, values: Values<'_>) -> String {
        self.stop_if_ended();
        let values = Vec::from_iter(values.map(str::to_owned));
        self.worker.note(Event::Reduces(key.to_owned(), values.clone()));
        let result = self.app.reduce(env, key, Values::from(&values));
        self.worker.note(Event::Reduced(key.to_owned()));
        result
    }
}
