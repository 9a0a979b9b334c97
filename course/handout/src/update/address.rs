//! Defines [`Address`], the address of a class's repository. It may contain an access token.

use std::path::{self, Path, PathBuf};

use super::STATE_DIR;
use crate::files::{checkout, git};

/// A shorter part of a login is not a token, but a name such as `git`.
const MIN_TOKEN_BYTES: usize = 4;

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

    pub(super) fn is_workspace(&self, workspace: &Path) -> bool {
        repository(&self.0, workspace) == workspace
    }

    /// Returns whether the workspace's remote `origin` is the same repository.
    pub(super) fn is_origin(&self, workspace: &Path) -> bool {
        // Git fails if there is no such remote.
        let query = ["config", "--get-regexp", r"^remote\.origin\.(push)?url$"];
        let settings = git::run(workspace, query, "").unwrap_or_default();
        let settings = String::from_utf8_lossy(&settings);
        let mut origins = settings.lines().filter_map(|line| line.split_once(' '));
        origins.any(|(_, origin)| repository(origin, workspace) == repository(&self.0, workspace))
    }

    /// Removes the token from Git's message. Git quotes the address, and a server may quote the token.
    pub(super) fn hide_token(&self, message: &str) -> String {
        let rest = without_scheme(&self.0);
        let login = rest.rsplit_once('@').map_or("", |(login, _)| login);
        let query = rest.split_once('?').map_or("", |(_, query)| query);
        let mut message = cli::without_credentials(message);
        for part in login.split(':').chain(query.split(['&', '='])) {
            if part.len() >= MIN_TOKEN_BYTES {
                message = message.replace(part, "***");
            }
        }
        message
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
