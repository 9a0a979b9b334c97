//! Keeps the output and the panic of a plain `#[test]`, for a process that ends before libtest
//! prints them.

use std::cell::RefCell;

use crate::driver::suite;
use tester_core::run::printed::PrintBuffer;

thread_local! {
    /// libtest runs each test on a thread of its own, which has the test's name.
    static PRINTED: RefCell<PrintBuffer> = RefCell::default();
}

/// Begins to watch all tests. Call this before libtest starts one.
pub(super) fn watch() {
    labrt::output::copy_other_text(|site, text| {
        _ = PRINTED.try_with(|buffer| buffer.borrow_mut().add(site, text));
    });
    let previous = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        previous(info);
        if let Some(test) = std::thread::current().name() {
            let printed = PRINTED.try_with(|buffer| buffer.borrow_mut().take().text);
            let text = format!("{}{info}\n", printed.unwrap_or_default());
            suite::PANICS.with(|all| all.push((test.to_owned(), text)));
        }
    }));
}
