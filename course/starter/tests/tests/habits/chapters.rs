//! The examples of the labs' chapters.

use std::collections::{HashMap, VecDeque};
use std::io::{self, Write};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use std::{fs, thread};

use crossbeam_channel::{Receiver, Sender, bounded, select, unbounded};
use parking_lot::{Condvar, Mutex};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tester::{ms, test_in_virtual_time};

use crate::check_examples;

#[test]
fn every_example_of_a_chapter_is_in_this_file() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../book/src/labs");
    let mut count = 0;
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_some_and(|extension| extension == "md") {
            let chapter = fs::read_to_string(path).unwrap();
            count += check_examples(&chapter, include_str!("chapters.rs"));
        }
    }
    assert!(count >= 7, "a chapter has lost its Rust example");
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Work {
    Map { number: usize, file: String, n_reduce: usize },
    Wait,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct AskReply {
    pub work: Work,
}

#[test]
fn a_reply_with_a_nested_type_crosses_the_network() {
    let work = Work::Map { number: 2, file: "a.txt".to_owned(), n_reduce: 10 };
    let reply: AskReply =
        labrpc::codec::decode(&labrpc::codec::encode(&AskReply { work })).unwrap();
    assert!(matches!(reply.work, Work::Map { number: 2, n_reduce: 10, .. }));
}

fn save_note(folder: &Path, text: &str) -> io::Result<()> {
    // A rename works only within one file system, so use the same folder.
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    file.write_all(text.as_bytes())?;
    file.persist(folder.join("note.txt"))?; // Renames the file.
    Ok(())
}

#[test]
fn a_note_replaces_the_old_one_and_leaves_no_temporary_file() {
    let folder = tempfile::tempdir().unwrap();
    save_note(folder.path(), "old").unwrap();
    save_note(folder.path(), "new").unwrap();
    assert_eq!(fs::read_to_string(folder.path().join("note.txt")).unwrap(), "new");
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
}

struct Search {
    state: Mutex<State>,
}

struct State {
    product: String,
    prices: Vec<u32>,
}

impl Search {
    fn ask_shops(self: &Arc<Self>, state: &State, ask: fn(usize, &str) -> Option<u32>) {
        for shop in 0..3 {
            let search = Arc::clone(self);
            let product = state.product.clone();
            thread::spawn(move || {
                // The call can take seconds, so this thread does not hold the lock yet.
                let Some(price) = ask(shop, &product) else { return };
                let mut state = search.state.lock();
                // During the call, the user may have chosen a different product.
                if state.product == product {
                    state.prices.push(price);
                }
            });
        }
    }
}

#[test]
fn a_late_price_of_an_earlier_product_does_not_count() {
    test_in_virtual_time("Test: parallel calls", |_| {
        let state = Mutex::new(State { product: "tea".into(), prices: Vec::new() });
        let search = Arc::new(Search { state });
        search.ask_shops(&search.state.lock(), |shop, _| {
            thread::sleep(ms([300, 100, 100][shop]));
            Some(7)
        });
        thread::sleep(ms(150));
        search.state.lock().product = "milk".into();
        thread::sleep(ms(500));
        assert_eq!(search.state.lock().prices, [7, 7]);
    });
}

#[derive(Default)]
struct Printer {
    queue: Mutex<VecDeque<String>>,
    changed: Condvar,
    dead: AtomicBool,
}

impl Printer {
    fn run(&self, paper: &Sender<String>) {
        let mut queue = self.queue.lock();
        while !self.dead.load(Ordering::Relaxed) {
            if let Some(page) = queue.pop_front() {
                drop(queue); // A send can wait, so release the lock first.
                let _ = paper.send(page);
                queue = self.queue.lock();
            } else {
                self.changed.wait(&mut queue); // Releases the lock while it sleeps.
            }
        }
    }

    fn kill(&self) {
        self.dead.store(true, Ordering::Relaxed);
        let _queue = self.queue.lock();
        self.changed.notify_all();
    }
}

#[test]
fn a_printer_wakes_for_a_page_and_for_its_kill() {
    test_in_virtual_time("Test: waiting thread", |_| {
        let printer = Printer::default();
        let (paper, printed) = bounded(0);
        thread::scope(|scope| {
            scope.spawn(|| printer.run(&paper));
            thread::sleep(ms(100));
            printer.queue.lock().push_back("page".into());
            printer.changed.notify_all();
            assert_eq!(printed.recv().unwrap(), "page");
            thread::sleep(ms(100));
            printer.kill();
        });
    });
}

struct Kitchen {
    orders: Vec<String>,
    waiting: HashMap<usize, Sender<String>>,
}

fn order(kitchen: &Mutex<Kitchen>, dish: String) -> Option<String> {
    let (sender, receiver) = bounded(1);
    let mut state = kitchen.lock();
    let ticket = state.orders.len();
    state.orders.push(dish);
    state.waiting.insert(ticket, sender); // Before the cook can see the order.
    drop(state); // Otherwise `serve` could never get the lock.
    receiver.recv().ok() // `None` if the sender is dropped without a meal.
}

fn serve(kitchen: &Mutex<Kitchen>, ticket: usize, meal: String) {
    if let Some(sender) = kitchen.lock().waiting.remove(&ticket) {
        let _ = sender.send(meal); // Fails if the guest no longer waits.
    }
}

#[test]
fn a_guest_waits_for_the_meal_or_for_the_end_of_the_order() {
    test_in_virtual_time("Test: waiting handler", |_| {
        let kitchen = Mutex::new(Kitchen { orders: Vec::new(), waiting: HashMap::new() });
        thread::scope(|scope| {
            scope.spawn(|| {
                thread::sleep(ms(100));
                serve(&kitchen, 0, "hot soup".into());
                thread::sleep(ms(100));
                kitchen.lock().waiting.clear();
            });
            assert_eq!(order(&kitchen, "soup".into()).as_deref(), Some("hot soup"));
            assert_eq!(order(&kitchen, "cake".into()), None);
        });
    });
}

fn pack<T: Serialize>(id: u64, value: &T) -> Vec<u8> {
    labrpc::codec::encode(&(id, value)) // A reference is encoded like its value.
}

fn unpack<T: DeserializeOwned>(bytes: &[u8]) -> (u64, T) {
    labrpc::codec::decode(bytes).expect("`pack` encoded these bytes")
}

#[test]
fn a_borrowed_value_is_decoded_as_an_owned_one() {
    let dish = "soup".to_owned();
    assert_eq!(unpack::<String>(&pack(7, &dish)), (7, dish));
}

fn wait_for_mail(look: impl Fn() -> bool, dead: &AtomicBool) -> bool {
    let mut pause = Duration::from_millis(10);
    while !dead.load(Ordering::Relaxed) {
        if look() {
            return true;
        }
        thread::sleep(pause);
        pause = (2 * pause).min(Duration::from_millis(100));
    }
    false
}

#[test]
fn polling_slows_down_to_a_limit_and_ends_after_a_kill() {
    test_in_virtual_time("Test: polling", |_| {
        let start = Instant::now();
        assert!(wait_for_mail(|| start.elapsed() > ms(200), &AtomicBool::new(false)));
        // The pauses take 10 + 20 + 40 + 80 + 100 ms.
        assert!((ms(250)..ms(280)).contains(&start.elapsed()));
        assert!(!wait_for_mail(|| false, &AtomicBool::new(true)));
    });
}

fn deliver(parcels: Vec<u64>, new_vans: &Receiver<char>, drive: fn(char, u64)) {
    let (park, parked) = unbounded::<char>();
    let wait_for_van = || {
        select! {
            recv(new_vans) -> van => van.unwrap(),
            recv(parked) -> van => van.unwrap(),
        }
    };
    // The scope ends when all its threads have ended.
    thread::scope(|scope| {
        for parcel in parcels {
            let van = wait_for_van();
            let park = park.clone();
            scope.spawn(move || {
                drive(van, parcel);
                park.send(van).unwrap();
            });
        }
    });
}

#[test]
fn two_vans_deliver_five_parcels_in_three_trips() {
    test_in_virtual_time("Test: free workers", |_| {
        let (hire, new_vans) = unbounded();
        hire.send('a').unwrap();
        hire.send('b').unwrap();
        let start = Instant::now();
        deliver(vec![100; 5], &new_vans, |_, millis| thread::sleep(ms(millis)));
        assert!((ms(300)..ms(350)).contains(&start.elapsed()));
    });
}
