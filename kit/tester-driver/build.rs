//! Uses the build dependencies that `Cargo.toml` lists for their features, so that Cargo does not
//! warn about them.

use std::io::{self, Write};

use {proc_macro2 as _, quote as _, syn as _};

fn main() -> io::Result<()> {
    writeln!(io::stdout(), "cargo::rerun-if-changed=build.rs")
}
