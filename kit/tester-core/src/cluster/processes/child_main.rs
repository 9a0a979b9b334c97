//! The main loop of a server process: runs a registered constructor and serves its services.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::sync::Arc;

use bytes::Bytes;
use labrpc::{ClientEnd, Service};
use log::{Log, Metadata, Record};

use super::arguments::Incoming;
use super::socket::{Connection, Message, direct_end};
use crate::platform;
use crate::run::locks::Shared;
use crate::run::options::RunOptions;

/// Marks a child process. labrt would reject a name that begins with `LAB_`.
pub(super) const CHILD_ENV_VAR: &str = "TESTER_SERVER";

/// The test's first call. It takes [`StartArgs`] and returns a [`ServiceList`].
pub(super) const START_METHOD: &str = "tester::Host.Start";

/// The call that returns the number of bytes on the child's heap.
pub(super) const MEMORY_METHOD: &str = "tester::Host.Memory";

/// The function's name, its arguments, and the log level.
pub(super) type StartArgs = (String, Vec<Bytes>, String);

/// The name of each service of a child, and the names of its methods.
pub(super) type ServiceList = Vec<(String, Vec<String>)>;

type EntryPoint = fn(&mut Incoming) -> Vec<Service>;

/// The functions that a child can run, by name.
static ENTRY_POINTS: Shared<Vec<(&str, EntryPoint)>> = Shared::new(Vec::new());

/// The end to the services of this child, once its function has returned.
static SERVICES: Shared<Option<ClientEnd>> = Shared::new(None);

/// Registers a function before `main`. For this crate's macros only.
pub fn register(name: &'static str, main: EntryPoint) {
    ENTRY_POINTS.with(|functions| functions.push((name, main)));
}

/// In a child, serves the test and never returns.
pub fn serve_if_child() {
    if std::env::var_os(CHILD_ENV_VAR).is_none() {
        return;
    }
    // The grader, which sets `LAB_REPORT`, has a limit of its own.
    if RunOptions::from_env().report.is_none() {
        labrt::watch_memory(&RunOptions::from_env().config);
    }
    let link =
        Connection::new(platform::connect_to_parent().expect("the standard input is the socket"));
    report_panics(Arc::clone(&link));
    let starter = Arc::clone(&link);
    let starter = direct_end(vec![
        host_service().method("Start", move |start| start_services(&starter, start)),
    ]);
    link.receive(&mut |message| {
        if let Message::Call(call) = message {
            link.serve_call(call, SERVICES.get().unwrap_or_else(|| starter.clone()));
        }
    });
    // The test process has exited, perhaps on a signal. No thread may delay our exit.
    platform::exit_now("", 0);
}

fn host_service() -> Service {
    Service::new("tester::Host").method("Memory", |(): ()| crate::run::allocator::live_bytes())
}

fn start_services(link: &Arc<Connection>, (name, values, level): StartArgs) -> ServiceList {
    // A test that has installed its own logger keeps it.
    if log::set_boxed_logger(Box::new(Logger(Arc::clone(link)))).is_ok() {
        log::set_max_level(level.parse().expect("the test sends the name of a level"));
    }
    let (_, main) = (ENTRY_POINTS.get().into_iter().find(|(known, _)| *known == name))
        .expect("the child is the same program as the test");
    let mut services = main(&mut Incoming { values: values.into_iter(), link: Arc::clone(link) });
    let service_list = services.iter().map(|one| (one.name().to_owned(), one.methods())).collect();
    services.push(host_service());
    SERVICES.with(|slot| *slot = Some(direct_end(services)));
    service_list
}

/// Makes a panic in any thread end the child, because with threads it would end the run.
fn report_panics(link: Arc<Connection>) {
    std::panic::set_hook(Box::new(move |info| {
        let mut message = info.payload_as_str().unwrap_or("a panic without a message").to_owned();
        let is_wanted = RunOptions::from_env().config.backtrace;
        let calls = if is_wanted { Backtrace::force_capture() } else { Backtrace::capture() };
        if calls.status() == BacktraceStatus::Captured {
            message = format!("{message}\n{calls}");
        }
        let location = info.location().map(ToString::to_string);
        link.send(&Message::Panic(message, location, labrt::thread::label()));
        platform::exit_now("", 101);
    }));
}

/// Sends the debug lines of a child to the test, which adds the time and the server.
struct Logger(Arc<Connection>);

impl Log for Logger {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &Record<'_>) {
        let (level, target) = (record.level().to_string(), record.target().to_owned());
        let (file, text) = (record.file().map(str::to_owned), record.args().to_string());
        let module = record.module_path().map(str::to_owned);
        self.0.send(&Message::Log(level, target, module, file, text));
    }

    fn flush(&self) {}
}
