//! Checks that code using labrt directly can exchange values with code using the facades.

use std::collections::HashMap;

use crate::run_case;

#[test]
fn labrt_and_the_facades_share_their_types() {
    run_case(|| {
        let (tx, rx): (labrt::channel::Sender<_>, _) = crossbeam_channel::unbounded();
        let mutex: labrt::sync::Mutex<labrt::time::Instant> =
            parking_lot::Mutex::new(std::time::Instant::now());
        let deadline = *mutex.lock();
        assert!(parking_lot::Condvar::new().wait_until(&mut mutex.lock(), deadline).timed_out());
        let sender: labrt::thread::JoinHandle<_> = std::thread::spawn(move || tx.send(1));
        assert_eq!((rx.recv(), sender.join().unwrap()), (Ok(1), Ok(())));
        assert_eq!(rand::Rng::gen_range(&mut labrt::rng(), 4..5), 4);
    });
}

#[test]
fn maps_convert_in_both_directions() {
    let length = |map: &labrt::collections::HashMap<u8, u8>| map.len();
    let map = HashMap::from([(1, 2)]);
    assert_eq!(length(&map), 1);
    let old: labrt::collections::HashMap<u8, u8> = map.clone().into();
    assert_eq!(HashMap::from(old), map);
}

/// crossbeam-channel needs a comma here, but programs for labrt may lack it.
#[test]
fn select_accepts_blocks_from_a_macro() {
    macro_rules! receive_or {
        ($rx:expr, $received:block, $otherwise:block) => {
            labrt::select! { recv($rx) -> _ => $received default => $otherwise }
        };
    }
    assert_eq!(receive_or!(labrt::channel::never::<()>(), { 1 }, { 2 }), 2);
}
