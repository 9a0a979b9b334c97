//! The cases with labstd, outside any run: as in a server of `lab cluster`.

#[macro_use]
extern crate labstd as std;
extern crate rand as rand08;

mod cases;
#[path = "cases/panics.rs"]
mod panics;
#[path = "cases/recent.rs"]
mod recent;

fn check(case: fn()) {
    case();
}
