//! Loads a history from a file, selects its model, and checks it.

use std::io;
use std::path::Path;

use porcupine::kv::{KvModel, WholeKvModel};
use porcupine::log::{History, LogError, RegistersModel};
use porcupine::{
    InOrder, Model, Operation, Page, Report, check_operations, check_operations_on_all_cores,
    check_operations_verbose, explain,
};
use printing::escaped_name;

use crate::args::{Args, ModelName};
use crate::{init_hint, input};

type Operations<M> = Vec<Operation<<M as Model>::Input, <M as Model>::Output>>;

/// A history and its model.
pub(crate) enum HistoryFile {
    /// A history of registers.
    Register(RegistersModel, Operations<RegistersModel>),
    /// A history of a key/value service, to be checked key by key.
    Kv(Operations<KvModel>),
    /// A history of a key/value service, to be checked with all keys together.
    UnpartitionedKv(Operations<WholeKvModel>),
}

impl HistoryFile {
    /// Reads the history in a file. If its keys are a guess, also returns it as the history of one
    /// register. The error is a message of one line.
    pub(crate) fn read(file: &Path, args: &Args) -> Result<(Self, Option<Self>), String> {
        let name = escaped_name(file);
        let text = input::read_text(file)?;
        let mut history = History::parse(&text).map_err(|error| error_text(&name, error))?;
        if history.is_empty() {
            let what = match history.skipped() {
                0 => "so there is nothing to check",
                _ => "only other lines: expected a history in EDN or JSON, or a log of Jepsen",
            };
            return Err(format!("{name}:1: the file has no operations, {what}"));
        }
        let is_guess = history.has_guessed_keys() && !args.one_register && !args.independent;
        if args.one_register {
            history = history.without_keys();
        } else if args.independent || is_guess {
            history = history.with_keys();
        }
        for field in &args.ignore {
            history = history.without_field(field);
        }
        let loaded = Self::interpret(&name, &history, args)?;
        print_notes(&name, &history, args);
        if !is_guess {
            return Ok((loaded, None));
        }
        // If the pairs are not valid values, as in an append, then there is only one reading.
        Ok((loaded, Self::interpret(&name, &history.without_keys(), args).ok()))
    }

    /// Selects the model, and converts the events to its operations.
    fn interpret(name: &str, history: &History, args: &Args) -> Result<Self, String> {
        let loaded = if !args.model.map_or_else(|| history.is_kv(), |it| it == ModelName::Kv) {
            let registers = history.registers(&args.init);
            registers.map(|(model, operations)| HistoryFile::Register(model, operations))
        } else if !matches!(args.init.as_str(), "nil" | "\"\"") {
            return Err(format!(
                "{name}: --init is for registers, and the keys of a key/value service begin \
                 empty: pass --model register, or put the first values in the history"
            ));
        } else {
            history.kv().map(if args.no_partition {
                HistoryFile::UnpartitionedKv
            } else {
                HistoryFile::Kv
            })
        };
        let loaded =
            loaded.map_err(|error| error_text(name, error) + &unknown_fields_hint(history))?;
        if loaded.operation_count() == 0 {
            return Err(format!("{name}: all operations failed, so there is nothing to check"));
        }
        if !history.has_returns() {
            return Err(format!(
                "{name}: no operation ends with :ok, so there is nothing to check"
            ));
        }
        Ok(loaded)
    }

    pub(crate) fn model(&self) -> ModelName {
        match self {
            HistoryFile::Register(..) => ModelName::Register,
            HistoryFile::Kv(_) | HistoryFile::UnpartitionedKv(_) => ModelName::Kv,
        }
    }

    pub(crate) fn operation_count(&self) -> usize {
        match self {
            HistoryFile::Register(_, history) => history.len(),
            HistoryFile::Kv(history) | HistoryFile::UnpartitionedKv(history) => history.len(),
        }
    }

    pub(crate) fn check(&self, args: &Args) -> Report {
        match self {
            HistoryFile::Register(model, history) => check(model, history, args),
            HistoryFile::Kv(history) => check(&KvModel, history, args),
            HistoryFile::UnpartitionedKv(history) => check(&WholeKvModel, history, args),
        }
    }

    /// Names the operation that makes the history not linearizable. The report must
    /// come from a check of all partitions.
    pub(crate) fn explain(&self, report: &Report) -> Option<String> {
        match self {
            HistoryFile::Register(model, history) => explain(model, history, report),
            HistoryFile::Kv(history) => explain(&KvModel, history, report),
            HistoryFile::UnpartitionedKv(history) => explain(&WholeKvModel, history, report),
        }
    }

    /// Suggests a missing `--init` option, for a history that is not linearizable.
    pub(crate) fn init_hint(&self) -> Option<String> {
        match self {
            HistoryFile::Register(model, history) => init_hint::for_registers(model, history),
            HistoryFile::Kv(history) | HistoryFile::UnpartitionedKv(history) => {
                init_hint::for_kv(history)
            }
        }
    }

    /// Writes the HTML page that shows the history. The report must come from a
    /// check of all partitions.
    pub(crate) fn save_page(&self, title: &str, report: &Report, path: &Path) -> io::Result<()> {
        match self {
            HistoryFile::Register(model, history) => {
                Page::new(model, history, report).title(title).save(path)
            }
            HistoryFile::Kv(history) => {
                Page::new(&KvModel, history, report).title(title).save(path)
            }
            HistoryFile::UnpartitionedKv(history) => {
                Page::new(&WholeKvModel, history, report).title(title).save(path)
            }
        }
    }
}

fn error_text(name: &str, LogError { line, what }: LogError) -> String {
    match line {
        0 => format!("--init: {what}"),
        _ => format!("{name}:{line}: {what}"),
    }
}

/// Returns a suffix for an error message that lists the history's unknown fields, if any.
fn unknown_fields_hint(history: &History) -> String {
    const MAX_LISTED_FIELDS: usize = 10;
    let fields = Vec::from_iter(history.unknown_fields().into_iter().take(MAX_LISTED_FIELDS));
    if fields.is_empty() {
        return String::new();
    }
    format!(
        "; unknown fields: :{}; use :key, :value and :time, or pass --ignore for those that do not \
         matter",
        fields.join(" :")
    )
}

/// Prints notes about skipped lines and renumbered clients.
fn print_notes(name: &str, history: &History, args: &Args) {
    match history.skipped() {
        0 => {}
        1 => printing::error_line!("{name}: 1 line is not an operation"),
        skipped => printing::error_line!("{name}: {skipped} lines are not operations"),
    }
    // Only a full check names clients.
    for (client, process) in history.named_clients().filter(|_| args.is_full_check()) {
        printing::error_line!("{name}: client {client} is the process {process}");
    }
}

fn check<M>(model: &M, history: &[Operation<M::Input, M::Output>], args: &Args) -> Report
where
    M: Model<Input: Sync, Output: Sync, State: Send> + Sync,
{
    match InOrder::if_needed(model, history) {
        Some(in_order) => run_checker(&in_order, &in_order.operations(), args),
        None => run_checker(model, history, args),
    }
}

fn run_checker<M>(model: &M, history: &[Operation<M::Input, M::Output>], args: &Args) -> Report
where
    M: Model<Input: Sync, Output: Sync, State: Send> + Sync,
{
    let (limits, full) = (args.limits(), args.is_full_check());
    if args.uses_all_cores() {
        check_operations_on_all_cores(model, history, limits, full)
    } else if full {
        check_operations_verbose(model, history, limits)
    } else {
        check_operations(model, history, limits)
    }
}
