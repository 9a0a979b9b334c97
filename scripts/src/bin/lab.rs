//! `lab`: shows students their next step, see [`scripts::lab`].

fn main() -> std::process::ExitCode {
    scripts::lab::main()
}
