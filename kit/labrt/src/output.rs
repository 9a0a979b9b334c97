//! Passes the text of labstd's print macros to the observer of the run.

use std::cell::RefCell;
use std::panic::Location;
use std::sync::{Arc, OnceLock};

/// Receives each text that a run prints, with the file and the line of its macro.
pub type Printer = Arc<dyn Fn((&'static str, u32), &str) + Send + Sync>;

type Copier = fn((&'static str, u32), &str);

thread_local! {
    /// Each OS thread of a run inherits this from the thread that starts it.
    static PRINTER: RefCell<Option<Printer>> = const { RefCell::new(None) };
}

static COPIER: OnceLock<Copier> = OnceLock::new();

pub(crate) fn printer() -> Option<Printer> {
    PRINTER.try_with(|printer| printer.borrow().clone()).ok().flatten()
}

pub(crate) fn set_printer(printer: Option<Printer>) {
    PRINTER.set(printer);
}

/// Sends `copier` a copy of each text that no [`Printer`] receives. Only the first call counts.
pub fn copy_other_text(copier: Copier) {
    COPIER.get_or_init(|| copier);
}

/// Offers a text to the simulated process and to the run of the calling thread. Returns whether the
/// caller must still print it.
#[track_caller]
pub fn offer(text: &str) -> bool {
    let is_kept = crate::thread::program().is_some_and(|program| program.prints(text));
    if is_kept || crate::unobserved::is_repeated() {
        return false;
    }
    let site = (Location::caller().file(), Location::caller().line());
    if let Some(printer) = printer() {
        printer(site, text);
        return false;
    }
    if let Some(copier) = COPIER.get() {
        copier(site, text);
    }
    true
}
