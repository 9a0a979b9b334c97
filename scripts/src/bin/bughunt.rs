//! `bughunt`: checks that the tests catch seeded bugs, see [`scripts::bughunt`].

fn main() -> std::process::ExitCode {
    scripts::bughunt::main()
}
