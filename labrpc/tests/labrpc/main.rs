//! The tests of labrpc.
//!
//! `course` and `labgob` are the tests of the course; the others are new. To
//! run all tests except `trace` under the real clock, use
//! `LAB_CLOCK=real cargo test -p labrpc`.

mod cleanup;
mod codec;
mod course;
mod examples;
mod fidelity;
mod fixture;
mod junk_server;
mod labgob;
mod manual;
mod mistakes;
mod request_limit;
mod services;
mod sockets;
mod time_limits;
mod trace;
mod work;
