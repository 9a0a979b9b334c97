//! The `bench` command: runs clerks at full speed, and checks their history with porcupine.
//!
//! It first overwrites every key, then runs the measured operations, optionally killing nodes.
//! Finally it reads every key, so that a lost write shows up in the history.

mod history;
mod kills;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use anyhow::{Context, Error, Result, bail};
use labrt::sync::Mutex;
use labrt::time::{Duration, Instant};
use labrt::{channel, thread};
use porcupine::{Text, TextPool};

use crate::clerks::ClerkError;
use crate::client::Caller;
use crate::cluster::{Cluster, POLL_INTERVAL};
use crate::lab::{Clerk, Reply, Request};
use crate::options::BenchOptions;
pub(crate) use history::{CompletedOp, check};

/// The state that the clients of a benchmark share.
struct SharedState {
    options: BenchOptions,
    has_versions: bool,
    started: Instant,
    completed_ops: AtomicU64,
    /// Starts at a random number, so that no two runs write the same value.
    next_value: AtomicU64,
    is_finished: AtomicBool,
    /// Deduplicates read values. Otherwise each get would keep a copy of all earlier appends.
    value_pool: Mutex<TextPool>,
}

/// One clerk and its operations.
struct Client {
    number: usize,
    shared: Arc<SharedState>,
    clerk: Clerk,
    entries: Vec<CompletedOp>,
}

impl Client {
    fn call(&mut self, key: u32, request: Request) -> &Reply {
        let name = history::key_name(key);
        let start = self.shared.started.elapsed();
        let mut reply = (self.clerk)(&name, &request);
        let end = self.shared.started.elapsed();
        let value = match &mut reply {
            Reply::Value(value, _) => {
                self.shared.value_pool.lock().share(&name, &std::mem::take(value))
            }
            _ => Text::EMPTY,
        };
        self.shared.completed_ops.fetch_add(1, Relaxed);
        let client = self.number;
        self.entries.push(CompletedOp { client, key, request, reply, value, start, end });
        &self.entries[self.entries.len() - 1].reply
    }

    fn new_value(&self) -> String {
        let number = format!("{:x};", self.shared.next_value.fetch_add(1, Relaxed));
        let BenchOptions { value_size, append, .. } = self.shared.options;
        let size = value_size.unwrap_or(if append { 16 } else { 256 });
        let padding = ".".repeat(size as usize - number.len());
        number + &padding
    }

    fn put(&mut self, key: u32) {
        let version =
            if self.shared.has_versions { self.call(key, Request::Get).version() } else { 0 };
        self.call(key, Request::Put(self.new_value(), version));
    }

    /// The keys that this client writes at the start, and reads at the end.
    fn assigned_keys(&self) -> impl Iterator<Item = u32> + use<> {
        (self.number as u32..self.shared.options.keys).step_by(self.shared.options.clients.into())
    }

    fn init_keys(&mut self) {
        self.assigned_keys().for_each(|key| self.put(key));
        // These gets read values that predate the history.
        self.entries.retain(|entry| entry.request != Request::Get);
    }

    fn run_workload(&mut self) {
        let mut rng = labrt::rng();
        while !self.shared.is_finished.load(Relaxed) {
            let key = rng.below(self.shared.options.keys.into()) as u32;
            if rng.chance(self.shared.options.reads.into(), 100) {
                self.call(key, Request::Get);
            } else if self.shared.options.append {
                self.call(key, Request::Append(self.new_value()));
            } else {
                self.put(key);
            }
        }
    }

    fn read_assigned_keys(&mut self) {
        self.assigned_keys().for_each(|key| _ = self.call(key, Request::Get));
    }
}

/// Monitors the progress of a benchmark's clients. Dropping it stops them.
struct ProgressMonitor<'a> {
    cluster: &'a Cluster,
    shared: Arc<SharedState>,
    callers: Vec<Arc<Caller>>,
    /// The benchmark fails if no operation completes for this long.
    timeout: Duration,
}

impl ProgressMonitor<'_> {
    /// Runs each job on a thread, and `meanwhile` on this one. Collects the returned clients.
    fn run_phase(
        &self,
        jobs: impl Iterator<Item = impl FnOnce() -> Client + Send + 'static>,
        meanwhile: impl FnOnce() -> Result<()>,
    ) -> Result<Vec<Client>> {
        let (done, results) = channel::unbounded();
        for job in jobs {
            let done = done.clone();
            thread::go("bench", move || _ = done.send(labrt::catch_panic(job)));
        }
        let failure = meanwhile().err();
        let mut clients = Vec::new();
        loop {
            // Report a clerk's panic first: it explains why the wait timed out.
            while let Ok(result) = results.try_recv() {
                let panicked =
                    |text| self.cluster.clerk_error(ClerkError::Panicked(text), self.timeout);
                clients.push(result.map_err(panicked)?);
            }
            if let Some(error) = failure {
                return Err(error);
            }
            if clients.len() == self.callers.len() {
                return Ok(clients);
            }
            self.await_progress(|| !results.is_empty())?;
        }
    }

    /// Waits until one more operation completes, or `is_done` returns true.
    fn await_progress(&self, is_done: impl Fn() -> bool) -> Result<()> {
        let (started, before) = (Instant::now(), self.shared.completed_ops.load(Relaxed));
        while self.shared.completed_ops.load(Relaxed) == before && !is_done() {
            if started.elapsed() > self.timeout {
                return Err(self.cluster.clerk_error(ClerkError::TimedOut, self.timeout));
            }
            thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }
}

impl Drop for ProgressMonitor<'_> {
    fn drop(&mut self) {
        self.callers.iter().for_each(|caller| caller.cancel());
    }
}

/// Returns one job per client, which calls `step` on that client.
fn client_jobs(
    clients: Vec<Client>,
    step: fn(&mut Client),
) -> impl Iterator<Item = impl FnOnce() -> Client + Send> {
    clients.into_iter().map(move |mut client| {
        move || {
            step(&mut client);
            client
        }
    })
}

/// Runs a benchmark, and returns its report.
pub(crate) fn run(cluster: &Cluster, options: &BenchOptions, timeout: Duration) -> Result<String> {
    let (layout, lab) = (&cluster.layout, cluster.layout.lab);
    let _guard = cluster.bench_lock.try_lock().context("another benchmark runs on this cluster")?;
    if options.append && lab.has_versions {
        bail!("{} has no append", lab.name);
    } else if options.kills > 0 {
        drop(cluster.processes()?);
    }
    let shared = Arc::new(SharedState {
        options: options.clone(),
        has_versions: lab.has_versions,
        started: Instant::now(),
        completed_ops: AtomicU64::new(0),
        next_value: AtomicU64::new(labrt::rng().below(1 << 48)),
        is_finished: AtomicBool::new(false),
        value_pool: Mutex::default(),
    });
    let callers = (0..options.clients).map(|_| Caller::for_clerk(layout)).collect();
    let monitor = ProgressMonitor { cluster, shared: Arc::clone(&shared), callers, timeout };
    let new_clients = monitor.callers.iter().enumerate().map(|(number, caller)| {
        let (shared, ends) = (Arc::clone(&shared), caller.client_ends(layout));
        move || Client { number, shared, clerk: (lab.clerk)(ends), entries: Vec::new() }
    });
    let clients = monitor.run_phase(new_clients, || Ok(()))?;
    let clients = monitor.run_phase(client_jobs(clients, Client::init_keys), || Ok(()))?;
    let (from, mut kills) = (shared.started.elapsed(), String::new());
    let clients = monitor.run_phase(client_jobs(clients, Client::run_workload), || {
        kills = kills::run(&monitor)?;
        thread::sleep((from + options.seconds).saturating_sub(shared.started.elapsed()));
        shared.is_finished.store(true, Relaxed);
        Ok(())
    })?;
    let to = shared.started.elapsed();
    let clients = monitor.run_phase(client_jobs(clients, Client::read_assigned_keys), || Ok(()))?;
    let entries: Vec<CompletedOp> = clients.into_iter().flat_map(|client| client.entries).collect();
    let stats = format_stats(&entries, from, to);
    let verdict = check(entries, lab.has_versions, &cluster.data_dir.0.join("history.html"))?;
    layout
        .nodes()
        .find_map(|node| cluster.crash_reason(node))
        .map_or(Ok(()), Err)
        .map_err(Error::msg)?;
    let build =
        if cfg!(debug_assertions) { "this build is not optimised: see --release\n" } else { "" };
    Ok(format!("{stats}{kills}{verdict}{build}"))
}

/// Formats the throughput and latency of the operations invoked during `from..to`.
pub(crate) fn format_stats(entries: &[CompletedOp], from: Duration, to: Duration) -> String {
    let measured = || entries.iter().filter(|entry| (from..to).contains(&entry.start));
    let mut latencies: Vec<Duration> = measured().map(|entry| entry.end - entry.start).collect();
    let mut returns: Vec<Duration> = measured().map(|entry| entry.end).chain([from]).collect();
    latencies.sort_unstable();
    returns.sort_unstable();
    let (count, time) = (latencies.len(), (returns[returns.len() - 1] - from).as_secs_f64());
    let Some(pause) = returns.array_windows().map(|&[first, next]| next - first).max() else {
        return "0 operations\n".to_owned();
    };
    let percentile = |percent: usize| latencies[(count * percent).div_ceil(100) - 1];
    let (rate, p50, p99) = (count as f64 / time, percentile(50), percentile(99));
    format!(
        "{count} operations in {time:.1} s: {rate:.0} per second\n\
         latency: p50 {p50:.1?}, p99 {p99:.1?}; longest time without service: {pause:.1?}\n"
    )
}
