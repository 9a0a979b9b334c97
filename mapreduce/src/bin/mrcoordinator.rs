//! `mrcoordinator`: assigns a job's tasks to workers, see [`mapreduce::command::coordinator`].

fn main() -> std::process::ExitCode {
    mapreduce::command::coordinator()
}
