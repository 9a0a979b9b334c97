//! The OS-thread engine: every simulated thread has its own operating-system
//! thread, and only the thread that holds the baton runs. This engine is far
//! slower than coroutines, but a debugger shows every stack, and no assembly is
//! involved.

use std::cell::RefCell;
use std::sync::Arc;
use std::thread::{self, Thread};

use parking_lot::Mutex;

use super::{
    Job, NextThread, ResumeCommand, STACK_SIZE, Sim, Slot, ThreadEngine, set_current_sim,
    thread_body,
};

/// The slot in which one OS thread, the owner, waits for its permission to run.
struct Baton {
    command: Mutex<Option<ResumeCommand>>,
    owner: Mutex<Option<Thread>>,
}

impl Baton {
    fn new() -> Arc<Self> {
        Arc::new(Baton { command: Mutex::new(None), owner: Mutex::new(None) })
    }

    /// Waits until another thread hands over the baton.
    fn wait(&self) -> ResumeCommand {
        *self.owner.lock() = Some(thread::current());
        loop {
            if let Some(command) = self.command.lock().take() {
                crate::interpose::set_sim_access(true);
                return command;
            }
            thread::park();
        }
    }

    /// Hands the baton to the owner. Afterwards the caller must not touch the
    /// simulation.
    fn hand_over(&self, command: ResumeCommand) {
        crate::interpose::set_sim_access(false);
        *self.command.lock() = Some(command);
        // An owner that is not waiting yet finds the command when it starts to.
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

pub(crate) struct OsEngine {
    /// Indexed by the thread's slot; `None` before the thread starts.
    carriers: RefCell<Vec<Option<CarrierThread>>>,
    idle_carriers: RefCell<Vec<CarrierThread>>,
    root_baton: Arc<Baton>,
}

impl Default for OsEngine {
    fn default() -> Self {
        OsEngine {
            carriers: RefCell::new(Vec::new()),
            idle_carriers: RefCell::new(Vec::new()),
            root_baton: Baton::new(),
        }
    }
}

impl OsEngine {
    pub(crate) fn run(&self, sim: &Sim) {
        set_current_sim(sim);
        let first = sim.scheduler.borrow_mut().pick_next();
        if let NextThread::Thread(slot) = first {
            self.pass_baton(sim, slot, ResumeCommand::Run);
            self.root_baton.wait();
        }
    }

    pub(crate) fn switch(&self, sim: &Sim, me: Slot, next: NextThread) -> ResumeCommand {
        let carriers = self.carriers.borrow();
        let mine =
            Arc::clone(&carriers[me].as_ref().expect("a running thread has a carrier").baton);
        drop(carriers);
        match next {
            NextThread::Thread(slot) => self.pass_baton(sim, slot, ResumeCommand::Run),
            NextThread::End => self.pass_to_root(),
        }
        let command = mine.wait();
        sim.heartbeat.bind_to_current_thread();
        command
    }

    pub(crate) fn resume_and_finish(&self, sim: &Sim, slot: Slot, command: ResumeCommand) -> bool {
        self.pass_baton(sim, slot, command);
        self.root_baton.wait();
        sim.scheduler.borrow_mut().threads.find(slot).is_none()
    }

    /// Hands the baton to a thread, and starts the thread if it is new.
    fn pass_baton(&self, sim: &Sim, slot: Slot, command: ResumeCommand) {
        let job = sim.scheduler.borrow_mut().threads.get(slot).job.take();
        if let Some(job) = job {
            let size = sim.scheduler.borrow_mut().threads.get(slot).stack_size.max(*STACK_SIZE);
            let idle_carriers =
                if size == *STACK_SIZE { self.idle_carriers.borrow_mut().pop() } else { None };
            let carrier = idle_carriers.unwrap_or_else(|| start_carrier(sim, size));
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
        self.idle_carriers.borrow_mut().push(carrier);
        let next = {
            let mut scheduler = sim.scheduler.borrow_mut();
            scheduler.finish(slot);
            scheduler.pick_next()
        };
        match next {
            NextThread::Thread(next) => self.pass_baton(sim, next, ResumeCommand::Run),
            NextThread::End => self.pass_to_root(),
        }
    }

    /// Hands the baton to the root. Clones the `Arc` first, because the root may free the
    /// simulation before this returns.
    fn pass_to_root(&self) {
        let root_baton = Arc::clone(&self.root_baton);
        root_baton.hand_over(ResumeCommand::Run);
    }

    /// Stops the idle carrier threads.
    pub(crate) fn release_resources(&self) {
        for carrier in self.idle_carriers.take() {
            carrier.baton.hand_over(ResumeCommand::Run); // Without a task the carrier ends.
        }
    }
}

fn start_carrier(sim: &Sim, stack_size: usize) -> CarrierThread {
    let baton = Baton::new();
    let task = Arc::new(Mutex::new(None));
    let carrier = CarrierThread { baton: Arc::clone(&baton), task: Arc::clone(&task) };
    let sim = SimPointer(sim);
    let printer = crate::output::printer();
    thread::Builder::new()
        .name("simulated".into())
        .stack_size(stack_size)
        .spawn(move || {
            let sim = sim;
            crate::output::set_printer(printer);
            loop {
                let first = baton.wait();
                let Some((slot, job)) = task.lock().take() else { return };
                set_current_sim(sim.0);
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
                set_current_sim(std::ptr::null());
            }
        })
        .expect("the operating system can start a thread");
    carrier
}

/// A pointer to the simulation that can be sent to a carrier thread.
struct SimPointer(*const Sim);

// SAFETY: only the thread that holds the baton dereferences the pointer.
unsafe impl Send for SimPointer {}
