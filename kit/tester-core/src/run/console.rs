//! Prints to the console without splitting one of libtest's output lines.
//!
//! libtest's main thread writes `test a ... `, `ok` and the end of the line separately, and
//! holds no lock in between. But it never sleeps in between. So if it sleeps, and another
//! thread then takes the lock of the standard output, libtest stays between two lines.
//!
//! Only Linux exposes whether a thread sleeps. Other systems print immediately.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "waits for libtest, which is outside all runs"
)]

use std::time::Duration;

use real_crossbeam_channel::{RecvTimeoutError, Sender, unbounded};

use crate::platform::OsThread;
use crate::run::locks::RunLock;
use crate::run::thread_pool;

/// A stuck thread may never release stdout, and the report about it must still appear.
const LOCK_TIMEOUT: Duration = Duration::from_secs(1);

const POLL_INTERVAL: Duration = Duration::from_micros(200);

/// Serializes printers. Otherwise libtest could sleep mid-line, blocked on one printer's lock.
static PRINT_LOCK: RunLock = RunLock::new();

/// Prints whole lines to stderr, bypassing libtest's capture.
pub fn print(lines: impl AsRef<[u8]>) {
    print_raw(&printing::escaped_lines(&lines));
}

/// Like [`print()`], but wraps the first line. The other lines may be commands.
pub fn print_wrapped(text: impl AsRef<[u8]>) {
    let text = printing::escaped_lines(&text);
    let (first, rest) = text.split_once('\n').unwrap_or((&text, ""));
    print_raw(&(printing::wrap(first, printing::columns()) + rest));
}

/// Prints lines that are escaped already, and may have colours.
pub fn print_raw(lines: &str) {
    let _guard = PRINT_LOCK.lock();
    let _pause = labrt::outside(|| lock_stdout_when_idle(OsThread::main(), LOCK_TIMEOUT));
    printing::raw_to_stderr(lines);
}

/// Waits until a thread sleeps, and then keeps the standard output locked until the result
/// is dropped.
fn lock_stdout_when_idle(thread: OsThread, timeout: Duration) -> Option<Sender<()>> {
    let ((paused, on_pause), (pause, on_end)) = (unbounded(), unbounded());
    // The lock has no timeout, so another thread waits for it.
    let holder = move || {
        while let Some(before) = thread.sleep_state() {
            if before.is_asleep {
                let _stdout = std::io::stdout().lock();
                if thread.sleep_state() == Some(before) {
                    let _ = paused.send(());
                    let _ = on_end.recv();
                    return;
                }
            }
            if on_end.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Disconnected) {
                return;
            }
        }
    };
    thread_pool::spawn(Box::new(holder))?;
    on_pause.recv_timeout(timeout).ok().map(|()| pause)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

    use super::*;

    #[test]
    fn printing_waits_for_a_partial_line() {
        static IS_MID_LINE: AtomicBool = AtomicBool::new(true);
        let ((named, on_name), (_alive, on_end)) = (unbounded(), unbounded::<()>());
        std::thread::spawn(move || {
            named.send(OsThread::current()).expect("the test waits");
            let begin = std::time::Instant::now();
            while begin.elapsed() < Duration::from_millis(50) {}
            IS_MID_LINE.store(false, SeqCst);
            let _ = on_end.recv();
        });
        let writer = on_name.recv().expect("the writer starts");
        assert!(lock_stdout_when_idle(writer, Duration::from_mins(1)).is_some());
        assert!(!IS_MID_LINE.load(SeqCst));
    }

    #[test]
    fn prints_even_if_stdout_stays_locked() {
        let Some(output) = tester::ChildTest::new().run(|| {
            let _stdout = std::io::stdout().lock();
            print("the report\n");
        }) else {
            return;
        };
        assert_eq!(output.stderr, "the report\n");
    }
}
