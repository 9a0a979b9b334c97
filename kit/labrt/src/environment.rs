//! Reads settings from the environment: labrt's own `LAB_*` variables, and the
//! variables of crates that use labrt.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use lazy_static::lazy_static;

use crate::config::{Clock, Config, Engine, GIGABYTE};

lazy_static! {
    static ref CONFIG: Config = Variables::from_env(Config::read);
}

/// The environment variables from which the crates read their settings.
///
/// Each crate reads only its own variables. A `LAB_` variable that no crate
/// reads is an error. So a program that uses only labrt rejects the variables
/// of the tester, because no crate of the program reads them:
///
/// ```
/// use labrt::{Config, Variables};
///
/// let environment = [("LAB_SEED", "0x2a"), ("LAB_DEPTH", "3")];
/// let settings = Variables::parse(environment, |variables| {
///     let depth = variables.read("LAB_DEPTH", "a whole number", |text| text.parse().ok())?;
///     Ok((Config::read(variables)?.seed, depth.unwrap_or(1)))
/// });
/// assert_eq!(settings, Ok((42, 3)));
///
/// let error = Variables::parse(environment, Config::read).unwrap_err();
/// assert!(error.starts_with("LAB_DEPTH=\"3\" is unknown; use LAB_CLOCK, "));
/// ```
#[derive(Debug)]
pub struct Variables {
    /// The variables that no crate has read yet, with their values.
    unread: BTreeMap<String, OsString>,
    /// The names that some crate has read, whether they are set or not.
    known: Vec<&'static str>,
}

impl Variables {
    /// Reads settings from the environment of this process.
    ///
    /// If a value is malformed, prints one line with the variable, its value
    /// and the accepted values, and exits the process with status 2.
    pub fn from_env<T>(read: impl FnOnce(&mut Self) -> Result<T, String>) -> T {
        Self::parse(std::env::vars_os(), read).unwrap_or_else(|error| {
            printing::to_stderr(format!("error: {error}\n"));
            std::process::exit(2);
        })
    }

    /// Reads settings from pairs of a name and a value.
    ///
    /// # Errors
    ///
    /// If `read` rejects a value, or does not read a `LAB_` variable that is
    /// set. The error is one line.
    pub fn parse<T, S: Into<OsString>>(
        pairs: impl IntoIterator<Item = (S, S)>,
        read: impl FnOnce(&mut Self) -> Result<T, String>,
    ) -> Result<T, String> {
        let mut variables = Variables { unread: BTreeMap::new(), known: Vec::new() };
        for (name, value) in pairs {
            variables.unread.insert(name.into().to_string_lossy().into_owned(), value.into());
        }
        let settings = read(&mut variables)?;
        match variables.unread.iter().find(|(name, _)| name.starts_with("LAB_")) {
            None => Ok(settings),
            Some((name, value)) => {
                let known = variables.known.join(", ");
                Err(format!("{name}={value:?} is unknown; use {known}"))
            }
        }
    }

    /// Reads one variable. Returns `None` if it is not set.
    ///
    /// # Errors
    ///
    /// If `parse` returns `None` for the value. The error is one line and
    /// contains `accepted`, a description of the accepted values.
    pub fn read<T>(
        &mut self,
        name: &'static str,
        accepted: &str,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<Option<T>, String> {
        self.known.push(name);
        let Some(value) = self.unread.remove(name) else { return Ok(None) };
        match value.to_str().and_then(|text| parse(text.trim())) {
            Some(setting) => Ok(Some(setting)),
            None => Err(format!("{name}={value:?} is not valid; expected {accepted}")),
        }
    }

    /// Reads the path of a file or folder, which may contain any bytes. Returns `None` if
    /// the variable is not set.
    ///
    /// # Errors
    ///
    /// If the path is empty.
    pub fn read_path(&mut self, name: &'static str) -> Result<Option<PathBuf>, String> {
        self.known.push(name);
        match self.unread.remove(name) {
            Some(path) if path.is_empty() => {
                Err(format!("{name}=\"\" is not valid; expected a path"))
            }
            path => Ok(path.map(PathBuf::from)),
        }
    }

    /// Reads a variable that is 0 or 1. Returns false if it is not set.
    ///
    /// # Errors
    ///
    /// If the variable is set to anything else.
    pub fn read_switch(&mut self, name: &'static str) -> Result<bool, String> {
        let on = self.read(name, "0 or 1", |text| match text {
            "0" => Some(false),
            "1" => Some(true),
            _ => None,
        })?;
        Ok(on.unwrap_or(false))
    }
}

impl Config {
    /// Returns the settings of a program that uses labrt alone. They are read
    /// once per process. Without `LAB_SEED` the seed is random.
    ///
    /// A malformed value or an unknown `LAB_` name ends the process; see
    /// [`Variables::from_env`].
    pub fn from_env() -> &'static Config {
        &CONFIG
    }

    /// Reads the variables of this crate.
    ///
    /// # Errors
    ///
    /// If a value is malformed.
    pub fn read(variables: &mut Variables) -> Result<Config, String> {
        let default = Config::default();
        let clock = variables.read("LAB_CLOCK", "virtual or real", |text| match text {
            "virtual" => Some(Clock::Virtual),
            "real" => Some(Clock::Real),
            _ => None,
        })?;
        let seed =
            variables.read("LAB_SEED", "a number below 2^64 (decimal or 0x...)", parse_seed)?;
        let engine = variables.read("LAB_ENGINE", "coro or os", |text| match text {
            "coro" => Some(Engine::Coro),
            "os" => Some(Engine::Os),
            _ => None,
        })?;
        let limit =
            variables.read("LAB_LIMIT", "seconds of virtual time, above 0", parse_seconds)?;
        let preempt = variables.read(
            "LAB_PREEMPT",
            "a whole number n: preempt at one in n locks and sends (0 disables preemption)",
            |text| text.parse().ok(),
        )?;
        let watchdog =
            variables.read("LAB_WATCHDOG", "seconds of CPU time, above 0", parse_seconds)?;
        let memory = variables.read("LAB_MEMORY", "a number of GB, above 0", |text| {
            let bytes = text.parse::<f64>().ok()? * GIGABYTE;
            (bytes >= 1.0 && bytes.is_finite()).then_some(bytes.round() as u64)
        })?;
        Ok(Config {
            clock: clock.unwrap_or(default.clock),
            seed: seed.unwrap_or_else(rand::random),
            engine: engine.unwrap_or(default.engine),
            limit: limit.unwrap_or(default.limit),
            preempt: preempt.unwrap_or(default.preempt),
            watchdog: watchdog.unwrap_or(default.watchdog),
            memory: memory.unwrap_or(default.memory),
            backtrace: variables.read_switch("LAB_BACKTRACE")?,
            keep_events: default.keep_events,
        })
    }
}

fn parse_seed(text: &str) -> Option<u64> {
    let (digits, radix) = match text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) {
        Some(hex) => (hex, 16),
        None => (text, 10),
    };
    // from_str_radix accepts a sign, which a seed must not have.
    if digits.starts_with(['+', '-']) { None } else { u64::from_str_radix(digits, radix).ok() }
}

/// Parses a number of seconds: at least a microsecond, less than a century.
/// Fractions are allowed.
fn parse_seconds(text: &str) -> Option<Duration> {
    const CENTURY_SECS: f64 = 100.0 * 365.0 * 86_400.0;
    let seconds: f64 = text.parse().ok()?;
    (1e-6..CENTURY_SECS).contains(&seconds).then(|| Duration::from_secs_f64(seconds))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_read() {
        let config = Variables::parse(
            [
                ("LAB_CLOCK", "real"),
                ("LAB_SEED", "0xff"),
                ("LAB_LIMIT", "1.5"),
                ("LAB_BACKTRACE", "1"),
                ("PATH", "/bin"),
            ],
            Config::read,
        )
        .expect("all are valid");
        assert_eq!(config.clock, Clock::Real);
        assert_eq!(config.seed, 255);
        assert_eq!(config.limit, Duration::from_millis(1500));
        let replay = "LAB_SEED=0xff LAB_CLOCK=real LAB_LIMIT=1.5 LAB_BACKTRACE=1";
        assert_eq!(config.replay_vars(), replay);
    }

    #[cfg(unix)]
    #[test]
    fn a_path_keeps_all_its_bytes() {
        use std::os::unix::ffi::OsStringExt;

        let path = OsString::from_vec(b"/tmp/a\xff ".to_vec());
        let pairs =
            [("LAB_FILE".into(), path.clone()), (OsString::from_vec(vec![0xff]), "".into())];
        let read = Variables::parse(pairs, |variables| variables.read_path("LAB_FILE"));
        assert_eq!(read, Ok(Some(path.into())));
        let error =
            Variables::parse([("LAB_SEED".into(), OsString::from_vec(vec![0xff]))], Config::read);
        assert!(error.is_err());
    }

    #[test]
    fn an_error_is_one_line_with_name_value_and_accepted_values() {
        for (name, value, accepted) in [
            ("LAB_CLOCK", "lunar", "virtual or real"),
            ("LAB_SEED", "twelve", "a number"),
            ("LAB_SEED", "0x-1", "a number"),
            ("LAB_SEED", "18446744073709551616", "a number"),
            ("LAB_SEED", "+5", "a number"),
            ("LAB_ENGINE", "steam", "coro or os"),
            ("LAB_LIMIT", "-1", "above 0"),
            ("LAB_LIMIT", "inf", "above 0"),
            ("LAB_LIMIT", "1e-12", "above 0"),
            ("LAB_PREEMPT", "x", "whole number"),
            ("LAB_WATCHDOG", "", "above 0"),
            ("LAB_MEMORY", "4GB", "a number of GB"),
            ("LAB_MEMORY", "0", "above 0"),
            ("LAB_BACKTRACE", "2", "0 or 1"),
            ("LAB_SEEDS", "1", "LAB_SEED"),
            ("LAB_RUNS", "5", "is unknown"),
        ] {
            let error = Variables::parse([(name, value)], Config::read).expect_err(name);
            assert!(error.starts_with(&format!("{name}={value:?}")), "{error}");
            assert!(error.contains(accepted), "{error}");
            assert!(!error.contains('\n'), "{error}");
        }
    }
}
