//! A history from a file, with the model that it is checked against.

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
use crate::{advice, text};

type Operations<M> = Vec<Operation<<M as Model>::Input, <M as Model>::Output>>;

/// A history and its model.
pub(crate) enum Subject {
    /// A history of registers.
    Register(RegistersModel, Operations<RegistersModel>),
    /// A history of a key/value service, to be checked key by key.
    Kv(Operations<KvModel>),
    /// A history of a key/value service, to be checked with all keys together.
    WholeKv(Operations<WholeKvModel>),
}

impl Subject {
    /// Reads the history in a file. The error is a message of one line.
    pub(crate) fn read(file: &Path, args: &Args) -> Result<Subject, String> {
        let name = escaped_name(file);
        let text = text::of(file)?;
        let message = |LogError { line, what }| match line {
            0 => format!("--init: {what}"),
            _ => format!("{name}:{line}: {what}"),
        };
        let mut history = History::parse(&text).map_err(message)?;
        if history.is_empty() {
            let what = match history.skipped() {
                0 => "so there is nothing to check",
                _ => "only other lines: expected a history in EDN or JSON, or a log of Jepsen",
            };
            return Err(format!("{name}:1: the file has no operations, {what}"));
        }
        if args.one_register {
            history = history.without_keys();
        }
        for field in &args.ignore {
            history = history.without_field(field);
        }
        let subject = if !args.model.map_or_else(|| history.is_kv(), |it| it == ModelName::Kv) {
            let registers = history.registers(&args.init);
            registers.map(|(model, operations)| Subject::Register(model, operations))
        } else if !matches!(args.init.as_str(), "nil" | "\"\"") {
            return Err(format!(
                "{name}: --init is for registers, and the keys of a key/value service begin \
                 empty: pass --model register, or put the first values in the history"
            ));
        } else {
            history.kv().map(if args.no_partition { Subject::WholeKv } else { Subject::Kv })
        };
        let subject = subject.map_err(|error| message(error) + &about_unknown_fields(&history))?;
        if subject.operations() == 0 {
            return Err(format!("{name}: all operations failed, so there is nothing to check"));
        }
        if !history.has_returns() {
            return Err(format!(
                "{name}: no operation ends with :ok, so there is nothing to check"
            ));
        }
        print_notes(&name, &history, args);
        Ok(subject)
    }

    /// Returns the model.
    pub(crate) fn model(&self) -> ModelName {
        match self {
            Subject::Register(..) => ModelName::Register,
            Subject::Kv(_) | Subject::WholeKv(_) => ModelName::Kv,
        }
    }

    /// Returns the number of operations.
    pub(crate) fn operations(&self) -> usize {
        match self {
            Subject::Register(_, history) => history.len(),
            Subject::Kv(history) | Subject::WholeKv(history) => history.len(),
        }
    }

    /// Checks the history as the arguments say.
    pub(crate) fn check(&self, args: &Args) -> Report {
        match self {
            Subject::Register(model, history) => check(model, history, args),
            Subject::Kv(history) => check(&KvModel, history, args),
            Subject::WholeKv(history) => check(&WholeKvModel, history, args),
        }
    }

    /// Names the operation that makes the history not linearizable. The report must
    /// come from a check of all partitions.
    pub(crate) fn explain(&self, report: &Report) -> Option<String> {
        match self {
            Subject::Register(model, history) => explain(model, history, report),
            Subject::Kv(history) => explain(&KvModel, history, report),
            Subject::WholeKv(history) => explain(&WholeKvModel, history, report),
        }
    }

    /// Returns what the user may have forgotten, for a history that is not linearizable.
    pub(crate) fn advice(&self) -> Option<String> {
        match self {
            Subject::Register(model, history) => advice::for_registers(model, history),
            Subject::Kv(history) | Subject::WholeKv(history) => advice::for_kv(history),
        }
    }

    /// Writes the HTML page that shows the history. The report must come from a
    /// check of all partitions.
    pub(crate) fn save_page(&self, title: &str, report: &Report, path: &Path) -> io::Result<()> {
        match self {
            Subject::Register(model, history) => {
                Page::new(model, history, report).title(title).save(path)
            }
            Subject::Kv(history) => Page::new(&KvModel, history, report).title(title).save(path),
            Subject::WholeKv(history) => {
                Page::new(&WholeKvModel, history, report).title(title).save(path)
            }
        }
    }
}

/// Returns the end of an error message, if the history has unknown fields.
fn about_unknown_fields(history: &History) -> String {
    const MOST: usize = 10;
    let fields = Vec::from_iter(history.unknown_fields().into_iter().take(MOST));
    if fields.is_empty() {
        return String::new();
    }
    format!(
        "; unknown fields: :{}; use :key, :value and :time, or pass --ignore for those that do not \
         matter",
        fields.join(" :")
    )
}

/// Prints what the user may not expect of the way in which a file was read.
fn print_notes(name: &str, history: &History, args: &Args) {
    match history.skipped() {
        0 => {}
        1 => printing::error_line!("{name}: 1 line is not an operation"),
        skipped => printing::error_line!("{name}: {skipped} lines are not operations"),
    }
    if history.has_guessed_keys() {
        printing::error_line!(
            "{name}: each value counts as [key value]; if one register holds these pairs, pass \
             --one-register"
        );
    }
    // Only a full check names clients.
    for (client, process) in history.named_clients().filter(|_| args.is_full()) {
        printing::error_line!("{name}: client {client} is the process {process}");
    }
}

fn check<M>(model: &M, history: &[Operation<M::Input, M::Output>], args: &Args) -> Report
where
    M: Model<Input: Sync, Output: Sync, State: Send> + Sync,
{
    match InOrder::if_needed(model, history) {
        Some(in_order) => search(&in_order, &in_order.operations(), args),
        None => search(model, history, args),
    }
}

fn search<M>(model: &M, history: &[Operation<M::Input, M::Output>], args: &Args) -> Report
where
    M: Model<Input: Sync, Output: Sync, State: Send> + Sync,
{
    let (limits, full) = (args.limits(), args.is_full());
    if args.uses_all_cores() {
        check_operations_on_all_cores(model, history, limits, full)
    } else if full {
        check_operations_verbose(model, history, limits)
    } else {
        check_operations(model, history, limits)
    }
}
