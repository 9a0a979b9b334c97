//! The lines that make sense in a state, and the choice among them.

use labrt::Generator;

use super::party::name;
use super::stage::Stage;

/// Each try multiplies the weight of each kind by one of these, so that the tries differ.
const FACTORS: [u64; 4] = [0, 1, 1, 3];

/// A kind with this weight drives the protocol, so no try leaves it out.
const ESSENTIAL: u64 = 40;

/// The lines from which `lab search` draws the next one.
#[derive(Debug)]
pub struct Moves {
    all: Vec<Move>,
    /// The words of the parts that are not written.
    without: Vec<String>,
}

#[derive(Debug)]
struct Move {
    kind: &'static str,
    weight: u64,
    lines: String,
    peers: Vec<usize>,
    at_least: usize,
}

impl Moves {
    pub(super) fn new(without: &[String]) -> Self {
        Moves { all: Vec::new(), without: without.to_vec() }
    }

    /// Returns whether the part with this command is written, as far as the search knows.
    pub fn allows(&self, word: &str) -> bool {
        !self.without.iter().any(|it| it == word)
    }

    /// Adds one line, or several with `; ` between them. `$` stands for a new word. All moves of a
    /// kind share its weight.
    pub fn add(&mut self, kind: &'static str, weight: u64, lines: String) {
        self.add_with(kind, weight, lines, &[], 0);
    }

    /// Adds lines in which `*` stands for at least this many of the peers.
    pub fn add_with(
        &mut self,
        kind: &'static str,
        weight: u64,
        lines: String,
        peers: &[usize],
        at_least: usize,
    ) {
        if peers.len() >= at_least && lines.split(' ').all(|word| self.allows(word)) {
            self.all.push(Move { kind, weight, lines, peers: peers.to_vec(), at_least });
        }
    }

    /// Adds what can happen to the waiting messages.
    pub(super) fn add_mail(&mut self, stage: &Stage) {
        let mut links = Vec::new();
        stage.mail.with(|mail| {
            for letter in &mail.letters {
                links.push((letter.link(), letter.is_held, letter.message.is_reply()));
            }
        });
        links.sort_unstable();
        links.dedup();
        for ((from, to), is_held, is_reply) in links {
            let link = format!("{} to {}", name(from), name(to));
            if is_held {
                self.add("release", 10, format!("release {link}"));
                continue;
            }
            self.add("deliver", 40, format!("deliver {link}"));
            self.add("hold", 20, format!("hold {link}"));
            if !is_reply {
                self.add("copy", 5, format!("copy {link}; hold copies"));
            }
        }
    }

    /// Draws a move by its weight, and then its peers. The same `taste` favours the same kinds.
    pub(super) fn draw(&self, random: &mut Generator, taste: u64) -> Option<String> {
        let weights = Vec::from_iter(self.all.iter().map(|it| self.weight(it, taste)));
        let total = weights.iter().sum();
        if total == 0 {
            return None;
        }
        let mut left = random.below(total);
        for (candidate, weight) in self.all.iter().zip(weights) {
            if left < weight {
                return Some(candidate.with_peers(random));
            }
            left -= weight;
        }
        unreachable!("the weights add up to the total")
    }

    fn weight(&self, of: &Move, taste: u64) -> u64 {
        let key = of.kind.bytes().fold(taste, |key, byte| key.wrapping_mul(31) ^ u64::from(byte));
        let factor = FACTORS[Generator::from_seed(key).below(FACTORS.len() as u64) as usize];
        let factor = if of.weight >= ESSENTIAL { factor.max(1) } else { factor };
        let of_kind = self.all.iter().filter(|other| other.kind == of.kind).count() as u64;
        1000 * of.weight * factor / of_kind
    }
}

impl Move {
    fn with_peers(&self, random: &mut Generator) -> String {
        let mut peers = self.peers.clone();
        random.shuffle(&mut peers);
        // The smaller of two sizes, because small groups make the logs differ.
        let sizes = [(); 2].map(|()| random.between(self.at_least as u64, peers.len() as u64));
        peers.truncate(sizes[0].min(sizes[1]) as usize);
        peers.sort_unstable();
        self.lines.replace('*', &Vec::from_iter(peers.into_iter().map(name)).join(" "))
    }
}
