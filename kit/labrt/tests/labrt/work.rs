//! Tests the virtual-time cost and the throttling of saved and sent bytes.

use bytes::Bytes;
use labrt::storage::Persister;
use labrt::time::{Duration, peek};
use labrt::{thread, work};

use crate::modes::{MS, in_real_mode, simulate};

const MIB: usize = 1 << 20;

/// Returns the microseconds that `save` takes beyond the operation of its lock.
fn cost_micros(save: impl FnOnce()) -> u128 {
    let before = peek();
    save();
    (peek() - before).as_micros() - 1
}

#[test]
fn a_save_costs_a_microsecond_for_every_4_kib_that_it_writes() {
    let run = simulate(1, || {
        let (disk, snapshot) = (Persister::new(), Bytes::from(vec![0; 2 * MIB]));
        let append = |kept, bytes| _ = disk.save_delta(b"", kept, None, |log| log.resize(bytes, 0));
        [
            cost_micros(|| disk.save(vec![0; 4095], Bytes::new())),
            cost_micros(|| disk.save(vec![0; MIB], snapshot.clone())),
            cost_micros(|| disk.save(vec![0; MIB], snapshot.clone())),
            cost_micros(|| disk.save(Bytes::new(), snapshot.to_vec())),
            cost_micros(|| disk.save(Bytes::new(), vec![1; 2 * MIB])),
            cost_micros(|| append(0, MIB)),
            cost_micros(|| append(MIB, 4096)),
        ]
    });
    assert_eq!(run.result, Ok([0, 768, 256, 0, 512, 256, 1]));
}

#[test]
fn only_work_beyond_10_mb_per_second_delays_requests() {
    let delay_after_a_minute = |bytes_per_ms| {
        let work = move || {
            work::set_throttling(true);
            for _ in 0..60_000 {
                thread::sleep(MS);
                work::charge(bytes_per_ms);
            }
            work::delay()
        };
        simulate(1, work).result
    };
    assert_eq!(delay_after_a_minute(10_000), Ok(Duration::ZERO));
    assert_eq!(delay_after_a_minute(11_000), Ok(26 * MS));
}

#[test]
fn a_burst_of_30_mb_is_free_and_a_delay_ends_with_the_work() {
    let run = simulate(1, || {
        work::set_throttling(true);
        work::charge(30_000_000);
        let after_burst = work::delay();
        work::charge(1000 * MIB);
        let after_more = work::delay();
        thread::sleep(26 * MS);
        [after_burst, after_more, work::delay()]
    });
    assert_eq!(run.result, Ok([Duration::ZERO, 26 * MS, Duration::ZERO]));
}

#[test]
fn there_is_no_delay_by_default_and_in_real_mode() {
    let delay = || {
        work::charge(1000 * MIB);
        work::delay()
    };
    assert_eq!(simulate(1, delay).result, Ok(Duration::ZERO));
    let throttled = move || (work::set_throttling(true), delay());
    assert_eq!(in_real_mode(throttled), (false, Duration::ZERO));
}
