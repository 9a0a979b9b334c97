//! The tools for the labs; each program is a module.

#![cfg_attr(not(feature = "grade"), allow(dead_code, reason = "the other features use the rest"))]

#[cfg(feature = "dstest")]
pub mod bughunt;
mod cargo;
#[cfg(feature = "dstest")]
mod copies;
#[cfg(feature = "dslogs")]
pub mod dslogs;
#[cfg(feature = "dstest")]
pub mod dstest;
#[cfg(feature = "dstest")]
mod explain;
mod go_times;
#[cfg(feature = "dstest")]
pub mod handbook;
#[cfg(feature = "lab")]
pub mod lab;
#[cfg(feature = "dstest")]
mod platform;
#[cfg(feature = "lab")]
mod root;
#[cfg(feature = "dstest")]
mod sandbox;
#[cfg(feature = "dstest")]
pub mod test_mr;
