//! Engines run the simulated threads: each thread has a stack, and an engine
//! switches between the stacks. The scheduler alone decides which thread runs,
//! so every engine gives the same schedule.

mod coro;
mod os;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::LazyLock;

use super::scheduler::NextThread;
use super::thread_table::Slot;
use super::{Job, Sim, set_current_sim};
use crate::cause::Cause;
use crate::config;
use crate::failure::payload_text;
use crate::thread::exit::Exit;
use crate::thread::locals::DropLocals;

/// The minimum stack size of a simulated thread: as in std, 2 MiB unless `RUST_MIN_STACK` asks for
/// more. Only touched pages use memory.
static STACK_SIZE: LazyLock<usize> = LazyLock::new(|| {
    let wanted = std::env::var("RUST_MIN_STACK").ok().and_then(|bytes| bytes.parse().ok());
    wanted.unwrap_or(0).max(2 << 20)
});

/// What a suspended thread does when it is resumed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ResumeCommand {
    /// Continue.
    Run,
    /// The simulation is over: unwind.
    Unwind,
    /// Add the thread's backtrace to the report, then suspend again.
    Backtrace,
}

/// An engine: coroutines or OS threads.
pub(crate) enum ThreadEngine {
    Coro(coro::CoroEngine),
    Os(os::OsEngine),
}

impl ThreadEngine {
    pub(crate) fn new(kind: config::Engine) -> Self {
        match kind {
            config::Engine::Coro => ThreadEngine::Coro(coro::CoroEngine::default()),
            config::Engine::Os => ThreadEngine::Os(os::OsEngine::default()),
        }
    }

    /// Runs the threads that the scheduler picks, until the scheduler returns
    /// [`NextThread::End`]. Called on the root, the simulation's own OS thread.
    pub(crate) fn run(&self, sim: &Sim) {
        match self {
            ThreadEngine::Coro(engine) => engine.run(sim),
            ThreadEngine::Os(engine) => engine.run(sim),
        }
    }

    /// Switches from the calling simulated thread to `next`, or to the root at
    /// the end. Returns the command with which the calling thread is resumed.
    pub(crate) fn switch(&self, sim: &Sim, me: Slot, next: NextThread) -> ResumeCommand {
        match self {
            ThreadEngine::Coro(engine) => engine.switch(next),
            ThreadEngine::Os(engine) => engine.switch(sim, me, next),
        }
    }

    /// Resumes one thread. Returns true if the thread has finished and is no
    /// longer in the table. The root calls this method after the end of the
    /// simulation.
    pub(crate) fn resume(&self, sim: &Sim, slot: Slot, command: ResumeCommand) -> bool {
        match self {
            ThreadEngine::Coro(engine) => engine.resume_and_finish(sim, slot, command),
            ThreadEngine::Os(engine) => engine.resume_and_finish(sim, slot, command),
        }
    }

    /// Leaks a thread that cannot be unwound, and the values on its stack.
    pub(crate) fn leak(&self, slot: Slot) {
        match self {
            ThreadEngine::Coro(engine) => engine.leak(slot),
            // The OS thread of the leaked thread stays parked forever.
            ThreadEngine::Os(_) => {}
        }
    }

    /// Frees the stacks or OS threads that this simulation no longer needs.
    pub(crate) fn release_resources(&self) {
        match self {
            ThreadEngine::Coro(engine) => engine.release_resources(),
            ThreadEngine::Os(engine) => engine.release_resources(),
        }
    }

    /// If the address is in the guard page below the stack of the running
    /// thread, returns the thread's number. The OS-thread engine
    /// always returns `None`, because it does not allocate the stacks. Takes no
    /// lock and borrows nothing, because a signal handler calls this.
    pub(crate) fn detect_overflow(&self, address: usize) -> Option<u32> {
        match self {
            ThreadEngine::Coro(engine) => engine.detect_overflow(address),
            ThreadEngine::Os(_) => None,
        }
    }
}

/// Runs a thread from its first resume to its end.
fn thread_body(sim: &Sim, job: Job, first: ResumeCommand) {
    crate::interpose::init_hash_keys();
    let end = catch_unwind(AssertUnwindSafe(|| {
        let _locals = DropLocals(|take| sim.with_locals(take).flatten());
        match first {
            ResumeCommand::Run => job(),
            // The thread has never started: drop only the closure.
            ResumeCommand::Unwind | ResumeCommand::Backtrace => drop(job),
        }
    }));
    // The panic hook cannot record panics of the simulator itself and calls of
    // `resume_unwind`, so record these here. The hook has marked all other
    // threads as unwinding.
    if let Err(payload) = end
        && !payload.is::<Exit>()
        && !sim.is_unwinding()
    {
        sim.record_panic(payload_text(&*payload), Cause::Panic, None, Vec::new(), None);
    }
}
