//! Defines [`Address`], the address of a class's repository. It may contain an access token.

use std::collections::BTreeSet;
use std::path::{self, Path, PathBuf};

use super::STATE_DIR;
use super::repository::Repository;
use crate::files::{checkout, git};

/// A shorter part of a login is not a token, but a name such as `git`.
const MIN_TOKEN_BYTES: usize = 4;

/// The protocols for which a credential helper can replace the login in a URL, or that ignore it.
const SCHEMES_WITH_TOKENS: [&str; 5] = ["file", "ftp", "ftps", "http", "https"];

/// A URL, or an absolute path.
pub(super) struct Address(String);

impl Address {
    /// Makes a relative path absolute, because the next update may start in a different folder.
    pub(super) fn new(text: &str) -> Self {
        let path = match dunce::canonicalize(text) {
            Err(_) if !text.contains(':') => path::absolute(text).ok(),
            path => path.ok(),
        };
        Address(path.as_deref().and_then(Path::to_str).unwrap_or(text).to_owned())
    }

    /// Takes an address that Git has printed.
    pub(super) fn verbatim(text: &str) -> Self {
        Address(text.to_owned())
    }

    /// Returns the address that an earlier update has remembered.
    pub(super) fn remembered(workspace: &Path) -> Result<Self, String> {
        if !workspace.join(Self::file()).is_file() {
            return Err(
                "no address is remembered: add the ADDRESS of your class's repository".into()
            );
        }
        Ok(Address::new(checkout::read_text(&workspace.join(Self::file()))?.trim()))
    }

    pub(super) fn remember(&self, workspace: &Path) -> Result<(), String> {
        checkout::write_if_changed(&workspace.join(Self::file()), self.0.as_bytes())
    }

    fn file() -> PathBuf {
        Path::new(STATE_DIR).join("address")
    }

    /// Returns the whole text, which only Git may get.
    pub(super) fn for_git(&self) -> &str {
        &self.0
    }

    /// Returns the parts of a URL whose login may be a token.
    pub(super) fn login(&self) -> Option<Login<'_>> {
        let (scheme, rest) = self.0.split_once("://")?;
        let (login, _) = rest.split(['/', '?', '#']).next()?.rsplit_once('@')?;
        let location = &rest[login.len() + 1..];
        let (name, password) = match login.split_once(':') {
            Some((name, password)) => (name, Some(password)),
            None => (login, None),
        };
        SCHEMES_WITH_TOKENS.contains(&scheme).then_some(Login { scheme, name, password, location })
    }

    pub(super) fn has_query(&self) -> bool {
        self.0.split_once("://").is_some_and(|(_, rest)| rest.contains('?'))
    }

    pub(super) fn is_workspace(&self, workspace: &Path) -> bool {
        repository(&self.0, workspace) == workspace
    }

    /// Returns the names of the workspace's remotes that are the same repository.
    pub(super) fn remotes(&self, workspace: &Path) -> BTreeSet<String> {
        let Some(Repository { top, .. }) = Repository::of(workspace) else {
            return BTreeSet::new();
        };
        // Git fails if there is no remote.
        let query = ["config", "--get-regexp", r"^remote\..*\.(push)?url$"];
        let settings = git::run(&top, query, "").unwrap_or_default();
        let mut names = BTreeSet::new();
        for line in String::from_utf8_lossy(&settings).lines() {
            if let Some((key, url)) = line.trim_start_matches("remote.").split_once(' ')
                && repository(url, &top) == repository(&self.0, &top)
            {
                names.extend(key.rsplit_once('.').map(|(name, _)| name.to_owned()));
            }
        }
        names
    }

    /// Removes the token from Git's message. Git quotes the address, and a server may quote the token.
    pub(super) fn hide_token(&self, message: &str) -> String {
        let rest = without_scheme(&self.0);
        let login = rest.rsplit_once('@').map_or("", |(login, _)| login);
        let mut message = cli::without_credentials(message);
        for part in login.split(':') {
            if part.len() >= MIN_TOKEN_BYTES {
                message = message.replace(part, "***");
            }
        }
        message
    }
}

/// The parts of `scheme://name:password@location`, with their percent-encoding.
pub(super) struct Login<'a> {
    scheme: &'a str,
    pub(super) name: &'a str,
    pub(super) password: Option<&'a str>,
    location: &'a str,
}

impl Login<'_> {
    pub(super) fn bare_url(&self) -> String {
        format!("{}://{}", self.scheme, self.location)
    }

    /// Returns the line for the file of `git credential-store`, which requires a password.
    pub(super) fn for_credential_store(&self) -> String {
        let Login { scheme, name, password, location } = self;
        let password = password.unwrap_or_default().replace('@', "%40");
        format!("{scheme}://{}:{password}@{location}\n", name.replace('@', "%40"))
    }
}

fn without_scheme(address: &str) -> &str {
    address.split_once("://").map_or(address, |(_, rest)| rest)
}

/// Returns what the addresses of one repository have in common. For example, that is
/// `host/me/labs` for both `git@host:me/labs.git` and `https://host/Me/labs/`.
fn repository(address: &str, workspace: &Path) -> PathBuf {
    let path = address.trim_start_matches("file://");
    for suffix in ["", ".git"] {
        if let Ok(mut folder) = dunce::canonicalize(workspace.join(format!("{path}{suffix}"))) {
            if folder.ends_with(".git") {
                folder.pop();
            }
            return folder;
        }
    }
    let address = without_scheme(address);
    let address = address.rsplit_once('@').map_or(address, |(_, rest)| rest).to_lowercase();
    let mut names = Vec::from_iter(address.split([':', '/']));
    if names.get(1).is_some_and(|port| port.parse::<u16>().is_ok()) {
        names.remove(1);
    }
    names.iter().map(|name| name.trim_end_matches(".git")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_spellings_name_one_repository() {
        for address in [
            "git@host:me/labs.git",
            "ssh://git@host:2222/me/labs",
            "https://me:token@Host/Me/labs.git/",
        ] {
            assert_eq!(repository(address, ".".as_ref()), Path::new("host/me/labs"), "{address}");
        }
    }
}
