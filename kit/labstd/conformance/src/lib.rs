//! Conformance tests for labstd. The files in `tests/cases` are ordinary Rust, and run three times:
//!
//! | test binary | crates | clock |
//! |---|---|---|
//! | `with_real_crates` | std, parking_lot, crossbeam-channel, rand 0.10 and 0.8, lazy_static | real |
//! | `in_real_time` | those of labstd | real |
//! | `in_simulator` | those of labstd | virtual, with many seeds and both engines |
//!
//! The real crates thus validate the expected values. `in_simulator` also tests behaviour that is
//! specific to simulation.
//!
//! An item that would bypass the simulator does not compile:
//!
//! ```compile_fail,E0425
//! extern crate labstd as std;
//! std::thread::sleep_ms(1);
//! ```
//!
//! ```compile_fail,E0432
//! extern crate labstd as std;
//! use rand::rngs::SysRng;
//! ```
//!
//! ```compile_fail,E0432
//! extern crate labstd as std;
//! use parking_lot::RawMutex;
//! ```
//!
//! Neither does a program that std rejects:
//!
//! ```compile_fail,E0277
//! extern crate labstd as std;
//! fn share(_: impl Sync) {}
//! share(std::sync::mpsc::channel::<u8>().1);
//! ```
//!
//! ```compile_fail,E0373
//! extern crate labstd as std;
//! std::thread::scope(|scope| {
//!     let local = 1;
//!     scope.spawn(|| local + 1);
//! });
//! ```
