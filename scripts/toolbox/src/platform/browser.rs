//! Opens a page in the user's browser.

use std::env;
use std::ffi::{OsStr, OsString};
use std::process::{Child, Command, Stdio};

use super::shield_from_ctrl_c;

/// Tries the commands of `BROWSER`, the system's opener, and then Windows' Explorer for WSL.
pub fn open_in_browser(url: &str) {
    let url = url.to_owned();
    // An opener may run as long as the browser.
    std::thread::spawn(move || {
        for command in commands(&env::var_os("BROWSER").unwrap_or_default(), &url) {
            // The status says nothing here. For example, that of `explorer.exe` is always 1.
            if let Some(mut child) = start(&command) {
                _ = child.wait();
                return;
            }
        }
        let opener = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
        let child = start(&[opener, &url]);
        if !child.is_some_and(|mut it| it.wait().is_ok_and(|status| status.success())) {
            _ = start(&["explorer.exe", &url]).map(|mut it| it.wait());
        }
    });
}

/// Returns the commands that a value of `BROWSER` may mean, such as `firefox:cmd.exe /c start %s`.
fn commands(value: &OsStr, url: &str) -> Vec<Vec<OsString>> {
    // The whole value may be a path with spaces.
    let mut commands = vec![vec![value.to_owned(), url.into()]];
    for alternative in env::split_paths(value) {
        let mut line = alternative.to_string_lossy().into_owned();
        if line.trim().is_empty() {
            continue;
        }
        if !line.contains("%s") {
            line += " %s";
        }
        commands.push(line.split_whitespace().map(|word| word.replace("%s", url).into()).collect());
    }
    commands
}

fn start(words: &[impl AsRef<OsStr>]) -> Option<Child> {
    let mut command = Command::new(&words[0]);
    command.args(&words[1..]).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    // The other tabs of the browser must survive our Ctrl-C.
    shield_from_ctrl_c(&mut command).spawn().ok()
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn the_variable_may_have_arguments_and_alternatives() {
        let commands = commands("cmd.exe /c start::my browser --url=%s".as_ref(), "URL");
        let expected: [&[&str]; 3] = [
            &["cmd.exe /c start::my browser --url=%s", "URL"],
            &["cmd.exe", "/c", "start", "URL"],
            &["my", "browser", "--url=URL"],
        ];
        assert_eq!(commands, expected);
    }
}
