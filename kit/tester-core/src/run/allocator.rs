//! A counting allocator, for tests that measure memory.
//!
//! A failed run never frees its servers, and libtest copies and frees the output of one test during
//! the next. So the heap's size says little about a run. Instead, each block has a header with its
//! owner: the number of the run that has allocated it.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::ptr::null_mut;
use std::sync::atomic::{AtomicIsize, AtomicUsize, Ordering::Relaxed};

/// The number of bytes allocated and not freed. A server's process reports it to the test, and
/// does not know the name of its allocator.
static LIVE_BYTES: AtomicUsize = AtomicUsize::new(0);

/// The owner of the blocks that belong to no run.
const NO_RUN: usize = 0;

static CURRENT_RUN: AtomicUsize = AtomicUsize::new(NO_RUN);

/// The part of [`LIVE_BYTES`] that this run owns. It is signed, because a thread of the previous
/// run may free a block just as this one begins.
static RUN_BYTES: AtomicIsize = AtomicIsize::new(0);

thread_local! {
    /// Whether the new blocks of this thread belong to no run.
    static IS_OUTSIDE_RUN: Cell<bool> = const { Cell::new(false) };
}

/// Begins to count a new run. A run has its own threads, so the calling thread stays outside.
pub fn begin_run() {
    IS_OUTSIDE_RUN.set(true);
    CURRENT_RUN.fetch_add(1, Relaxed);
    RUN_BYTES.store(0, Relaxed);
}

/// Calls `work` without charging its allocations to a run. It must perform no labrt operation.
pub fn outside_run(work: impl FnOnce()) {
    let was_outside = IS_OUTSIDE_RUN.replace(true);
    work();
    IS_OUTSIDE_RUN.set(was_outside);
}

/// Returns the number of bytes that the current run has allocated and not freed, if one has begun.
pub(crate) fn run_bytes() -> Option<usize> {
    let bytes = RUN_BYTES.load(Relaxed).max(0).cast_unsigned();
    (CURRENT_RUN.load(Relaxed) != NO_RUN).then_some(bytes)
}

/// Returns the number of bytes on the heap, if the program has a [`CountingAllocator`].
pub fn live_bytes() -> usize {
    LIVE_BYTES.load(Relaxed)
}

/// The system's allocator with counters. A test binary that measures memory
/// installs it:
///
/// ```
/// #[global_allocator]
/// static ALLOCATOR: tester::CountingAllocator = tester::CountingAllocator::new();
///
/// let before = ALLOCATOR.live_bytes();
/// let long = vec![0_u8; 10_000];
/// assert!(ALLOCATOR.live_bytes() >= before + long.len());
/// drop(long);
/// assert!(ALLOCATOR.live_bytes() < ALLOCATOR.peak_bytes());
/// ```
#[derive(Debug, Default)]
pub struct CountingAllocator {
    peak: AtomicUsize,
}

impl CountingAllocator {
    /// Creates an allocator with all counts at zero.
    pub const fn new() -> Self {
        CountingAllocator { peak: AtomicUsize::new(0) }
    }

    /// The number of bytes on the heap that the process uses now.
    pub fn live_bytes(&self) -> usize {
        live_bytes()
    }

    /// The largest number of bytes on the heap that the process has used at one time.
    pub fn peak_bytes(&self) -> usize {
        self.peak.load(Relaxed)
    }

    fn add(&self, owner: usize, bytes: usize) {
        let live = LIVE_BYTES.fetch_add(bytes, Relaxed) + bytes;
        self.peak.fetch_max(live, Relaxed);
        if owner == CURRENT_RUN.load(Relaxed) {
            RUN_BYTES.fetch_add(bytes.cast_signed(), Relaxed);
        }
    }

    fn subtract(&self, owner: usize, bytes: usize) {
        LIVE_BYTES.fetch_sub(bytes, Relaxed);
        if owner == CURRENT_RUN.load(Relaxed) {
            RUN_BYTES.fetch_sub(bytes.cast_signed(), Relaxed);
        }
    }
}

/// Returns the layout of a block with its header, and the offset of the contents. The offset
/// depends only on the alignment.
fn with_header(size: usize, align: usize) -> Option<(Layout, usize)> {
    Layout::new::<usize>().extend(Layout::from_size_align(size, align).ok()?).ok()
}

// SAFETY: the system's allocator makes each block, and gets it back with the same layout. The
// contents are aligned and lie behind the header. Counting does not allocate and cannot panic.
unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let Some((whole, offset)) = with_header(layout.size(), layout.align()) else {
            return null_mut();
        };
        // The first allocation comes from the main thread, where libtest collects the results.
        if live_bytes() == 0 {
            IS_OUTSIDE_RUN.set(true);
        }
        let owner = if IS_OUTSIDE_RUN.get() { NO_RUN } else { CURRENT_RUN.load(Relaxed) };
        // SAFETY: `whole` is not empty, begins with a `usize`, and contains `offset`.
        unsafe {
            let block = System.alloc(whole);
            if block.is_null() {
                return block;
            }
            block.cast::<usize>().write(owner);
            self.add(owner, layout.size());
            block.add(offset)
        }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        // SAFETY: this allocator has returned the pointer for this layout, so it has a header.
        unsafe {
            let (whole, offset) = with_header(layout.size(), layout.align()).unwrap_unchecked();
            let block = pointer.sub(offset);
            self.subtract(block.cast::<usize>().read(), layout.size());
            System.dealloc(block, whole);
        }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, new_size: usize) -> *mut u8 {
        let Some((new, offset)) = with_header(new_size, layout.align()) else { return null_mut() };
        // SAFETY: as in `dealloc`. `new` is a valid layout with the same alignment.
        unsafe {
            let (old, _) = with_header(layout.size(), layout.align()).unwrap_unchecked();
            let block = System.realloc(pointer.sub(offset), old, new.size());
            if block.is_null() {
                return block;
            }
            let owner = block.cast::<usize>().read();
            // Add before subtracting: both copies may exist at once, and the peak must count both.
            self.add(owner, new_size);
            self.subtract(owner, layout.size());
            block.add(offset)
        }
    }
}
