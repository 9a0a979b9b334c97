//! The OS-thread engine: every simulated thread has its own operating-system
//! thread, and only the thread that holds the baton runs. This engine is far
//! slower than coroutines, but a debugger shows every stack, and no assembly is
//! involved.

use std::cell::RefCell;
use std::sync::Arc;
use std::thread::{self, Thread};

use parking_lot::Mutex;

use super::{Command, Job, Next, STACK_SIZE, Sim, Slot, ThreadEngine, enter, thread_body};

/// Where one OS thread, the owner, waits for the baton. Only the thread that
/// holds the baton runs.
struct Baton {
    command: Mutex<Option<Command>>,
    owner: Mutex<Option<Thread>>,
}

impl Baton {
    fn new() -> Arc<Self> {
        Arc::new(Baton { command: Mutex::new(None), owner: Mutex::new(None) })
    }

    /// Waits until another thread hands over the baton.
    fn wait(&self) -> Command {
        *self.owner.lock() = Some(thread::current());
        loop {
            if let Some(command) = self.command.lock().take() {
                crate::interpose::set_turn(true);
                return command;
            }
            thread::park();
        }
    }

    /// Hands the baton to the owner. Afterwards the caller must not touch the
    /// simulation.
    fn hand_over(&self, command: Command) {
        crate::interpose::set_turn(false);
        *self.command.lock() = Some(command);
        // If the owner is not waiting yet, the owner finds the command when it
        // starts to wait.
        if let Some(owner) = &*self.owner.lock() {
            owner.unpark();
        }
    }
}

/// An OS thread that runs one simulated thread after another.
struct CarrierThread {
    baton: Arc<Baton>,
    /// The slot and the closure of the next thread to run. `None` ends the
    /// carrier.
    task: Arc<Mutex<Option<(Slot, Job)>>>,
}

/// The OS-thread engine; see the module documentation.
pub(crate) struct OsEngine {
    /// Indexed by the thread's slot; `None` before the thread starts.
    carriers: RefCell<Vec<Option<CarrierThread>>>,
    idle: RefCell<Vec<CarrierThread>>,
    root: Arc<Baton>,
}

impl Default for OsEngine {
    fn default() -> Self {
        OsEngine {
            carriers: RefCell::new(Vec::new()),
            idle: RefCell::new(Vec::new()),
            root: Baton::new(),
        }
    }
}

impl OsEngine {
    pub(crate) fn run(&self, sim: &Sim) {
        enter(sim);
        let first = sim.scheduler.borrow_mut().pick();
        if let Next::Thread(slot) = first {
            self.pass_baton(sim, slot, Command::Run);
            self.root.wait();
        }
    }

    pub(crate) fn switch(&self, sim: &Sim, me: Slot, next: Next) -> Command {
        let carriers = self.carriers.borrow();
        let mine =
            Arc::clone(&carriers[me].as_ref().expect("a running thread has a carrier").baton);
        drop(carriers);
        match next {
            Next::Thread(slot) => self.pass_baton(sim, slot, Command::Run),
            Next::End => self.pass_to_root(),
        }
        let command = mine.wait();
        sim.heartbeat.bind_to_current_thread();
        command
    }

    pub(crate) fn resume_and_finish(&self, sim: &Sim, slot: Slot, command: Command) -> bool {
        self.pass_baton(sim, slot, command);
        self.root.wait();
        sim.scheduler.borrow_mut().threads.find(slot).is_none()
    }

    /// Hands the baton to a thread, and starts the thread if it is new.
    fn pass_baton(&self, sim: &Sim, slot: Slot, command: Command) {
        let job = sim.scheduler.borrow_mut().threads.get(slot).job.take();
        if let Some(job) = job {
            let size = sim.scheduler.borrow_mut().threads.get(slot).stack_size.max(*STACK_SIZE);
            let idle = if size == *STACK_SIZE { self.idle.borrow_mut().pop() } else { None };
            let carrier = idle.unwrap_or_else(|| start_carrier(sim, size));
            *carrier.task.lock() = Some((slot, job));
            let mut carriers = self.carriers.borrow_mut();
            if carriers.len() <= slot {
                carriers.resize_with(slot + 1, || None);
            }
            carriers[slot] = Some(carrier);
        }
        let carriers = self.carriers.borrow();
        let baton =
            Arc::clone(&carriers[slot].as_ref().expect("the thread was started above").baton);
        drop(carriers);
        baton.hand_over(command);
    }

    /// Ends a simulated thread whose closure has returned: frees its OS thread
    /// for another simulated thread and passes the baton.
    fn finish(&self, sim: &Sim, slot: Slot) {
        let carrier = self.carriers.borrow_mut()[slot]
            .take()
            .expect("a thread that has just run has a carrier");
        self.idle.borrow_mut().push(carrier);
        let next = {
            let mut scheduler = sim.scheduler.borrow_mut();
            scheduler.finish(slot);
            scheduler.pick()
        };
        match next {
            Next::Thread(next) => self.pass_baton(sim, next, Command::Run),
            Next::End => self.pass_to_root(),
        }
    }

    /// Hands the baton to the root. The root may free the simulation before
    /// this method has returned. So this method holds its own reference to the
    /// baton.
    fn pass_to_root(&self) {
        let root = Arc::clone(&self.root);
        root.hand_over(Command::Run);
    }

    /// Ends the idle OS threads.
    pub(crate) fn release_resources(&self) {
        for carrier in self.idle.take() {
            carrier.baton.hand_over(Command::Run); // Without a task the carrier ends.
        }
    }
}

fn start_carrier(sim: &Sim, stack_size: usize) -> CarrierThread {
    let baton = Baton::new();
    let task = Arc::new(Mutex::new(None));
    let carrier = CarrierThread { baton: Arc::clone(&baton), task: Arc::clone(&task) };
    let sim = SimPointer(sim);
    thread::Builder::new()
        .name("simulated".into())
        .stack_size(stack_size)
        .spawn(move || {
            let sim = sim;
            loop {
                let first = baton.wait();
                let Some((slot, job)) = task.lock().take() else { return };
                enter(sim.0);
                // SAFETY: the simulation still exists. Only the root thread can
                // free it, and the root thread cannot continue while this
                // thread holds the baton.
                let sim = unsafe { &*sim.0 };
                sim.heartbeat.bind_to_current_thread();
                crate::platform::name_this_thread(&sim.label());
                thread_body(sim, job, first);
                let ThreadEngine::Os(engine) = &sim.engine else {
                    unreachable!("a carrier runs in the OS-thread engine")
                };
                engine.finish(sim, slot);
                enter(std::ptr::null());
            }
        })
        .expect("the operating system can start a thread");
    carrier
}

/// Wraps the address of the simulation, so that it can be sent to another OS
/// thread.
struct SimPointer(*const Sim);

// SAFETY: only the thread that holds the baton dereferences the pointer.
unsafe impl Send for SimPointer {}
