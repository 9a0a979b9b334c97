//! Makes `mr-out-*` name only the outputs of the latest job, and protects the inputs of that job.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use printing::escaped_name;

use crate::files::{self, LOCK, OUTPUT_PREFIX};

/// Returns an error if a job in this folder would replace, move or remove one of its inputs.
pub(crate) fn check_inputs(folder: &Path, inputs: &[String]) -> Result<(), String> {
    let Ok(folder) = fs::canonicalize(folder) else { return Ok(()) };
    let belongs_to_jobs = |path: &Path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        (name.starts_with(OUTPUT_PREFIX) || name == LOCK || files::job_of(&name).is_some())
            && path.parent().is_some_and(|it| fs::canonicalize(it).is_ok_and(|it| it == folder))
    };
    for input in inputs {
        // An input may be a link, lead through one, or be in a folder such as `mr-out-old`.
        let path = folder.join(input);
        let target = fs::canonicalize(&path).unwrap_or_default();
        if path.ancestors().chain(target.ancestors()).any(belongs_to_jobs) {
            return Err(format!(
                "the job would replace or move its input {input}: rename the input, or run the \
                 job in another folder"
            ));
        }
    }
    Ok(())
}

/// Returns the names in a folder that match `mr-out-*`.
pub(crate) fn find(folder: &Path) -> io::Result<BTreeSet<OsString>> {
    let mut names = BTreeSet::new();
    for entry in fs::read_dir(folder)? {
        names.insert(entry?.file_name());
    }
    names.retain(|name| name.as_encoded_bytes().starts_with(OUTPUT_PREFIX.as_bytes()));
    Ok(names)
}

/// Moves those of the `names` that a job does not replace into a new folder. If there are any,
/// returns a message for the user.
pub(crate) fn move_away(
    folder: &Path,
    mut names: BTreeSet<OsString>,
    n_reduce: u64,
) -> io::Result<Option<String>> {
    for reduce in 0..n_reduce {
        names.remove(OsStr::new(&files::output_name(reduce)));
    }
    let what = match names.first() {
        None => return Ok(None),
        Some(name) if names.len() == 1 => format!("the old output {}", escaped_name(name)),
        Some(_) => format!("{} old outputs", names.len()),
    };
    let mut number = 1;
    let target = loop {
        // The name does not begin with `mr-`, because the course's scripts run `rm -f mr-*`.
        let target = folder.join(format!("old-outputs-{number}"));
        match fs::create_dir(&target) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
            created => break created.map(|()| target)?,
        }
    };
    for name in names {
        fs::rename(folder.join(&name), target.join(&name))?;
    }
    Ok(Some(format!("moved {what} to {}", escaped_name(&target))))
}
