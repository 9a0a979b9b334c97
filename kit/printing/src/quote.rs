//! Writes command lines that a person can paste into a shell: PowerShell on Windows, and a
//! POSIX shell elsewhere.

use std::borrow::Cow;

/// The kinds of shells.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shell {
    /// sh, bash or zsh.
    Posix,
    /// Windows PowerShell, or a later version.
    PowerShell,
}

/// Returns a word of a command line, in quotes if the shell of this system needs them.
pub fn shell_quoted<T: AsRef<[u8]> + ?Sized>(word: &T) -> Cow<'_, str> {
    Shell::HERE.quoted(word.as_ref())
}

impl Shell {
    /// The usual shell of this system.
    pub const HERE: Shell = if cfg!(windows) { Shell::PowerShell } else { Shell::Posix };

    /// Returns a word of a command line, in quotes if the shell needs them. The result has no
    /// control characters, so it cannot control a terminal. For these, a POSIX word has a form
    /// such as `$'\x1b'`, which bash and zsh understand.
    pub fn quoted(self, word: &[u8]) -> Cow<'_, str> {
        let plain: &[u8] = if self == Shell::Posix { b"-_./:=+,@%" } else { b"_./:\\" };
        let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || plain.contains(byte);
        match (self, std::str::from_utf8(word)) {
            (_, Ok(text)) if !text.is_empty() && word.iter().all(is_plain) => Cow::Borrowed(text),
            (Shell::PowerShell, _) => Cow::Owned(powershell_quote(&String::from_utf8_lossy(word))),
            (Shell::Posix, Ok(text)) if !text.chars().any(char::is_control) => {
                Cow::Owned(format!("'{}'", text.replace('\'', r"'\''")))
            }
            (Shell::Posix, _) => {
                Cow::Owned(format!("$'{}'", word.iter().copied().map(escape).collect::<String>()))
            }
        }
    }

    /// Returns a line that runs a command with variables of the form `NAME=value`. The
    /// variables do not stay set afterwards. The words of `command` must be quoted already.
    pub fn line<'a>(self, variables: impl IntoIterator<Item = &'a str>, command: &str) -> String {
        let (mut set, mut unset) = (String::new(), String::new());
        for (name, value) in variables.into_iter().filter_map(|pair| pair.split_once('=')) {
            set += &match self {
                Shell::Posix => format!("{name}={} ", self.quoted(value.as_bytes())),
                Shell::PowerShell => format!("$env:{name}={}; ", powershell_quote(value)),
            };
            unset += &format!("$env:{name}=$null; ");
        }
        match self {
            Shell::Posix => set + command,
            // `finally` runs after Ctrl-C too, and `&` allows a program's name in quotes.
            Shell::PowerShell => format!("try {{ {set}& {command} }} finally {{ {unset}}}"),
        }
    }
}

/// Returns the form in which a byte is written between `$'` and `'`.
fn escape(byte: u8) -> String {
    match byte {
        b'\'' | b'\\' => format!("\\{}", char::from(byte)),
        b' '..=b'~' => char::from(byte).to_string(),
        _ => format!("\\x{byte:02x}"),
    }
}

/// Quotes a string for PowerShell, which also treats typographic quotes as delimiters.
fn powershell_quote(text: &str) -> String {
    let escape = |c: char| match c {
        '"' | '$' | '`' | '\u{201c}'..='\u{201e}' => format!("`{c}"),
        _ if c.is_control() => format!("$([char]{})", u32::from(c)),
        _ => c.to_string(),
    };
    format!("\"{}\"", text.chars().map(escape).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_last_only_for_the_command() {
        let line = |shell: Shell| shell.line(["A=0x2a", "B=x y=z"], "cargo test");
        assert_eq!(line(Shell::Posix), "A=0x2a B='x y=z' cargo test");
        assert_eq!(
            line(Shell::PowerShell),
            r#"try { $env:A="0x2a"; $env:B="x y=z"; & cargo test } finally { $env:A=$null; $env:B=$null; }"#
        );
    }

    #[test]
    fn powershell_expands_nothing_in_a_word() {
        for (word, quoted) in [
            (r"C:\labs\Cargo.toml", r"C:\labs\Cargo.toml"),
            (r"C:\my labs\it's", r#""C:\my labs\it's""#),
            ("@a,b", r#""@a,b""#),
            ("$(x) `y \"z\u{201d}\x1b", "\"`$(x) ``y `\"z`\u{201d}$([char]27)\""),
        ] {
            assert_eq!(Shell::PowerShell.quoted(word.as_bytes()), quoted);
        }
    }

    #[cfg(unix)]
    #[test]
    fn a_shell_reads_the_word_back() {
        let words: [&[u8]; 9] = [
            b"",
            b"/w/Cargo.toml",
            b"my labs/Cargo.toml",
            b"it's",
            b"$(rm -rf x); `y` \"z\" \\ * ~",
            "größe".as_bytes(),
            b"a\nb\x1b[2J\t'\\",
            b"caf\xe9 1",
            b"-x",
        ];
        for word in words {
            let quoted = shell_quoted(word);
            assert!(!quoted.chars().any(char::is_control), "{quoted:?}");
            let script = format!("printf %s {quoted}");
            let shell = std::process::Command::new("bash").args(["-c", &script]).output();
            assert_eq!(shell.expect("bash runs").stdout, word, "{quoted}");
        }
        assert_eq!(shell_quoted("/w/Cargo.toml"), "/w/Cargo.toml");
        assert_eq!(shell_quoted("my labs"), "'my labs'");
    }
}
