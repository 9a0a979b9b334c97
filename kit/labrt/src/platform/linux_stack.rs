//! Allocates coroutine stacks on Linux, which limits a process's number of memory mappings.
//!
//! A failed run leaks its stacks. If each kept a mapping, later runs would run out. So stacks are
//! carved from large blocks. Only guard pages split a block into several mappings, and these merge
//! again when the guards are removed.

use std::ops::Range;
use std::{io, ptr};

use corosensei::stack::StackPointer;
use parking_lot::Mutex;

use super::guard_size;

const BLOCK_SIZE: usize = 64 << 20;

const READ_WRITE: libc::c_int = libc::PROT_READ | libc::PROT_WRITE;

/// The address ranges that no stack owns. They have no guard page.
static FREE_RANGES: Mutex<Vec<Range<usize>>> = Mutex::new(Vec::new());

/// The addresses of a stack. The first page is its guard.
pub(crate) struct Stack(Range<usize>);

impl Stack {
    /// Creates a stack of at least `size` bytes.
    pub(crate) fn new(size: usize) -> io::Result<Self> {
        let page = guard_size();
        let length = size.saturating_add(page).checked_next_multiple_of(page);
        let stack = Stack(allocate_range(length.ok_or(io::ErrorKind::OutOfMemory)?)?);
        // SAFETY: the page belongs to the new stack.
        match unsafe { libc::mprotect(stack.0.start as *mut _, page, libc::PROT_NONE) } {
            0 => Ok(stack),
            _ => Err(io::Error::last_os_error()),
        }
    }

    /// Removes a stack's guard page, which frees its mappings but keeps its contents.
    ///
    /// # Safety
    ///
    /// The page must be the guard of a stack on which no code runs again.
    pub(crate) unsafe fn remove_guard(page: usize) {
        // SAFETY: see above. If the call fails, the guard stays.
        unsafe { libc::mprotect(page as *mut _, guard_size(), READ_WRITE) };
    }
}

impl Drop for Stack {
    fn drop(&mut self) {
        // SAFETY: a coroutine owns its stack, so none uses this one.
        unsafe {
            libc::madvise(self.0.start as *mut _, self.0.len(), libc::MADV_DONTNEED);
            Self::remove_guard(self.0.start);
        }
        FREE_RANGES.lock().push(self.0.clone());
    }
}

// SAFETY: the range consists of whole pages that only this stack uses, and begins with a guard.
unsafe impl corosensei::stack::Stack for Stack {
    fn base(&self) -> StackPointer {
        StackPointer::new(self.0.end).expect("no mapping is at address 0")
    }

    fn limit(&self) -> StackPointer {
        StackPointer::new(self.0.start).expect("no mapping is at address 0")
    }
}

/// Allocates an address range of this length, from a new block if necessary.
fn allocate_range(length: usize) -> io::Result<Range<usize>> {
    let mut free = FREE_RANGES.lock();
    if let Some(index) = free.iter().rposition(|part| part.len() == length) {
        return Ok(free.swap_remove(index));
    }
    let parts = BLOCK_SIZE.div_ceil(length);
    let block = map_block(parts * length)?;
    for part in 1..parts {
        let start = block + part * length;
        free.push(start..start + length);
    }
    Ok(block..block + length)
}

/// Returns the address of a new block.
fn map_block(length: usize) -> io::Result<usize> {
    let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_NORESERVE;
    // SAFETY: the kernel chooses unused addresses.
    let block = unsafe { libc::mmap(ptr::null_mut(), length, READ_WRITE, flags, -1, 0) };
    if block == libc::MAP_FAILED {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the block is writable, and not shared yet.
    unsafe {
        // With huge pages, each stack would use its whole size.
        libc::madvise(block, length, libc::MADV_NOHUGEPAGE);
        // Parts that are first written after a split do not merge again.
        block.cast::<u8>().add(length - 1).write_volatile(0);
    }
    Ok(block as usize)
}
