//! `bughunt`: checks that the tests catch seeded bugs, see [`staff::bughunt`].

fn main() -> std::process::ExitCode {
    staff::bughunt::main()
}
