//! `handbook`: checks the commands and links of the handbook, see [`staff::handbook`].

fn main() -> std::process::ExitCode {
    staff::handbook::main()
}
