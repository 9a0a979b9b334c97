//! `lab` with all its commands, see [`scripts::lab`].

fn main() -> std::process::ExitCode {
    scripts::lab::main()
}
