//! Clones the repository of a class, and logs in as `git fetch` would in the workspace.
//!
//! A clone does not read the workspace's settings, such as an account that an `includeIf` selects.
//! So it gets all of them, in their order, as its only configuration.
//!
//! Other users of the machine can read the arguments of a process. So the settings and the
//! address's login reach Git through files in a private folder.

use std::env;
use std::path::{Path, PathBuf};

use super::address::{Address, Login};
use crate::files::{checkout, git};

/// The name under which Git sees the address among the workspace's remotes.
const REMOTE: &str = "lab-update";

/// How the names of the settings begin that the clone does not get. They have had their effect
/// already, or describe the student's repository.
const OMITTED_SETTINGS: [&str; 7] =
    ["include.", "includeif.", "url.", "remote.", "core.bare", "core.hookspath", "core.worktree"];

/// The variable with the path of the file that has the address's login.
const LOGIN_FILE_VAR: &str = "LAB_UPDATE_LOGIN_FILE";

/// A setting's name and value.
type Setting = (String, String);

/// Makes a bare clone in `scratch`, a private folder, and returns its path. Git runs in `folder`,
/// because a setting may have a relative path, such as that of an SSH key.
pub(super) fn clone(address: &Address, folder: &Path, scratch: &Path) -> Result<PathBuf, String> {
    let describe = |error: String| {
        let error = address.hide_token(&Vec::from_iter(error.split_whitespace()).join(" "));
        format!("cannot fetch the class's repository: {}", error.replace("fatal: ", ""))
    };
    let (address, settings) = read_settings(address, folder, scratch).map_err(describe)?;
    if address.has_query() {
        return Err("the address has a query (`?`), which other users could read in Git's \
                    arguments: remove it, and give a token as the password of the address"
            .to_owned());
    }
    let clone = scratch.join("class");
    let [config, global, login_file] = ["config", "global", "login"].map(|it| scratch.join(it));
    // Git before 2.32 ignores `GIT_CONFIG_GLOBAL`, so the settings are included. But the process
    // that reads a local repository gets only the global ones.
    let include = format!("include.path={}", config.display());
    let safe = settings.iter().filter(|(name, _)| name == "safe.directory");
    write_config(&global, &Vec::from_iter(safe.cloned()))?;
    let run = |url: &str, settings: &[Setting], login_file: Option<&Path>| {
        write_config(&config, settings)?;
        let mut git = git::command(folder, ["-c", &include, "clone", "--quiet", "--bare", "--"]);
        git.arg(url).arg(&clone);
        git.env("GIT_CONFIG_GLOBAL", &global).env("GIT_CONFIG_NOSYSTEM", "1");
        git.env_remove("GIT_CONFIG_COUNT").env_remove("GIT_CONFIG_PARAMETERS");
        if let Some(file) = login_file {
            // Git would prefer an account in `~/.netrc` to that of a credential helper.
            git.env(LOGIN_FILE_VAR, file).env("HOME", scratch).env_remove("NETRC");
        }
        let output = git::output(&mut git, "");
        output.map(|_| clone.clone()).map_err(|error| describe(address.hide_token(&error)))
    };
    let Some(login) = address.login() else { return run(address.for_git(), &settings, None) };
    checkout::write(&login_file, login.for_credential_store().as_bytes(), false)?;
    let result = run(&login.bare_url(), &with_login(&settings, &login), Some(&login_file));
    // Git erases a login that the server rejects. Such a name is no token, and needs a password.
    if login.password.is_none() && checkout::read(&login_file)?.is_empty() {
        return run(address.for_git(), &settings, None);
    }
    result
}

/// Returns the settings for a clone whose URL lacks the login, and whose home folder is different.
fn with_login(settings: &[Setting], login: &Login<'_>) -> Vec<Setting> {
    let mut changed = Vec::new();
    for (name, value) in settings.iter().filter(|(name, _)| !name.starts_with("credential.")) {
        let value = match (env::home_dir(), value.strip_prefix("~/")) {
            (Some(home), Some(path)) => home.join(path).display().to_string(),
            _ => value.clone(),
        };
        changed.push((name.replace(&format!("://{}@", login.name), "://"), value));
    }
    // Git before 2.32 would first ask the user's helpers.
    changed.push(("credential.helper".into(), String::new()));
    changed.push(("credential.helper".into(), format!("store --file=\"${LOGIN_FILE_VAR}\"")));
    changed
}

/// Returns the address as `insteadOf` rewrites it, which may add a token, and the settings for it.
fn read_settings(
    address: &Address,
    folder: &Path,
    scratch: &Path,
) -> Result<(Address, Vec<Setting>), String> {
    let remote = scratch.join("remote");
    write_config(&remote, &[(format!("remote.{REMOTE}.url"), address.for_git().into())])?;
    let include = format!("include.path={}", remote.display());
    let ask =
        |arguments: &[&str]| git::run(folder, arguments, "").map(String::from_utf8_lossy_owned);
    // Git before 2.32 has read the user's headers already, and must not send them twice.
    let mut settings = vec![("http.extraheader".to_owned(), String::new())];
    for setting in ask(&["config", "--list", "-z"])?.split_terminator('\0') {
        let (name, value) = setting.split_once('\n').unwrap_or((setting, "true"));
        if !OMITTED_SETTINGS.iter().any(|start| name.starts_with(start)) {
            settings.push((name.to_owned(), value.to_owned()));
        }
    }
    let rewritten = ask(&["-c", &include, "ls-remote", "--get-url", REMOTE])?;
    Ok((Address::verbatim(rewritten.trim_end_matches('\n')), settings))
}

/// Writes a configuration file. `git config` would need the values as arguments.
fn write_config(path: &Path, settings: &[Setting]) -> Result<(), String> {
    let quoted = |text: &str| {
        format!("\"{}\"", text.replace('\\', r"\\").replace('"', r#"\""#).replace('\n', r"\n"))
    };
    let mut text = String::new();
    for (name, value) in settings {
        let Some((section, key)) = name.rsplit_once('.') else { continue };
        let header = match section.split_once('.') {
            Some((section, subsection)) => format!("{section} {}", quoted(subsection)),
            None => section.to_owned(),
        };
        text += &format!("[{header}]\n{key} = {}\n", quoted(value));
    }
    checkout::write(path, text.as_bytes(), false)
}
