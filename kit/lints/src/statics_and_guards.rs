//! Lints for mutable statics, and for lock guards that are dropped immediately.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use proc_macro2::{Delimiter, TokenStream, TokenTree};

use super::Source;
use super::paths::is_punct;

/// The types with interior mutability, apart from the atomics.
const MUTABLE_TYPES: &str = "Mutex FairMutex ReentrantMutex RwLock OnceLock OnceCell UnsafeCell \
    Sender SyncSender Receiver Persister";

/// The types that hold one number, flag or time, apart from the atomics.
const SCALAR_TYPES: &str =
    "bool u8 u16 u32 u64 u128 usize i8 i16 i32 i64 i128 isize f32 f64 Duration Instant SystemTime";

/// The types that hold no more than their parameter, and the keywords within a type's definition.
const TRANSPARENT_WORDS: &str = "Mutex FairMutex ReentrantMutex RwLock OnceLock OnceCell LazyLock \
    Cell RefCell Arc Box Option Wrapping Saturating NonZero Atomic pub crate super static mut";

/// The definitions of a crate's types, by their names.
type Definitions<'a> = BTreeMap<String, Vec<&'a [TokenTree]>>;

/// The grader reads untrusted code, so files with more nested brackets are skipped.
const MAX_DEPTH: usize = 200;

const LOCK_METHODS: [&str; 3] = ["lock", "read", "write"];

/// Returns a warning for each mutable static and each immediately dropped guard.
pub(super) fn find(sources: &[Source]) -> Vec<String> {
    let items = crate_statements(sources);
    let mutable = mutable_types(&definitions(&items));
    let describe = |(file, tokens): &(&String, Vec<TokenTree>)| {
        let (token, text) = lint_static(tokens, &mutable).or_else(|| lint_dropped_guard(tokens))?;
        Some(format!("{file}:{}: {text}", token.span().start().line))
    };
    items.iter().filter_map(describe).collect()
}

/// Returns the name and source location of the first mutable static. Unless `with_scalars`, it must
/// be able to hold more than one number, flag or time, and a skipped file counts as having one.
pub(super) fn first_static(sources: &[Source], with_scalars: bool) -> Option<String> {
    let items = crate_statements(sources);
    let definitions = definitions(&items);
    let mutable = mutable_types(&definitions);
    let found = items.iter().find_map(|(file, tokens)| {
        let (name, _) = lint_static(tokens, &mutable)?;
        let (_, kind) = split_static(tokens)?;
        let counts = with_scalars || !is_scalar(kind, &definitions);
        counts.then(|| format!("{name} ({file}:{})", name.span().start().line))
    });
    found.or_else(|| {
        let skipped = sources.iter().find(|it| !with_scalars && is_too_deep(&it.tokens))?;
        Some(format!("in {} (nested too deeply to check)", skipped.name))
    })
}

/// Returns whether a type holds at most one number, flag or time. An unknown type may hold more.
fn is_scalar(kind: &[TokenTree], definitions: &Definitions<'_>) -> bool {
    let mut scalars = 0;
    let mut seen = BTreeSet::new();
    let mut waiting = vec![kind.to_vec()];
    while let Some(tokens) = waiting.pop() {
        for (at, token) in tokens.iter().enumerate() {
            let name = token.to_string();
            let is_in = |words: &str| words.split(' ').any(|word| word == name);
            match token {
                TokenTree::Group(_) if at > 0 && is_punct(&tokens[at - 1], '#') => {}
                TokenTree::Group(group) if group.delimiter() == Delimiter::Bracket => return false,
                TokenTree::Group(group) => waiting.push(Vec::from_iter(group.stream())),
                // The name of a field or of a module.
                _ if tokens.get(at + 1).is_some_and(|next| is_punct(next, ':')) => {}
                TokenTree::Ident(_) if is_in(TRANSPARENT_WORDS) => {}
                TokenTree::Ident(_) if is_in(SCALAR_TYPES) || name.starts_with("Atomic") => {
                    scalars += 1;
                }
                TokenTree::Ident(_) if is_non_zero(&name) => scalars += 1,
                TokenTree::Ident(_) => match definitions.get(&name) {
                    Some(all) if all.iter().all(|it| is_fieldless_enum(it)) => scalars += 1,
                    Some(all) if seen.insert(name) => {
                        waiting.extend(all.iter().map(|it| it.to_vec()));
                    }
                    _ => return false,
                },
                TokenTree::Punct(_) | TokenTree::Literal(_) => {}
            }
        }
    }
    scalars <= 1
}

/// Returns whether a name is that of a type such as `NonZeroU64`.
fn is_non_zero(name: &str) -> bool {
    let number = name.strip_prefix("NonZero").map(str::to_lowercase);
    number.is_some_and(|number| SCALAR_TYPES.split(' ').any(|it| it == number))
}

/// Returns whether a definition lists only variants without fields.
fn is_fieldless_enum(definition: &[TokenTree]) -> bool {
    let [TokenTree::Group(body)] = definition else { return false };
    let is_field = |token: TokenTree| match &token {
        TokenTree::Group(group) => group.delimiter() != Delimiter::Bracket,
        _ => is_punct(&token, ':'),
    };
    !body.stream().is_empty() && !body.stream().into_iter().any(is_field)
}

/// Returns whether the recursive functions of this module could overflow the stack.
fn is_too_deep(tokens: &TokenStream) -> bool {
    let mut waiting = vec![(tokens.clone(), 0)];
    while let Some((tokens, depth)) = waiting.pop() {
        if depth > MAX_DEPTH {
            return true;
        }
        for token in tokens {
            if let TokenTree::Group(group) = token {
                waiting.push((group.stream(), depth + 1));
            }
        }
    }
    false
}

/// Returns the statements of the crate whose root is the first file, each with its file.
fn crate_statements(sources: &[Source]) -> Vec<(&String, Vec<TokenTree>)> {
    let mut items = Vec::new();
    let mut unused = Vec::from_iter(sources.iter().skip(1));
    let mut modules = VecDeque::from_iter(sources.first());
    while let Some(source) = modules.pop_front() {
        if is_too_deep(&source.tokens) {
            continue;
        }
        visit_statements(source.tokens.clone(), &mut |tokens| {
            modules.extend(unused.extract_if(.., |file| declares_module(tokens, &file.name)));
            items.push((&source.name, tokens.to_vec()));
        });
    }
    items
}

/// Returns whether a statement may make a file a module.
fn declares_module(statement: &[TokenTree], file: &str) -> bool {
    let Some([name, TokenTree::Punct(_)]) = after_word(statement, "mod") else { return false };
    let quoted = format!("{}\"]", file.rsplit('/').next().unwrap_or(file));
    file.ends_with(&format!("/{name}.rs"))
        || file.ends_with(&format!("/{name}/mod.rs"))
        || attributes(statement).any(|it| it.starts_with("[path=") && it.ends_with(&quoted))
}

/// Returns the outer attributes of a statement, without `#` and spaces.
fn attributes(statement: &[TokenTree]) -> impl Iterator<Item = String> {
    let pairs = statement.array_windows().filter(|[sign, _]| is_punct(sign, '#'));
    pairs.map(|[_, attribute]| attribute.to_string().replace(' ', ""))
}

/// Calls `visit` with the tokens up to each `;` or block, at any depth. Skips unit tests, and
/// `thread_local!`, whose statics belong to one thread.
fn visit_statements(tokens: TokenStream, visit: &mut impl FnMut(&[TokenTree])) {
    let is_block = |token: &TokenTree| matches!(token, TokenTree::Group(group) if group.delimiter() == Delimiter::Brace);
    let tokens: Vec<TokenTree> = tokens.into_iter().collect();
    for statement in tokens.split_inclusive(|token| is_punct(token, ';') || is_block(token)) {
        let is_test = attributes(statement).any(|it| it == "[cfg(test)]" || it == "[test]");
        if is_test || after_word(statement, "thread_local").is_some() {
            continue;
        }
        visit(statement);
        for token in statement {
            if let TokenTree::Group(group) = token {
                visit_statements(group.stream(), visit);
            }
        }
    }
}

/// Returns the tokens after a keyword. The lifetime `'static` is not one.
fn after_word<'a>(tokens: &'a [TokenTree], keyword: &str) -> Option<&'a [TokenTree]> {
    let is_at = |&index: &usize| {
        is_word(&tokens[index], keyword) && (index == 0 || !is_punct(&tokens[index - 1], '\''))
    };
    (0..tokens.len()).find(is_at).map(|index| &tokens[index + 1..])
}

fn is_word(token: &TokenTree, word: &str) -> bool {
    matches!(token, TokenTree::Ident(ident) if ident == word)
}

/// Returns the crate's types, and the names that an import gives with `as`.
fn definitions<'a>(statements: &'a [(&String, Vec<TokenTree>)]) -> Definitions<'a> {
    let mut all = Definitions::new();
    for (_, tokens) in statements {
        let definition =
            ["struct", "enum", "type"].iter().find_map(|word| after_word(tokens, word));
        if let Some([name, rest @ ..]) = definition {
            all.entry(name.to_string()).or_default().push(rest);
        }
        for words in tokens.windows(3).filter(|words| is_word(&words[1], "as")) {
            if words[0].to_string().starts_with(char::is_uppercase) {
                all.entry(words[2].to_string()).or_default().push(&words[..1]);
            }
        }
    }
    all
}

/// Returns [`MUTABLE_TYPES`], and the crate's types that contain one of them.
fn mutable_types(definitions: &Definitions<'_>) -> BTreeSet<String> {
    let mut mutable = BTreeSet::from_iter(MUTABLE_TYPES.split(' ').map(str::to_owned));
    while let Some((name, _)) = definitions.iter().find(|(name, all)| {
        !mutable.contains(*name) && all.iter().any(|tokens| is_mutable(tokens, &mutable))
    }) {
        mutable.insert(name.clone());
    }
    mutable
}

fn is_mutable(tokens: &[TokenTree], mutable: &BTreeSet<String>) -> bool {
    tokens.iter().any(|token| match token {
        TokenTree::Group(group) => is_mutable(&Vec::from_iter(group.stream()), mutable),
        TokenTree::Ident(name) => {
            let name = name.to_string();
            name.starts_with("Atomic") || mutable.contains(&name)
        }
        TokenTree::Punct(_) | TokenTree::Literal(_) => false,
    })
}

/// Returns the tokens of a static up to its name, and those of its type.
fn split_static(statement: &[TokenTree]) -> Option<(&[TokenTree], &[TokenTree])> {
    let declaration =
        after_word(statement, "static")?.split(|token| is_punct(token, '=')).next()?;
    Some(declaration.split_at(declaration.iter().position(|token| is_punct(token, ':'))?))
}

fn lint_static<'a>(
    statement: &'a [TokenTree],
    mutable: &BTreeSet<String>,
) -> Option<(&'a TokenTree, String)> {
    let (head, kind) = split_static(statement)?;
    let name = head.last()?;
    if after_word(head, "mut").is_none() && !is_mutable(kind, mutable) {
        return None;
    }
    let is_per_run = after_word(head, "ref").is_some() || after_word(kind, "LazyLock").is_some();
    let harm = match is_per_run {
        true => "all servers share it, and it survives their crashes",
        false => "all servers and all runs share it, so a seed may not repeat its run",
    };
    let remedy = "keep such state in a server, and generate random ids";
    Some((name, format!("the static {name} can change, but {harm}\n  {remedy}")))
}

/// Describes `let _ = mutex.lock();`. The compiler rejects this only for the real std's guards.
fn lint_dropped_guard(statement: &[TokenTree]) -> Option<(&TokenTree, String)> {
    let [pattern, _equals, value @ .., _semicolon] = after_word(statement, "let")? else {
        return None;
    };
    let value = match value {
        [rest @ .., _dot, method, _] if is_word(method, "unwrap") || is_word(method, "expect") => {
            rest
        }
        _ => value,
    };
    let [.., dot, method, TokenTree::Group(arguments)] = value else { return None };
    let locks = is_punct(dot, '.')
        && LOCK_METHODS.iter().any(|name| is_word(method, name))
        && arguments.stream().is_empty();
    let text = format!("`let _ = ...{method}()` releases the lock at once: write `let _guard =`");
    (is_word(pattern, "_") && locks).then_some((pattern, text))
}
