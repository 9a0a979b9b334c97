//! `grader`: the commands of `lab` for instructors, see [`staff::grader`].

fn main() -> std::process::ExitCode {
    staff::grader::main()
}
