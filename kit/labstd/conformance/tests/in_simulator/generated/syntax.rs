//! Generates random concurrent programs whose main thread cannot deadlock.
//!
//! Each level of nesting has its own locks, so all threads lock in one order. A wait has a timeout
//! or a partner, except at the end of a detached thread. Processes share nothing.

use std::sync::Arc;
use std::time::Duration;

use real_rand::RngExt;
use real_rand::rngs::StdRng;

pub(super) const MAX_DEPTH: usize = 4;
pub(super) const CHANNEL_CAPACITIES: [Option<usize>; 4] = [Some(0), Some(1), Some(2), None];

pub(super) type Block = Arc<[Statement]>;

/// An index into [`CHANNEL_CAPACITIES`].
type ChannelIndex = usize;

#[derive(Debug)]
pub(super) enum Statement {
    Sleep(Duration),
    Wait(Duration),
    Notify,
    /// Sends a message with this destructor.
    Send(ChannelIndex, Duration, Block),
    Receive(ChannelIndex, Duration),
    Select(ChannelIndex, ChannelIndex, Duration),
    /// Ends the process, unless it is the test's.
    Exit,
    /// Shuts down like an RPC on a closed network, except in the test's own process.
    ShutDown,
    Lock(usize, Block),
    ReadLock(usize, Block),
    WriteLock(usize, Block),
    /// Runs the first block while a value with the second as its destructor is alive.
    Defer(Block, Block),
    /// Stores a value with this destructor in a thread-local variable.
    SetThreadLocal(Block),
    /// Runs both blocks in parallel, and joins.
    Spawn(Block, Block),
    /// Runs the block on a scoped thread, and waits for a condition variable that it notifies.
    AwaitSignal(Block),
    /// Runs the second block while it owns a worker that runs the first. A destructor sends the
    /// worker its last message, and joins it.
    Worker(ChannelIndex, Block, Block),
    /// Two producers run the block between their sends to two consumers.
    Pipeline(ChannelIndex, Block),
    /// Starts a thread that runs the block, and then may wait forever in one of four ways.
    Detach(Block, ChannelIndex, u8),
    Process {
        main: Block,
        /// The destructor of the state that the process owns.
        destructor: Block,
        is_server: bool,
        crash_after: Option<Duration>,
    },
}

pub(super) fn random_block(rng: &mut StdRng, levels: usize) -> Block {
    (0..rng.random_range(1..=3)).map(|_| random_statement(rng, levels)).collect()
}

fn random_statement(rng: &mut StdRng, levels: usize) -> Statement {
    let channel = rng.random_range(0..CHANNEL_CAPACITIES.len());
    // An operation takes a microsecond, so short timeouts expire while other threads are busy.
    let longest = [0, 5_000, 100_000, 10_000_000][rng.random_range(0..4)];
    let time = Duration::from_nanos(rng.random_range(0..=longest));
    let inner = levels.saturating_sub(1);
    match rng.random_range(0..if levels == 0 { 7 } else { 23 }) {
        0 => Statement::Sleep(time),
        1 => Statement::Wait(time),
        2 => Statement::Notify,
        3 => Statement::Send(channel, time, Block::default()),
        4 => Statement::Receive(channel, time),
        5 if rng.random_bool(0.2) => Statement::Exit,
        5 if rng.random_bool(0.2) => Statement::ShutDown,
        5 | 6 => Statement::Select(channel, rng.random_range(0..CHANNEL_CAPACITIES.len()), time),
        // Any thread may drop a message, so its destructor must not take the locks of a level.
        7 => Statement::Send(channel, time, random_block(rng, 0)),
        8 => Statement::Lock(inner, random_block(rng, inner)),
        9 => Statement::ReadLock(inner, random_block(rng, inner)),
        10 => Statement::WriteLock(inner, random_block(rng, inner)),
        11 | 12 => Statement::Defer(random_block(rng, inner), random_block(rng, inner)),
        13 => Statement::SetThreadLocal(random_block(rng, inner)),
        14 => Statement::Spawn(random_block(rng, inner), random_block(rng, inner)),
        15 => Statement::AwaitSignal(random_block(rng, inner)),
        16 => Statement::Pipeline(channel, random_block(rng, inner)),
        17..=19 => Statement::Detach(random_block(rng, inner), channel, rng.random_range(0..4)),
        20 => Statement::Worker(channel, random_block(rng, inner), random_block(rng, inner)),
        _ => Statement::Process {
            main: random_block(rng, inner),
            destructor: random_block(rng, inner),
            is_server: rng.random(),
            crash_after: rng.random_bool(0.5).then_some(time),
        },
    }
}
