//! The command `bench`: clerks call the store as fast as they can, and porcupine checks what they
//! have seen.
//!
//! First each key gets a new value. Then the measured operations run, perhaps with kills. At the
//! end each key is read, so that the history shows a lost write.

mod history;
mod kills;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use anyhow::{Context, Error, Result, bail};
use labrt::sync::Mutex;
use labrt::time::{Duration, Instant};
use labrt::{channel, thread};
use porcupine::{Text, TextPool};

use crate::clerks::NoResult;
use crate::cluster::{Cluster, POLL};
use crate::lab::{Clerk, Reply, Request};
use crate::link::Caller;
use crate::options::Load;
pub(crate) use history::{Entry, check};

/// What the clients of a benchmark share.
struct Run {
    load: Load,
    has_versions: bool,
    begin: Instant,
    /// The number of operations that have returned.
    returned: AtomicU64,
    /// The number of values so far. It starts at random, so no two runs write the same value.
    values: AtomicU64,
    is_over: AtomicBool,
    /// Each get of a key that grows would otherwise keep a copy of all its appends.
    pool: Mutex<TextPool>,
}

/// One clerk and its operations.
struct Client {
    number: usize,
    run: Arc<Run>,
    clerk: Clerk,
    entries: Vec<Entry>,
}

impl Client {
    fn call(&mut self, key: u32, request: Request) -> &Reply {
        let name = history::key_name(key);
        let call = self.run.begin.elapsed();
        let mut reply = (self.clerk)(&name, &request);
        let ret = self.run.begin.elapsed();
        let read = match &mut reply {
            Reply::Value(value, _) => self.run.pool.lock().share(&name, &std::mem::take(value)),
            _ => Text::EMPTY,
        };
        self.run.returned.fetch_add(1, Relaxed);
        self.entries.push(Entry { client: self.number, key, request, reply, read, call, ret });
        &self.entries[self.entries.len() - 1].reply
    }

    fn new_value(&self) -> String {
        let number = format!("{:x};", self.run.values.fetch_add(1, Relaxed));
        let Load { value_size, append, .. } = self.run.load;
        let size = value_size.unwrap_or(if append { 16 } else { 256 });
        let filling = ".".repeat(size as usize - number.len());
        number + &filling
    }

    fn put(&mut self, key: u32) {
        let version =
            if self.run.has_versions { self.call(key, Request::Get).version() } else { 0 };
        self.call(key, Request::Put(self.new_value(), version));
    }

    /// The keys that this client writes at the start, and reads at the end.
    fn own_keys(&self) -> impl Iterator<Item = u32> + use<> {
        (self.number as u32..self.run.load.keys).step_by(self.run.load.clients.into())
    }

    fn prepare(&mut self) {
        self.own_keys().for_each(|key| self.put(key));
        // These gets have seen what was before the history.
        self.entries.retain(|entry| entry.request != Request::Get);
    }

    fn work(&mut self) {
        let mut rng = labrt::rng();
        while !self.run.is_over.load(Relaxed) {
            let key = rng.below(self.run.load.keys.into()) as u32;
            if rng.chance(self.run.load.reads.into(), 100) {
                self.call(key, Request::Get);
            } else if self.run.load.append {
                self.call(key, Request::Append(self.new_value()));
            } else {
                self.put(key);
            }
        }
    }

    fn read_all(&mut self) {
        self.own_keys().for_each(|key| _ = self.call(key, Request::Get));
    }
}

/// Watches the clients of a benchmark. Dropping it ends them.
struct Watch<'a> {
    cluster: &'a Cluster,
    run: Arc<Run>,
    callers: Vec<Arc<Caller>>,
    /// The longest time in which no operation may return.
    limit: Duration,
}

impl Watch<'_> {
    /// Runs each job on a thread, and `meanwhile` on this one. Returns the clients of the jobs.
    fn phase(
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
            // Report a clerk's panic first: it explains why the wait has timed out.
            while let Ok(result) = results.try_recv() {
                let panicked = |text| self.cluster.explain(NoResult::Panicked(text), self.limit);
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

    /// Waits until another operation has returned, or until `is_enough`.
    fn await_progress(&self, is_enough: impl Fn() -> bool) -> Result<()> {
        let (begin, before) = (Instant::now(), self.run.returned.load(Relaxed));
        while self.run.returned.load(Relaxed) == before && !is_enough() {
            if begin.elapsed() > self.limit {
                return Err(self.cluster.explain(NoResult::TimedOut, self.limit));
            }
            thread::sleep(POLL);
        }
        Ok(())
    }
}

impl Drop for Watch<'_> {
    fn drop(&mut self) {
        self.callers.iter().for_each(|caller| caller.abandon());
    }
}

/// Returns a job for each client that does `step` with it.
fn each(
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
pub(crate) fn run(cluster: &Cluster, load: &Load, limit: Duration) -> Result<String> {
    let (layout, lab) = (&cluster.layout, cluster.layout.lab);
    let _alone = cluster.bench.try_lock().context("another benchmark runs on this cluster")?;
    if load.append && lab.has_versions {
        bail!("{} has no append", lab.name);
    } else if load.kills > 0 {
        drop(cluster.processes()?);
    }
    let run = Arc::new(Run {
        load: load.clone(),
        has_versions: lab.has_versions,
        begin: Instant::now(),
        returned: AtomicU64::new(0),
        values: AtomicU64::new(labrt::rng().below(1 << 48)),
        is_over: AtomicBool::new(false),
        pool: Mutex::default(),
    });
    let callers = (0..load.clients).map(|_| Caller::clerk(layout)).collect();
    let watch = Watch { cluster, run: Arc::clone(&run), callers, limit };
    let new_clients = watch.callers.iter().enumerate().map(|(number, caller)| {
        let (run, ends) = (Arc::clone(&run), caller.ends(layout));
        move || Client { number, run, clerk: (lab.clerk)(ends), entries: Vec::new() }
    });
    let clients = watch.phase(new_clients, || Ok(()))?;
    let clients = watch.phase(each(clients, Client::prepare), || Ok(()))?;
    let (from, mut kills) = (run.begin.elapsed(), String::new());
    let clients = watch.phase(each(clients, Client::work), || {
        kills = kills::run(&watch)?;
        thread::sleep((from + load.seconds).saturating_sub(run.begin.elapsed()));
        run.is_over.store(true, Relaxed);
        Ok(())
    })?;
    let to = run.begin.elapsed();
    let clients = watch.phase(each(clients, Client::read_all), || Ok(()))?;
    let entries: Vec<Entry> = clients.into_iter().flat_map(|client| client.entries).collect();
    let figures = figures(&entries, from, to);
    let verdict = check(entries, lab.has_versions, &cluster.home.0.join("history.html"))?;
    layout
        .nodes()
        .find_map(|node| cluster.failure(node))
        .map_or(Ok(()), Err)
        .map_err(Error::msg)?;
    let build =
        if cfg!(debug_assertions) { "this build is not optimised: see --release\n" } else { "" };
    Ok(format!("{figures}{kills}{verdict}{build}"))
}

/// Returns the lines about the operations that were called between two times.
pub(crate) fn figures(entries: &[Entry], from: Duration, to: Duration) -> String {
    let measured = || entries.iter().filter(|entry| (from..to).contains(&entry.call));
    let mut latencies: Vec<Duration> = measured().map(|entry| entry.ret - entry.call).collect();
    let mut returns: Vec<Duration> = measured().map(|entry| entry.ret).chain([from]).collect();
    latencies.sort_unstable();
    returns.sort_unstable();
    let (count, time) = (latencies.len(), (returns[returns.len() - 1] - from).as_secs_f64());
    let Some(pause) = returns.windows(2).map(|pair| pair[1] - pair[0]).max() else {
        return "0 operations\n".to_owned();
    };
    let percentile = |percent: usize| latencies[(count * percent).div_ceil(100) - 1];
    let (rate, p50, p99) = (count as f64 / time, percentile(50), percentile(99));
    format!(
        "{count} operations in {time:.1} s: {rate:.0} per second\n\
         latency: p50 {p50:.1?}, p99 {p99:.1?}; longest time without service: {pause:.1?}\n"
    )
}
