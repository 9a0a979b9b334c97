//! Shrinks a failing scenario until no line, peer or server can be removed.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::Result;
use record::FailureKind;
use record::search::{End, Line};

use super::worker::Script;

/// A script should fail with these seeds too, not only with the seed that found it.
const STANDARD_SEEDS: [u64; 3] = [1, 2, 3];

/// No cluster gets smaller than this, because the papers' cases need a minority.
const MIN_SERVERS: usize = 3;

/// Normalizing the names takes only a few runs, so it gets this time even after the deadline.
const NORMALIZE_TIME_LIMIT: Duration = Duration::from_secs(2);

/// A script that reproduces a failure.
#[derive(Clone, Debug)]
pub(super) struct Repro {
    pub(super) script: Script,
    /// The seeds with which it is known to fail.
    pub(super) seeds: Vec<u64>,
    /// How it fails with the first of them.
    pub(super) failure: String,
}

impl Repro {
    /// Estimates how hard the script is to understand. A line that advances all clocks hides much.
    pub(super) fn complexity(&self) -> usize {
        let lines = &self.script.lines;
        let vague = lines.iter().filter(|it| matches!(command_name(it), "run" | "expect")).count();
        let lucky = STANDARD_SEEDS.iter().filter(|seed| !self.seeds.contains(seed)).count();
        self.script.servers + lines.len() + 3 * vague + 5 * lucky
    }
}

/// Plays a script with a seed. Returns the lines that started, and the outcome.
pub(super) type PlayFn<'a> = &'a mut dyn FnMut(&Script, u64) -> Result<(Script, End)>;

struct Shrinker<'a> {
    play: PlayFn<'a>,
    deadline: Option<Instant>,
    best: Repro,
    tried: BTreeSet<(usize, Vec<String>)>,
}

/// Returns the shortest form that is found before the deadline.
pub(super) fn shrink(found: Repro, play: PlayFn<'_>, deadline: Option<Instant>) -> Result<Repro> {
    let mut shrinker = Shrinker { play, deadline, best: found, tried: BTreeSet::new() };
    loop {
        let before = shrinker.best.script.clone();
        shrinker.add_seeds()?;
        shrinker.drop_lines()?;
        for change in [fewer_servers, simpler_lines, fewer_peers] {
            while shrinker.try_candidates(change(&shrinker.best.script))? {}
        }
        if shrinker.best.script == before {
            break;
        }
    }
    shrinker.deadline = deadline.map(|_| Instant::now() + NORMALIZE_TIME_LIMIT);
    shrinker.try_candidate(normalize_values(&shrinker.best.script))?;
    shrinker.try_candidate(normalize_servers(&shrinker.best.script))?;
    Ok(shrinker.best)
}

impl Shrinker<'_> {
    fn is_past_deadline(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() > deadline)
    }

    /// From now on, requires a failure with each standard seed that fails now. The original seed
    /// counts only until one of them does.
    fn add_seeds(&mut self) -> Result<()> {
        for seed in STANDARD_SEEDS {
            if self.best.seeds.contains(&seed) || self.is_past_deadline() {
                continue;
            }
            let (script, end) = (self.play)(&self.best.script, seed)?;
            let Some(failure) = failure_message(end) else { continue };
            self.best.seeds.retain(|seed| STANDARD_SEEDS.contains(seed));
            if self.best.seeds.is_empty() {
                self.best.script = script;
                self.best.failure = failure;
            }
            self.best.seeds.push(seed);
        }
        Ok(())
    }

    /// Removes blocks of lines, starting at the end, because early lines mostly set up later ones.
    fn drop_lines(&mut self) -> Result<()> {
        for size in [8, 4, 2, 1] {
            let mut end = self.best.script.lines.len();
            while end >= size {
                let mut script = self.best.script.clone();
                script.lines.drain(end - size..end);
                self.try_candidate(script)?;
                // Two lines are often removable only together, so try every pair's position.
                end -= if size > 2 { size } else { 1 };
                end = end.min(self.best.script.lines.len());
            }
        }
        Ok(())
    }

    fn try_candidates(&mut self, scripts: Vec<Script>) -> Result<bool> {
        for script in scripts {
            if self.try_candidate(script)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Accepts a candidate if it fails with all seeds. Drops the lines after the failure, and
    /// rejected lines, such as a `start` whose `elect` is gone.
    fn try_candidate(&mut self, mut script: Script) -> Result<bool> {
        let (played, end) = loop {
            if self.is_past_deadline() || !self.tried.insert((script.servers, script.line_texts()))
            {
                return Ok(false);
            }
            match (self.play)(&script, self.best.seeds[0])? {
                (played, End::Refused) if !played.lines.is_empty() => {
                    script.lines.remove(played.lines.len() - 1);
                }
                other => break other,
            }
        };
        let Some(failure) = failure_message(end) else { return Ok(false) };
        for &seed in &self.best.seeds[1..] {
            if failure_message((self.play)(&played, seed)?.1).is_none() {
                return Ok(false);
            }
        }
        self.best.script = played;
        self.best.failure = failure;
        Ok(true)
    }
}

fn failure_message(end: End) -> Option<String> {
    match end {
        End::Failed(kind, failure) if kind != FailureKind::Todo => Some(failure),
        _ => None,
    }
}

fn command_name(line: &Line) -> &str {
    line.text.split(' ').next().unwrap_or_default()
}

fn parse_server(word: &str) -> Option<usize> {
    word.strip_prefix('S')?.parse().ok()
}

fn replace_line(script: &Script, at: usize, text: String) -> Script {
    let mut script = script.clone();
    script.lines[at].text = text;
    script
}

/// Changes or removes each word.
fn map_words(script: &Script, change: impl Fn(&str) -> Option<String>) -> Script {
    let mut script = script.clone();
    for line in &mut script.lines {
        line.text = Vec::from_iter(line.text.split(' ').filter_map(&change)).join(" ");
    }
    script
}

fn simpler_lines(script: &Script) -> Vec<Script> {
    let mut scripts = Vec::new();
    for (at, line) in script.lines.iter().enumerate() {
        scripts.extend(line.plainer.iter().map(|text| replace_line(script, at, text.clone())));
    }
    scripts
}

/// Removes one server from a list of several.
fn fewer_peers(script: &Script) -> Vec<Script> {
    let mut scripts = Vec::new();
    for (at, line) in script.lines.iter().enumerate() {
        let words = Vec::from_iter(line.text.split(' '));
        // The second word is the line's subject.
        let peers = Vec::from_iter((2..words.len()).filter(|&i| parse_server(words[i]).is_some()));
        if peers.len() < 2 {
            continue;
        }
        for peer in peers {
            scripts.push(replace_line(
                script,
                at,
                [&words[..peer], &words[peer + 1..]].concat().join(" "),
            ));
        }
    }
    scripts
}

/// Removes two servers, which keeps the parity, or one. A line that loses its subject is rejected.
fn fewer_servers(script: &Script) -> Vec<Script> {
    let mut scripts = Vec::new();
    for first in 0..script.servers {
        for second in 0..=first {
            let kept =
                Vec::from_iter((0..script.servers).filter(|&it| it != first && it != second));
            if kept.len() >= MIN_SERVERS {
                scripts.push(keep_servers(script, &kept));
            }
        }
    }
    scripts.sort_by_key(|script| script.servers);
    scripts
}

/// Keeps these servers, and numbers them in this order.
fn keep_servers(script: &Script, kept: &[usize]) -> Script {
    let script = map_words(script, |word| match parse_server(word) {
        Some(old) => kept.iter().position(|&it| it == old).map(|new| format!("S{new}")),
        None => Some(word.to_owned()),
    });
    Script { servers: kept.len(), ..script }
}

/// Returns the different words of a script, in the order in which they first appear.
fn distinct_words(script: &Script) -> Vec<&str> {
    let mut words = Vec::new();
    for word in script.lines.iter().flat_map(|line| line.text.split(' ')) {
        if !words.contains(&word) {
            words.push(word);
        }
    }
    words
}

fn normalize_servers(script: &Script) -> Script {
    let mut order = Vec::from_iter(distinct_words(script).into_iter().filter_map(parse_server));
    order.extend(Vec::from_iter((0..script.servers).filter(|it| !order.contains(it))));
    keep_servers(script, &order)
}

/// Replaces generated values, such as `c17`, with `a`, `b` and so on.
fn normalize_values(script: &Script) -> Script {
    let mut generated = distinct_words(script);
    generated.retain(|word| word.strip_prefix('c').is_some_and(|it| it.parse::<u32>().is_ok()));
    map_words(script, |word| {
        let letter = generated.iter().zip('a'..='z').find(|(old, _)| **old == word);
        Some(letter.map_or(word.to_owned(), |(_, letter)| letter.to_string()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A `start` needs the election of its server. A `release` fails if a `start` came before, or
    /// by luck: after a `run`, with any seed but 2.
    fn fake_play(script: &Script, seed: u64) -> Result<(Script, End)> {
        let mut played = Script { servers: script.servers, lines: Vec::new() };
        for line in &script.lines {
            played.lines.push(line.clone());
            let has = |start: &str| played.lines.iter().any(|it| it.text.starts_with(start));
            let is_valid = match Vec::from_iter(line.text.split(' '))[..] {
                ["start", server, _] => has(&format!("elect {server} ")),
                ["elect", _, "by", _, ..] | ["tick", _] | ["run", _] => true,
                ["release"] if has("start") || has("run") && seed != 2 => {
                    return Ok((played, End::Failed(FailureKind::Disagreement, String::new())));
                }
                _ => line.text == "release",
            };
            if !is_valid {
                return Ok((played, End::Refused));
            }
        }
        Ok((played, End::Passed))
    }

    fn failing_script() -> Repro {
        let lines = "tick S0;run 1s;elect S4 by S1 S3;tick S2;start S4 c4;start S4 c5;release";
        let lines =
            lines.split(';').map(|text| Line { text: text.to_owned(), plainer: Vec::new() });
        let script = Script { servers: 5, lines: lines.collect() };
        Repro { script, seeds: vec![77], failure: String::new() }
    }

    #[test]
    fn a_script_keeps_only_what_fails_with_all_seeds() {
        let short = shrink(failing_script(), &mut fake_play, None).unwrap();
        assert_eq!((short.script.servers, &short.seeds[..]), (3, &[1, 2, 3][..]));
        assert_eq!(short.script.line_texts(), ["elect S0 by S1", "start S0 a", "release"]);
    }

    #[test]
    fn after_the_deadline_only_names_are_normalized() {
        let past = Instant::now().checked_sub(Duration::from_millis(1));
        let same = shrink(failing_script(), &mut fake_play, past).unwrap();
        let expected = "tick S0;run 1s;elect S1 by S2 S3;tick S4;start S1 a;start S1 b;release";
        assert_eq!(same.script.line_texts().join(";"), expected);
    }
}
