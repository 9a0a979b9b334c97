//! `lab`: shows students their next step and grades their code, see [`scripts::lab`].

fn main() -> std::process::ExitCode {
    scripts::lab::main()
}
