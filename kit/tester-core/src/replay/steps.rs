//! Converts the simulator's trace events to typed [steps](record::step).

use labrt::trace::{EventContext, Origin, Value};
use record::step::{Fields, Site, Step, What};

/// Converts an event to a step, if it has one. Does not allocate.
pub fn to_step<'a>(moment: &EventContext<'a>) -> Option<Step<'a>> {
    let event = moment.event;
    let what = match moment.origin {
        Origin::Schedule => What::Resume { after: event.kind.name() },
        Origin::Event | Origin::Timer => What::read(event.kind.name(), &EventFields(moment))?,
    };
    Some(Step {
        t: event.nanos,
        thread: event.thread.into(),
        name: moment.name,
        server: moment.server.map(|server| server as u64),
        site: event.site.map(labrt::source_line).map(|(file, line)| Site { file, line }),
        what,
    })
}

/// Caches what each source file belongs to, because most steps need this.
#[derive(Default)]
pub struct SourceFiles(Vec<SourceFile>);

#[derive(Clone, Copy)]
struct SourceFile {
    /// The address of the file's name, which is a static string.
    address: usize,
    is_user_code: bool,
    is_under_test: bool,
}

impl SourceFiles {
    /// Returns whether a step's source location is outside the framework.
    pub fn is_user_code(&mut self, step: &Step<'_>) -> bool {
        step.site.is_some_and(|site| self.get(site.file).is_user_code)
    }

    /// Returns whether a step's source location is in the code under test.
    pub fn is_under_test(&mut self, step: &Step<'_>) -> bool {
        step.site.is_some_and(|site| self.get(site.file).is_under_test)
    }

    fn get(&mut self, name: &str) -> SourceFile {
        let address = name.as_ptr().addr();
        if let Some(known) = self.0.iter().find(|known| known.address == address) {
            return *known;
        }
        let is_user_code = !labrt::is_framework(name);
        let file = SourceFile { address, is_user_code, is_under_test: is_under_test(name) };
        self.0.push(file);
        file
    }
}

/// Returns whether a source file belongs neither to the framework nor to a test.
pub fn is_under_test(file: &str) -> bool {
    !labrt::is_framework(file) && file.split(['/', '\\']).all(|name| name != "tests")
}

struct EventFields<'m, 'a>(&'m EventContext<'a>);

impl<'a> Fields<'a> for EventFields<'_, 'a> {
    fn number(&self, field: &str) -> Option<u64> {
        match self.0.event.field(field)? {
            Value::Number(number) => Some(number),
            Value::Flag(flag) => Some(flag.into()),
            Value::None | Value::Word(_) => None,
        }
    }

    fn text(&self, field: &str) -> Option<&'a str> {
        if field == "text" {
            return self.0.text;
        }
        if let Value::Word(word) = self.0.event.field(field)? { Some(word) } else { None }
    }
}
