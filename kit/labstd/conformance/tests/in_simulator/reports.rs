//! Checks that failure reports name the user's call site and the API called there.

use std::sync::{Barrier, Condvar, LazyLock, Mutex, Once, OnceLock, RwLock, mpsc};
use std::thread;

use crossbeam_channel::{Select, never, select};

use crate::simulate;

/// Asserts that the program waits forever in this item, at the line of the macro.
macro_rules! assert_waits_in {
    ($item:literal, $program:expr) => {
        let failure = simulate(0, move || _ = $program).result.unwrap_err();
        let file = file!().replace('\\', "/");
        let expected = format!("waits in {} at {file}:{}", $item, line!());
        assert!(failure.message.contains(&expected), "no {expected:?} in {}", failure.message);
    };
}

fn select_on(receiver: &crossbeam_channel::Receiver<()>) -> Select<'_> {
    let mut select_on = Select::new();
    select_on.recv(receiver);
    select_on
}

#[test]
fn a_deadlock_report_names_the_blocking_call() {
    static ONCE: Once = Once::new();
    static CELL: OnceLock<()> = OnceLock::new();
    let (mutex, lock) = (|| Mutex::new(()), || RwLock::new(()));
    assert_waits_in!("thread::park", thread::park());
    assert_waits_in!("thread::scope", thread::scope(|scope| _ = scope.spawn(thread::park)));
    assert_waits_in!("JoinHandle::join", thread::spawn(thread::park).join());
    assert_waits_in!("Barrier::wait", Barrier::new(2).wait());
    assert_waits_in!("Condvar::wait", Condvar::new().wait(mutex().lock().unwrap()).is_ok());
    assert_waits_in!("RwLock::write", [lock()].map(|it| (it.read(), it.write()).0.is_ok()));
    assert_waits_in!("Once::call_once", ONCE.call_once(|| ONCE.call_once(|| ())));
    assert_waits_in!("OnceLock::get_or_init", CELL.get_or_init(|| *CELL.get_or_init(|| ())));
    assert_waits_in!("OnceLock::wait", OnceLock::<()>::new().wait());
    assert_waits_in!("Receiver::recv", mpsc::channel::<()>().1.iter().next());
    assert_waits_in!("Sender::send", mpsc::sync_channel(0).0.send(()));
    assert_waits_in!("select!", select! { recv(never::<()>()) -> _ => () });
    assert_waits_in!("Select::select", select_on(&never()).select().index());
    assert_waits_in!("Select::ready", select_on(&never()).ready());
}

#[test]
fn a_lazy_value_that_needs_itself_is_a_deadlock() {
    static LAZY: LazyLock<u8> = LazyLock::new(|| *LAZY);
    let expected = format!("reports.rs:{}\n", line!() - 1);
    let message = simulate(0, || *LAZY).result.unwrap_err().message;
    assert!(message.contains("LazyLock::force") && message.contains(&expected), "{message}");
}

#[test]
fn a_lock_is_reported_where_the_program_took_it() {
    let run = simulate(0, || {
        let mutex = Mutex::new(());
        let _guard = mutex.lock().unwrap();
        thread::scope(|scope| _ = scope.spawn(|| mutex.lock().is_ok()));
    });
    let expected = format!("reports.rs:{}) while it waits in thread::scope", line!() - 3);
    assert!(run.result.unwrap_err().message.starts_with("deadlock: "));
    assert!(run.notes.concat().contains(&expected), "{:?}", run.notes);
}

#[test]
fn an_unnamed_thread_is_labelled_with_its_spawn_site() {
    let label = || thread::spawn(labrt::thread::label).join().unwrap();
    let call_site = format!("reports.rs:{}", line!() - 1);
    assert_eq!(simulate(0, label).result.unwrap(), format!("'{call_site}' #1"));
    assert_eq!(label(), call_site);
}
