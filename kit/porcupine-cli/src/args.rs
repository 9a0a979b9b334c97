//! Parses and validates the command line of `porcupine`.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use clap::error::ErrorKind;
use clap::{CommandFactory, Parser};
use porcupine::Limits;

/// The model that a history is checked against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ModelName {
    /// Registers with compare-and-set, for Jepsen's histories.
    Register,
    /// The key/value service of the labs.
    Kv,
}

impl fmt::Display for ModelName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ModelName::Register => "register",
            ModelName::Kv => "kv",
        })
    }
}

/// Checks whether histories are linearizable.
///
/// Exit status: 0 if all histories are linearizable; 1 if a history is not
/// linearizable; 2 if a limit ended the check, if the input is invalid or
/// ambiguous, or if the output cannot be written.
#[derive(Debug, Parser)]
#[command(name = "porcupine", version)]
pub(crate) struct Args {
    /// Files with histories of registers or of a key/value service: EDN, JSON, or Jepsen's
    /// history.txt or jepsen.log. - is the standard input
    #[arg(required = true)]
    pub(crate) files: Vec<PathBuf>,

    /// Model of the histories: register or kv [default: detected from the operations
    /// of each file]
    #[arg(long, value_parser = parse_model)]
    pub(crate) model: Option<ModelName>,

    /// The value of every register before the first write, in EDN: 0, or '"text"'
    #[arg(long, value_name = "VALUE", default_value = "nil", allow_negative_numbers = true)]
    pub(crate) init: String,

    /// Fields of the events that do not matter, such as zone,attempt. An unknown field is an
    /// error, because it may hold a key or a result
    #[arg(long, value_name = "FIELDS", value_delimiter = ',', value_parser = parse_field)]
    pub(crate) ignore: Vec<String>,

    /// Take all operations as those of one register, even if its values look like [key value]
    #[arg(long)]
    pub(crate) one_register: bool,

    /// Take each value as [key value], even if the pairs could be the values of one register
    #[arg(long, conflicts_with = "one_register")]
    pub(crate) independent: bool,

    /// Write an HTML page that shows the history to this file
    #[arg(long, value_name = "FILE")]
    pub(crate) page: Option<PathBuf>,

    /// Check every partition (for kv: every key) to its end, even if an earlier
    /// one is not linearizable
    #[arg(long)]
    full: bool,

    /// Check all keys of a key/value history together. This is slower, and only
    /// useful to test the checker
    #[arg(long)]
    pub(crate) no_partition: bool,

    /// Stop the check after N steps of the model
    #[arg(long, value_name = "N")]
    steps: Option<u64>,

    /// Stop the check when the search uses more than MB megabytes of memory
    #[arg(long, value_name = "MB", default_value_t = 1000)]
    memory: usize,

    /// Stop the check after this time, such as 1.5 (seconds), 45s or 2m
    #[arg(long, value_name = "TIME", value_parser = cli::duration, allow_negative_numbers = true)]
    timeout: Option<Duration>,

    /// Print how many steps the search took. For this the check uses only one core, so
    /// that it takes the same steps in every run; --steps and --json do the same
    #[arg(long)]
    pub(crate) counts: bool,

    /// Print the results as JSON, with the counts of every partition
    #[arg(long)]
    pub(crate) json: bool,
}

impl Args {
    /// Parses the process's arguments. If they are invalid, prints one line and exits with 2.
    pub(crate) fn from_env() -> Args {
        cli::parse_checked(std::env::args_os(), 2, Args::validate)
    }

    /// Rejects arguments that contradict each other.
    fn validate(self) -> Result<Args, clap::Error> {
        if self.page.is_some() && self.files.len() > 1 {
            let message = "--page shows one history: name one file";
            return Err(Args::command().error(ErrorKind::ArgumentConflict, message));
        }
        // Writing through a symlink could overwrite a file that the user did not name.
        if let Some(page) = &self.page
            && page.is_symlink()
        {
            let message = "--page is a symbolic link: name the file itself";
            return Err(Args::command().error(ErrorKind::ArgumentConflict, message));
        }
        // Compare files, because two paths may name the same one. An error counts as false: a page
        // that does not exist yet cannot be the history.
        if let ([file], Some(page)) = (self.files.as_slice(), &self.page)
            && same_file::is_same_file(file, page).unwrap_or(false)
        {
            let message = "--page would replace the history: name another file";
            return Err(Args::command().error(ErrorKind::ArgumentConflict, message));
        }
        Ok(self)
    }

    /// Returns whether to continue after a partition that is not linearizable. A page needs this,
    /// because it shows all partitions.
    pub(crate) fn is_full_check(&self) -> bool {
        self.full || self.page.is_some()
    }

    pub(crate) fn uses_all_cores(&self) -> bool {
        !self.counts && !self.json && self.steps.is_none()
    }

    pub(crate) fn limits(&self) -> Limits {
        let bytes = self.memory.saturating_mul(1_000_000);
        Limits { steps: self.steps, bytes: Some(bytes), time: self.timeout }
    }
}

fn parse_field(text: &str) -> Result<String, String> {
    match text.trim_start_matches(':') {
        "process" | "type" | "f" | "key" | "value" => Err("this field always matters".into()),
        name => Ok(name.to_owned()),
    }
}

fn parse_model(text: &str) -> Result<ModelName, String> {
    match text {
        "register" => Ok(ModelName::Register),
        "kv" => Ok(ModelName::Kv),
        _ => Err("expected register or kv".into()),
    }
}
