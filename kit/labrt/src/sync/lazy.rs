//! A lazily initialized value, with a separate instance for each simulation.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, Mutex, PoisonError};

use super::OnceLock;
use crate::sim::{self, Sim, ThreadOperation};
use crate::unobserved;

/// Like std's `LazyLock`, but every simulation has a value of its own. Otherwise a `static`
/// would make a run depend on the runs before it, and parallel tests would wait for each
/// other's locks. So the closure must be able to run more than once.
///
/// All values live as long as the `LazyLock`, because references to them may outlive their run.
/// So a `static` grows by one value for each run.
pub struct LazyLock<T, F = fn() -> T> {
    init: F,
    real_value: OnceLock<T>,
    /// Whether all simulations use `real_value`, because there is no closure to make another.
    is_shared: bool,
    /// Keyed by simulation id. No entry is ever removed or replaced.
    sim_values: Mutex<BTreeMap<u32, Arc<OnceLock<T>>>>,
}

impl<T, F: Fn() -> T> LazyLock<T, F> {
    /// Creates a value that `init` initializes on first use.
    pub const fn new(init: F) -> Self {
        LazyLock {
            init,
            real_value: OnceLock::new(),
            is_shared: false,
            sim_values: Mutex::new(BTreeMap::new()),
        }
    }

    /// Returns the value, and initializes it if necessary.
    #[track_caller]
    pub fn force(this: &Self) -> &T {
        this.cell().initialize(ThreadOperation::Force, &this.init)
    }

    /// Like [`force`](Self::force), for changing the value.
    #[track_caller]
    pub fn force_mut(this: &mut Self) -> &mut T {
        Self::force(this);
        Self::get_mut(this).expect("the value was just made")
    }
}

impl<T, F> LazyLock<T, F> {
    /// Returns the value if it is initialized.
    #[track_caller]
    pub fn get(this: &Self) -> Option<&T> {
        this.cell().get()
    }

    /// Returns the value if it is initialized.
    pub fn get_mut(this: &mut Self) -> Option<&mut T> {
        let Some(sim) = sim::current().filter(|_| !this.is_shared) else {
            return this.real_value.get_mut();
        };
        let sim_values = this.sim_values.get_mut().unwrap_or_else(PoisonError::into_inner);
        Arc::get_mut(sim_values.get_mut(&sim.id())?).expect("only the map owns a cell").get_mut()
    }

    /// Returns the cell for the caller's simulation.
    fn cell(&self) -> &OnceLock<T> {
        let run = sim::current().map(Sim::id).or(unobserved::peeked_sim_id());
        let Some(run) = run.filter(|_| !self.is_shared) else {
            return &self.real_value;
        };
        let mut sim_values = self.sim_values.lock().unwrap_or_else(PoisonError::into_inner);
        let cell = sim_values.entry(run).or_default();
        // A view sees the value of its run, but must not initialize it.
        if sim::current().is_none() && cell.peek().is_none() {
            return &self.real_value;
        }
        let cell = Arc::as_ptr(cell);
        // SAFETY: the `Arc` keeps the cell in its place when the map grows, and stays in the map
        // until `self` is dropped. A mutable reference to the cell needs one to `self`.
        unsafe { &*cell }
    }
}

impl<T, F: Fn() -> T> Deref for LazyLock<T, F> {
    type Target = T;

    #[track_caller]
    fn deref(&self) -> &T {
        Self::force(self)
    }
}

impl<T, F: Fn() -> T> DerefMut for LazyLock<T, F> {
    #[track_caller]
    fn deref_mut(&mut self) -> &mut T {
        Self::force_mut(self)
    }
}

impl<T> From<T> for LazyLock<T> {
    fn from(value: T) -> Self {
        let empty = Self::new(|| unreachable!("the value is initialized"));
        LazyLock { real_value: value.into(), is_shared: true, ..empty }
    }
}

impl<T: Default> Default for LazyLock<T> {
    fn default() -> Self {
        Self::new(T::default)
    }
}

impl<T: fmt::Debug, F> fmt::Debug for LazyLock<T, F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.cell().peek() {
            Some(value) => f.debug_tuple("LazyLock").field(value).finish(),
            None => f.write_str("LazyLock(<uninit>)"),
        }
    }
}
