//! `mrworker`: runs map and reduce tasks for a coordinator, see [`mapreduce::command::worker`].

fn main() -> std::process::ExitCode {
    mapreduce::command::worker()
}
