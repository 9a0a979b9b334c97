//! Finds the source lines that give a field its value.
//!
//! The search compares only names. So it may miss a line, or find a different field of that name.

use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};

use super::paths::is_punct;
use super::{Functions, Source, library_files, read_crate, this_package, workspace_of};

/// The methods that change a collection or an `Option`.
const MUTATORS: &str = "append clear drain extend extend_from_slice insert pop pop_front push \
                        push_back remove replace retain split_off take truncate";

/// `reply.term = 1` writes a message, even if the server's state has a field `term` too.
const MESSAGE_NAMES: [&str; 7] = ["args", "req", "request", "reply", "res", "resp", "response"];

/// The uses of names in the functions of a crate. Each query returns source lines, such as
/// `raft/src/raft.rs:7`, with the names that they use.
#[derive(Debug)]
pub struct Mentions(Vec<Mention>);

#[derive(Debug)]
struct Mention {
    name: String,
    kind: Use,
    line: String,
    function: String,
}

#[derive(Debug, PartialEq)]
enum Use {
    Defines,
    /// The name is in the parameters of a function, for example as a type.
    Takes,
    Calls,
    Reads,
    /// Calls this method of a field.
    CallsMethod(String),
    Writes,
    WritesMessage,
    /// Fills a field in the literal of a struct. `source` is the field or method that has the value.
    Fills {
        owner: String,
        fields: Vec<String>,
        source: Option<String>,
    },
}

impl Mentions {
    /// Reads the library in a folder, whose path begins at the top of the running test's workspace.
    pub fn read(package: &str) -> Self {
        let tested = this_package();
        let workspace = workspace_of(&tested);
        Self::of(read_crate(library_files(&workspace.join(package)), workspace))
    }

    fn of(sources: Vec<Source>) -> Self {
        let mut all = Vec::new();
        let mut test_modules = Vec::new();
        let code =
            Vec::from_iter(sources.iter().map(|it| without_tests(&it.tokens, &mut test_modules)));
        for (Source { name, tokens, .. }, code) in sources.into_iter().zip(code) {
            let mut modules = name.trim_end_matches(".rs").split('/').skip_while(|it| *it != "src");
            if modules.any(|module| test_modules.iter().any(|it| it == module)) {
                continue;
            }
            let functions = Functions::of_tokens(tokens);
            scan(code, &mut |token, kind| {
                let number = token.span().start().line;
                if let Some(function) = functions.at(number).map(str::to_owned) {
                    let line = format!("{name}:{number}");
                    all.push(Mention { name: token.to_string(), kind, line, function });
                }
            });
        }
        Mentions(all)
    }

    /// Finds a function. `RequestVote` also means `request_vote`.
    pub fn function(&self, name: &str) -> Vec<(String, String)> {
        let plain = |name: &str| name.replace('_', "").to_lowercase();
        lines(self.0.iter().filter(|it| it.kind == Use::Defines && plain(&it.name) == plain(name)))
    }

    /// Finds the lines that fill a field in the literals that have exactly these fields, and those
    /// that assign it in the same functions.
    pub fn fillers(&self, field: &str, all: &[String]) -> Vec<(String, String)> {
        let mut found: Vec<&Mention> = Vec::new();
        for mention in self.0.iter().filter(|it| it.name == field) {
            let fits = match &mention.kind {
                Use::Fills { fields, .. } => {
                    fields.len() == all.len() && all.iter().all(|it| fields.contains(it))
                }
                Use::WritesMessage => {
                    found.last().is_some_and(|it| it.function == mention.function)
                }
                _ => false,
            };
            found.extend(fits.then_some(mention));
        }
        lines(found.into_iter())
    }

    /// Finds the lines that write what the `View` shows in these fields, and that can run under the
    /// lock at a line. The first line of each function comes before the further lines of any.
    pub fn writers(&self, view_fields: &[String], lock: &str) -> Vec<(String, String)> {
        let mut writes = self.writes_in(view_fields, &self.reachable_from(lock));
        writes.sort_by_key(|(number, _)| *number);
        lines(writes.into_iter().map(|(_, write)| write))
    }

    /// Like [`writers`](Self::writers), but finds the first such line of every function.
    pub fn all_writers(&self, view_fields: &[String]) -> Vec<(String, String)> {
        let defined = self.0.iter().filter(|it| it.kind == Use::Defines);
        let writes = self.writes_in(view_fields, &Vec::from_iter(defined.map(|it| &*it.name)));
        lines(writes.into_iter().filter(|(number, _)| *number == 0).map(|(_, write)| write))
    }

    /// Finds the functions that take a message of this type, and can change the state. This leaves
    /// out the function that makes the `call`, and those that only forward the message.
    pub fn handlers(&self, type_name: &str, call: &str) -> Vec<(String, String)> {
        // For `Option<raft::Reply>`, this is `Reply`. Many functions take a `u64`.
        let name = type_name.trim_end_matches('>').rsplit([':', '<']).next().unwrap_or_default();
        let mut found = Vec::new();
        for mention in self.0.iter().filter(|it| it.kind == Use::Takes && it.name == name) {
            let function = &*mention.function;
            let is_handler = Some(function) != self.function_at(call)
                && !self.waits_for_loop(function)
                && self.writes(&mention.line);
            if is_handler && name.starts_with(char::is_uppercase) {
                found.push(mention);
            }
        }
        lines(found.into_iter())
    }

    /// Returns whether the function with this line, or one that it calls, writes a field.
    pub fn writes(&self, line: &str) -> bool {
        self.reachable_from(line).iter().any(|it| self.uses(it, Use::Writes).next().is_some())
    }

    /// Returns whether the function with this line builds a `View`, and writes no field.
    pub fn only_publishes(&self, line: &str) -> bool {
        let reachable = self.reachable_from(line);
        let builds_view = self.0.iter().any(|it| {
            matches!(&it.kind, Use::Fills { owner, .. } if owner == "View")
                && reachable.contains(&&*it.function)
        });
        builds_view && !self.writes(line)
    }

    /// Returns the name of the function with this line.
    pub fn function_at(&self, line: &str) -> Option<&str> {
        Some(&self.0.iter().find(|it| it.line == line)?.function)
    }

    /// Returns the writes of some functions, each with its number in its function. If the field
    /// has a type with methods, such as a `Log`, the writes are inside these.
    fn writes_in(&self, view_fields: &[String], functions: &[&str]) -> Vec<(usize, &Mention)> {
        let mut writes: Vec<(usize, &Mention)> = Vec::new();
        for field in view_fields.iter().filter_map(|field| self.shown_in(field)) {
            for &function in functions {
                let own = self.uses(function, Use::Writes).filter(|it| it.name == field);
                let mut found = Vec::from_iter(own.enumerate());
                for mention in self.0.iter().filter(|it| it.function == function) {
                    if let Use::CallsMethod(method) = &mention.kind
                        && mention.name == field
                    {
                        let inner = self.uses(method, Use::Writes);
                        // A method of the server may have the same name.
                        found.extend(inner.filter(|it| self.is_inner_field(it)).enumerate());
                    }
                }
                found.retain(|(_, new)| writes.iter().all(|(_, old)| old.line != new.line));
                writes.extend(found);
            }
        }
        writes
    }

    /// Returns whether the `View` does not show a field directly.
    fn is_inner_field(&self, field: &Mention) -> bool {
        !self.0.iter().any(|it| {
            matches!(&it.kind, Use::Fills { owner, source, .. }
                if owner == "View" && source.as_ref() == Some(&field.name))
        })
    }

    /// Returns whether a function waits for a channel, itself or in a function that it calls.
    fn waits_for_loop(&self, function: &str) -> bool {
        let callees = self.uses(function, Use::Calls).map(|call| &*call.name);
        let mut functions = callees.chain([function]);
        functions.any(|it| self.uses(it, Use::Calls).any(|call| call.name == "recv"))
    }

    fn uses(&self, function: &str, kind: Use) -> impl Iterator<Item = &Mention> {
        self.0.iter().filter(move |it| it.kind == kind && it.function == function)
    }

    /// Returns the field of the state that the `View` shows in a field, perhaps through a getter.
    fn shown_in(&self, view_field: &str) -> Option<&str> {
        let source = self.0.iter().find_map(|it| match &it.kind {
            Use::Fills { owner, source, .. } if owner == "View" && it.name == view_field => {
                source.as_deref()
            }
            _ => None,
        })?;
        let mut in_getter = self.0.iter().filter(|it| it.function == source);
        let read = in_getter.find(|it| matches!(it.kind, Use::Reads | Use::CallsMethod(_)));
        Some(read.map_or(source, |read| &read.name))
    }

    /// Returns the function with this line, and those that it calls, the nearest first.
    fn reachable_from(&self, line: &str) -> Vec<&str> {
        let mut reached = Vec::from_iter(self.function_at(line));
        let mut next = 0;
        while let Some(&function) = reached.get(next) {
            next += 1;
            for call in self.uses(function, Use::Calls) {
                // A function that takes the lock itself, or asks the loop, runs in a different step.
                let locks = self.uses(&call.name, Use::Calls).any(|it| it.name == "lock");
                if !locks && !self.waits_for_loop(&call.name) && !reached.contains(&&*call.name) {
                    reached.push(&call.name);
                }
            }
        }
        reached
    }
}

fn lines<'a>(mentions: impl Iterator<Item = &'a Mention>) -> Vec<(String, String)> {
    mentions.map(|it| (it.line.clone(), it.name.clone())).collect()
}

/// Removes the items that only tests compile. Collects the names of such modules in other files.
fn without_tests(tokens: &TokenStream, modules: &mut Vec<String>) -> TokenStream {
    let mut kept: Vec<TokenTree> = Vec::new();
    let mut tokens = tokens.clone().into_iter();
    while let Some(token) = tokens.next() {
        match &token {
            TokenTree::Group(group) if is_test_attribute(group) => {
                // With `#![cfg(test)]`, the rest is for tests too.
                if kept.pop().is_some_and(|it| is_punct(&it, '!')) {
                    break;
                }
                let mut head = Vec::new();
                for token in tokens.by_ref() {
                    if let ([.., keyword, name], true) = (&head[..], is_punct(&token, ';'))
                        && word(Some(keyword)) == "mod"
                    {
                        modules.push(word(Some(name)));
                    }
                    head.push(token);
                    let last = &head[head.len() - 1..];
                    if is_punct(&last[0], ';') || begins_with(last, Delimiter::Brace) {
                        break;
                    }
                }
            }
            TokenTree::Group(group) if group.delimiter() == Delimiter::Brace => {
                let inner = without_tests(&group.stream(), modules);
                kept.push(Group::new(Delimiter::Brace, inner).into());
            }
            _ => kept.push(token),
        }
    }
    kept.into_iter().collect()
}

fn is_test_attribute(group: &Group) -> bool {
    group.delimiter() == Delimiter::Bracket && {
        let text = group.stream().to_string().replace(' ', "");
        text == "test" || text == "cfg(test)" || text.starts_with("cfg(all(test,")
    }
}

fn scan(tokens: TokenStream, found: &mut dyn FnMut(&TokenTree, Use)) {
    let tokens = Vec::from_iter(tokens);
    for (at, token) in tokens.iter().enumerate() {
        let before = |count| at.checked_sub(count).map(|at| &tokens[at]);
        let rest = &tokens[at + 1..];
        match token {
            TokenTree::Group(group) => {
                if group.delimiter() == Delimiter::Brace
                    && let owner = word(before(1))
                    && owner.starts_with(char::is_uppercase)
                {
                    scan_literal(&owner, group.stream(), found);
                }
                scan(group.stream(), found);
            }
            TokenTree::Ident(_) if matches!(before(1), Some(TokenTree::Ident(it)) if it == "fn") => {
                found(token, Use::Defines);
                let first = rest.chunks(1).find(|it| begins_with(it, Delimiter::Parenthesis));
                if let Some([TokenTree::Group(parameters)]) = first {
                    for name in parameters.stream() {
                        found(&name, Use::Takes);
                    }
                }
            }
            TokenTree::Ident(_) if begins_with(rest, Delimiter::Parenthesis) => {
                found(token, Use::Calls);
            }
            TokenTree::Ident(_) if before(1).is_some_and(|it| is_punct(it, '.')) => {
                let is_message = MESSAGE_NAMES.contains(&&*word(before(2)));
                let write = if is_message { Use::WritesMessage } else { Use::Writes };
                let read = match rest {
                    [dot, method, tail @ ..]
                        if is_punct(dot, '.') && begins_with(tail, Delimiter::Parenthesis) =>
                    {
                        Use::CallsMethod(method.to_string())
                    }
                    _ => Use::Reads,
                };
                found(token, if is_write(rest) { write } else { read });
            }
            _ => {}
        }
    }
}

fn scan_literal(owner: &str, body: TokenStream, found: &mut dyn FnMut(&TokenTree, Use)) {
    let body = Vec::from_iter(body);
    let parts = Vec::from_iter(body.split(|it| is_punct(it, ',')).filter(|it| !it.is_empty()));
    let fields = Vec::from_iter(parts.iter().map(|part| word(part.first())));
    for part in parts {
        let source = source_of(part.get(3..).unwrap_or_default());
        found(&part[0], Use::Fills { owner: owner.to_owned(), fields: fields.clone(), source });
    }
}

/// Returns the last field of a chain, or else its first method. For `state.log[1..].iter()`, the
/// tokens begin after `state`, and the result is `log`.
fn source_of(mut chain: &[TokenTree]) -> Option<String> {
    let mut field = None;
    while let [dot, TokenTree::Ident(name), rest @ ..] = chain
        && is_punct(dot, '.')
    {
        if begins_with(rest, Delimiter::Parenthesis) {
            return field.or(Some(name.to_string()));
        }
        field = Some(name.to_string());
        chain = rest;
    }
    field
}

/// Returns whether the tokens after a field change it, as `[0].term = 1` and `.push(entry)` do.
fn is_write(rest: &[TokenTree]) -> bool {
    let [first, second, tail @ ..] = rest else { return false };
    if begins_with(rest, Delimiter::Bracket) {
        is_write(&rest[1..])
    } else if is_punct(first, '.') && begins_with(tail, Delimiter::Parenthesis) {
        let method = word(Some(second));
        MUTATORS.split(' ').any(|it| it == method)
    } else if is_punct(first, '.') {
        is_write(tail)
    } else if is_punct(second, '=') {
        is_punct(first, '+') || is_punct(first, '-')
    } else {
        is_punct(first, '=') && !is_punct(second, '>')
    }
}

fn begins_with(tokens: &[TokenTree], delimiter: Delimiter) -> bool {
    matches!(tokens.first(), Some(TokenTree::Group(group)) if group.delimiter() == delimiter)
}

/// Returns the text of a name, and else nothing.
fn word(token: Option<&TokenTree>) -> String {
    match token {
        Some(TokenTree::Ident(name)) => name.to_string(),
        _ => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "struct Args { term: u64, entries: Vec<u64> }
        fn handle(&self, args: Args) {
            let mut state = self.state.lock();
            reply.term = state.term;
            state.log.truncate(1);
            state.log[0].command = None;
            state.enter(args.term);
            self.send();
        }
        fn enter(&mut self, term: u64) {
            if self.term == term { self.log.len(); }
            self.term += 1;
            self.log.push(Entry { term });
            self.role = Follower;
        }
        fn send(&self) {
            self.state.lock().term = 0;
            let mut args = Args { entries: vec![], term: 1 };
            args.term = 2;
        }
        fn leads(&self) -> bool { self.role == Leader }
        fn view(&self) -> View {
            View { term: state.term, terms: state.log[1..].iter().map(|it| it.term), is_leader: state.leads() }
        }";

    const EVENT_LOOP: &str = "fn append(&self, args: Args) { self.ask(|it| it.on_append(args)) }
        fn ask(&self, event: Event) { self.events.send(event); answer.recv() }
        fn replicate(&mut self, args: &Args) { client.append(args); self.sent += 1; }
        fn on_append(&mut self, args: Args, count: u64) {
            self.log.merge(args.entries);
            self.publish();
        }
        fn merge(&mut self, new: Vec<u64>) { self.entries.extend(new); }
        fn on_timeout(&mut self) { self.term += 1; }
        fn publish(&self) { *self.view.lock() = View { term: self.term, terms: self.log.terms() }; }";

    fn mentions() -> Mentions {
        read(SOURCE)
    }

    fn read(source: &str) -> Mentions {
        let tokens = source.parse().unwrap();
        Mentions::of(vec![Source { name: "a.rs".to_owned(), text: String::new(), tokens }])
    }

    fn texts(found: Vec<(String, String)>) -> Vec<String> {
        found.into_iter().map(|(line, name)| format!("{line} {name}")).collect()
    }

    #[test]
    fn writers_run_under_the_lock_and_write_the_state() {
        let writers = |field: &str, lock| texts(mentions().writers(&[field.to_owned()], lock));
        assert_eq!(writers("term", "a.rs:3"), ["a.rs:12 term"]);
        assert_eq!(writers("terms", "a.rs:3"), ["a.rs:5 log", "a.rs:13 log", "a.rs:6 log"]);
        assert_eq!(writers("is_leader", "a.rs:3"), ["a.rs:14 role"]);
        assert_eq!(writers("term", "a.rs:17"), ["a.rs:17 term"]);
        assert!(writers("commit_index", "a.rs:3").is_empty());
        assert!(writers("term", "b.rs:3").is_empty());
    }

    #[test]
    fn a_handler_takes_the_message_and_neither_sends_nor_forwards_it() {
        let mentions = read(EVENT_LOOP);
        for type_name in ["raft::rpc::Args", "core::option::Option<raft::Args>"] {
            assert_eq!(texts(mentions.handlers(type_name, "a.rs:3")), ["a.rs:4 Args"]);
        }
        assert!(mentions.handlers("u64", "a.rs:3").is_empty());
    }

    #[test]
    fn the_writers_of_an_event_loop_are_outside_its_lock() {
        let mentions = read(EVENT_LOOP);
        assert!(mentions.only_publishes("a.rs:10") && !mentions.only_publishes("a.rs:2"));
        let terms = ["terms".to_owned()];
        assert_eq!(texts(mentions.writers(&terms, "a.rs:4")), ["a.rs:8 entries"]);
        assert!(mentions.writers(&terms, "a.rs:3").is_empty(), "the peer runs the handler");
        assert_eq!(texts(mentions.all_writers(&["term".to_owned()])), ["a.rs:9 term"]);
    }

    #[test]
    fn test_code_is_never_named() {
        let sources = [
            ("src/lib.rs", "#[cfg(test)] mod checks; fn send() { Args { term: 1 } }"),
            ("src/a.rs", "#[cfg(test)] mod tests { fn ask() { Args { term: 1 } } }"),
            ("src/b.rs", "impl B { #[cfg(test)] fn ask() { Args { term: 1 } } }"),
            ("src/c.rs", "#![cfg(test)] use a::b; fn ask() { Args { term: 1 } }"),
            ("src/checks.rs", "fn ask() { Args { term: 1 } }"),
        ];
        let sources = sources.map(|(name, text)| Source {
            name: name.to_owned(),
            text: String::new(),
            tokens: text.parse().unwrap(),
        });
        let found = Mentions::of(sources.into()).fillers("term", &["term".to_owned()]);
        assert_eq!(texts(found), ["src/lib.rs:1 term"]);
    }

    #[test]
    fn a_filler_is_in_a_literal_with_the_same_fields() {
        let fields = ["term", "entries"].map(str::to_owned);
        assert_eq!(texts(mentions().fillers("term", &fields)), ["a.rs:18 term", "a.rs:19 term"]);
        assert_eq!(texts(mentions().function("Send")), ["a.rs:16 send"]);
    }
}
