//! Defines the command-line options that several tools share.

/// Parses a seed: in hexadecimal with 0x, as the tests print it, or in decimal.
pub fn parse_seed(text: &str) -> Result<u64, String> {
    let seed = match text.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16),
        None => text.parse(),
    };
    seed.map_err(|error| format!("{error}; a seed is a 64-bit number (decimal or 0x...)"))
}

/// Part `index` of `count` parts of the seeds, numbered from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shard {
    pub index: u64,
    pub count: u64,
}

pub fn parse_shard(text: &str) -> Result<Shard, String> {
    let numbers = text.split_once('/').and_then(|(index, count)| {
        Some(Shard { index: index.parse().ok()?, count: count.parse().ok()? })
    });
    let fits = |shard: &Shard| (1..=shard.count).contains(&shard.index);
    numbers.filter(fits).ok_or_else(|| "expected I/N with I from 1 to N, such as 2/8".to_owned())
}

/// The features with which Cargo builds the tests.
#[derive(Debug, clap::Args)]
pub struct Features {
    /// Build with these features, as `cargo test` does.
    #[arg(short = 'F', long, value_name = "FEATURES")]
    features: Vec<String>,

    /// Build with all features.
    #[arg(long)]
    all_features: bool,

    /// Build without the default features.
    #[arg(long)]
    no_default_features: bool,
}

impl Features {
    /// Returns the same options for Cargo.
    pub fn arguments(&self) -> Vec<String> {
        let named = self.features.iter().flat_map(|list| ["--features", list]);
        let all = self.all_features.then_some("--all-features");
        let no_default = self.no_default_features.then_some("--no-default-features");
        named.chain(all).chain(no_default).map(str::to_owned).collect()
    }
}
