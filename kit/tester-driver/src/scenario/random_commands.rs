//! Collects the scenario commands that apply in a state, and samples one for `lab search`.

use labrt::Generator;

use super::controller::Stage;
use super::participants::name;

/// Each trial multiplies each kind's weight by one of these, so that trials differ.
const WEIGHT_FACTORS: [u64; 4] = [0, 1, 1, 3];

/// A kind with at least this weight drives the protocol, so no trial disables it.
const ALWAYS_ENABLED_WEIGHT: u64 = 40;

/// The candidate commands from which `lab search` samples the next one.
#[derive(Debug)]
pub struct Moves {
    all: Vec<Candidate>,
    /// The commands of lab parts that are not implemented yet.
    excluded: Vec<String>,
}

#[derive(Debug)]
struct Candidate {
    kind: &'static str,
    weight: u64,
    lines: String,
    peers: Vec<usize>,
    min_peers: usize,
}

impl Moves {
    pub(super) fn new(excluded: &[String]) -> Self {
        Moves { all: Vec::new(), excluded: excluded.to_vec() }
    }

    /// Returns whether this command's lab part is implemented, as far as the search knows.
    pub fn allows(&self, word: &str) -> bool {
        !self.excluded.iter().any(|it| it == word)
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
            self.all.push(Candidate {
                kind,
                weight,
                lines,
                peers: peers.to_vec(),
                min_peers: at_least,
            });
        }
    }

    pub(super) fn add_message_commands(&mut self, stage: &Stage) {
        let mut links = Vec::new();
        stage.queue.with(|queue| {
            for envelope in &queue.envelopes {
                links.push((envelope.route(), envelope.is_held, envelope.message.is_reply()));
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

    /// Samples a move by weight, then its peers. The same `bias_seed` favours the same kinds.
    pub(super) fn sample(&self, random: &mut Generator, bias_seed: u64) -> Option<String> {
        let weights = Vec::from_iter(self.all.iter().map(|it| self.weight(it, bias_seed)));
        let total = weights.iter().sum();
        if total == 0 {
            return None;
        }
        let mut left = random.below(total);
        for (candidate, weight) in self.all.iter().zip(weights) {
            if left < weight {
                return Some(candidate.with_random_peers(random));
            }
            left -= weight;
        }
        unreachable!("the weights add up to the total")
    }

    fn weight(&self, candidate: &Candidate, bias_seed: u64) -> u64 {
        let key = candidate
            .kind
            .bytes()
            .fold(bias_seed, |key, byte| key.wrapping_mul(31) ^ u64::from(byte));
        let factor =
            WEIGHT_FACTORS[Generator::from_seed(key).below(WEIGHT_FACTORS.len() as u64) as usize];
        let factor = if candidate.weight >= ALWAYS_ENABLED_WEIGHT { factor.max(1) } else { factor };
        let same_kind = self.all.iter().filter(|other| other.kind == candidate.kind).count() as u64;
        1000 * candidate.weight * factor / same_kind
    }
}

impl Candidate {
    fn with_random_peers(&self, random: &mut Generator) -> String {
        let mut peers = self.peers.clone();
        random.shuffle(&mut peers);
        // The smaller of two sizes, because small groups make the logs differ.
        let sizes = [(); 2].map(|()| random.between(self.min_peers as u64, peers.len() as u64));
        peers.truncate(sizes[0].min(sizes[1]) as usize);
        peers.sort_unstable();
        self.lines.replace('*', &Vec::from_iter(peers.into_iter().map(name)).join(" "))
    }
}
