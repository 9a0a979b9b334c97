//! Clones the repository of a class, and logs in as `git fetch` would in the workspace.
//!
//! A clone does not read the workspace's settings, such as an account that an `includeIf` selects.
//! So it gets all of them, in their order, as its only configuration.
//!
//! Other users of the machine can read the arguments of a process. So the settings and the
//! address's login reach Git through files in a private folder.

use std::path::{Path, PathBuf};

use super::address::Address;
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
    let clone = scratch.join("class");
    let config = scratch.join("config");
    let login_file = scratch.join("login");
    let run = |url: &str, settings: &[Setting]| {
        write_config(&config, settings)?;
        let mut git = git::command(folder, ["clone", "--quiet", "--bare", "--", url]);
        git.arg(&clone).env(LOGIN_FILE_VAR, &login_file);
        git.env("GIT_CONFIG_GLOBAL", &config).env("GIT_CONFIG_NOSYSTEM", "1");
        git.env_remove("GIT_CONFIG_COUNT").env_remove("GIT_CONFIG_PARAMETERS");
        git::output(&mut git, "").map_err(|error| describe(address.hide_token(&error)))
    };
    let Some(login) = address.login() else {
        return run(address.for_git(), &settings).map(|_| clone);
    };
    checkout::write(&login_file, login.for_credential_store().as_bytes(), false)?;
    let mut with_login = settings.clone();
    with_login.retain(|(name, _)| !name.starts_with("credential."));
    let helper = format!("store --file=\"${LOGIN_FILE_VAR}\"");
    with_login.push(("credential.helper".into(), helper));
    let mut result = run(&login.bare_url(), &with_login);
    // Git first tries a name without a password as a token, and then asks for its password.
    if result.is_err() && login.password.is_none() {
        let mut with_name = settings;
        with_name.retain(|(name, _)| !is_account(name));
        with_name.push(("credential.username".into(), login.decoded_name()));
        result = run(&login.bare_url(), &with_name);
    }
    result.map(|_| clone)
}

fn is_account(setting: &str) -> bool {
    setting.starts_with("credential.") && setting.ends_with(".username")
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
    let ask = |arguments: [&str; 3]| {
        let output = git::run(folder, ["-c", &include].into_iter().chain(arguments), "")?;
        Ok::<_, String>(String::from_utf8_lossy(&output).into_owned())
    };
    let mut settings = Vec::new();
    for setting in ask(["config", "--list", "-z"])?.split_terminator('\0') {
        let (name, value) = setting.split_once('\n').unwrap_or((setting, "true"));
        if !OMITTED_SETTINGS.iter().any(|start| name.starts_with(start)) {
            settings.push((name.to_owned(), value.to_owned()));
        }
    }
    let rewritten = ask(["ls-remote", "--get-url", REMOTE])?;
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
