//! Reads and validates the extra crates that an instructor allows, and locates hidden tests.

use std::path::Path;
use std::process::{Command, Output};

use catalog::course::Lab;
use toml_edit::{Document, Item as TomlItem, Table};

use crate::cargo::facades;
use crate::files::{checkout, git, manifest};

/// The folder with a subfolder of hidden tests for each lab.
pub const HIDDEN: &str = "course/hidden";

/// The name prefix of modules with hidden tests.
pub const HIDDEN_MODULE: &str = "hidden_";

const CRATES_TOML: &str = "course/crates.toml";

/// The manifest of a temporary package, used to check that Cargo can resolve a dependency.
const PROBE_MANIFEST: &str = "\
package = { name = 'lab', edition = '2024' }
lib.path = 'lib.rs'
[workspace]
[dependencies]
";

/// Returns the crates that every lab may use in addition to those of its skeleton.
pub(crate) fn allowed_crates(kit: &Path) -> Result<Table, String> {
    let path = kit.join(CRATES_TOML);
    if !path.exists() {
        return Ok(Table::new());
    }
    let text = checkout::read_text(&path)?;
    let mut file = manifest::parse(Path::new(CRATES_TOML), &text)?;
    let crates = file.remove("dependencies").map(TomlItem::into_table);
    let mut crates = match (crates, file.iter().next()) {
        (None, None) => Table::new(),
        (Some(Ok(crates)), None) => crates,
        _ => return Err(format!("{CRATES_TOML} must have only the table [dependencies]")),
    };
    for (key, source) in &crates {
        if let Some(problem) = rejection_reason(kit, key, source)? {
            return Err(format!("{CRATES_TOML}:{}: `{key}` {problem}", line_number(&text, key)));
        }
    }
    // Every lab has the facades under these names.
    crates.retain(|key, _| !facades::is_facade(key));
    if let Some(source) = crates.get_mut(facades::LOG_CRATE) {
        facades::prefer_log_facade(kit, source)?;
    }
    Ok(crates)
}

/// Returns the number of the line that names a crate.
fn line_number(text: &str, key: &str) -> usize {
    let start = || {
        let file = Document::parse(text).ok()?;
        Some(file.get("dependencies")?.as_table_like()?.key(key)?.span()?.start)
    };
    text[..start().unwrap_or_default()].matches('\n').count() + 1
}

/// Returns why the labs cannot use a dependency, or `None` if they can.
fn rejection_reason(kit: &Path, key: &str, source: &TomlItem) -> Result<Option<String>, String> {
    if facades::is_facade(key) {
        let Some(mismatch) = facades::incompatibility(kit, key, source)? else { return Ok(None) };
        return Ok(Some(format!(
            "asks for {}, but every lab now has the simulator's {key}: remove the line when the \
             students' code and your other crates fit that one; until then, keep your earlier kit",
            printing::escaped(&mismatch)
        )));
    }
    if let Some(name) = facades::bypassed_facade(key, source) {
        return Ok(Some(format!(
            "is the real crate {name}, which the simulator does not control: remove it, because \
             every lab has a {name} for the simulator"
        )));
    }
    let is_set = |field: &str| source.get(field).is_some_and(|it| it.as_bool() != Some(false));
    if let Some(field) = ["path", "optional"].into_iter().find(|field| is_set(field)) {
        return Ok(Some(format!("has `{field}`, so the grader could not build with it")));
    }
    if !is_set("workspace") {
        return git::with_temp_folder(|scratch| resolution_error(kit, key, source, scratch));
    }
    let manifest = manifest::read(&kit.join("Cargo.toml"))?;
    let is_shared =
        manifest["workspace"]["dependencies"].get(key).is_some() && Lab::of(key).is_none();
    Ok((!is_shared).then(|| "is not a crate of every workspace: write its version".to_owned()))
}

/// Has Cargo resolve a package with only this dependency, and returns its error, if any. Cargo uses
/// the network only if offline resolution fails.
fn resolution_error(
    kit: &Path,
    key: &str,
    source: &TomlItem,
    scratch: &Path,
) -> Result<Option<String>, String> {
    let path = scratch.join("Cargo.toml");
    let mut package = manifest::parse(&path, PROBE_MANIFEST)?;
    package["dependencies"][key] = source.clone();
    let resolve = |options: &[&str]| {
        let mut cargo = Command::new("cargo");
        cargo.args(["generate-lockfile", "--quiet", "--color=never", "--manifest-path"]).arg(&path);
        let output = cargo.args(options).current_dir(kit).output();
        output.map_err(|error| format!("cannot run cargo: {error}"))
    };
    checkout::write(&path, package.to_string().as_bytes(), false)?;
    let offline = resolve(&["--offline"])?;
    let Output { status, stderr, .. } =
        if offline.status.success() { offline } else { resolve(&[])? };
    let messages = String::from_utf8_lossy(&stderr);
    // Cargo's first line may only name the temporary package.
    let mut causes = messages.lines().map(str::trim).filter(|line| {
        !["", "Caused by:"].contains(line) && !line.contains(&*scratch.to_string_lossy())
    });
    let cause = causes.next().unwrap_or("no message").trim_start_matches("error: ");
    Ok((!status.success()).then(|| format!("is refused by Cargo: {}", printing::escaped(cause))))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::files::links;
    use crate::workspace::contents::{Handout, Item};
    use catalog::edition::Edition;

    #[test]
    fn students_get_the_allowed_crates_and_no_secrets() {
        let (ours, copy) = (crate::files::kit().unwrap(), tempfile::tempdir().unwrap());
        let kit = copy.path();
        let write =
            |name: &Path, text: &[u8]| checkout::write(&kit.join(name), text, false).unwrap();
        for name in git::files(&ours).unwrap() {
            write(&name, &fs::read(ours.join(&name)).unwrap());
        }
        let secret = format!("fn {}_2A() {{}}", "s3cret");
        write("course/hidden/raft/more.rs".as_ref(), secret.as_bytes());
        write(
            CRATES_TOML.as_ref(),
            b"[dependencies]\nitertools = '0.14'\nrand = '0.10.1'\nlazy-static = '1'",
        );
        git::create(kit, "The kit").unwrap();
        write("raft/tests/raft/exam.rs".as_ref(), secret.as_bytes());
        let edition = Edition::of(2023).unwrap();
        let handout = Handout { edition, labs: vec![edition.lab("raft").unwrap()], solved: vec![] };
        let grep = |items: &[Item], text: &str| {
            let has = |item: &&Item| String::from_utf8_lossy(&item.contents).contains(text);
            let mut names: Vec<_> =
                items.iter().filter(has).map(|it| links::to_slash(&it.path)).collect();
            names.retain(|name| !name.ends_with("src/class.rs"));
            names.sort();
            names.join(" ")
        };

        let (items, note) = handout.student_items(kit).unwrap();
        assert_eq!(grep(&items, &secret), "");
        assert_eq!(note, "Not in Git, so not handed out: raft/tests/raft/exam.rs\n");
        assert_eq!(grep(&items, "itertools = '0.14'"), "kit/originals/raft.toml raft/Cargo.toml");
        assert_eq!(grep(&items, "allows `itertools`."), "README.md kit/originals/README.txt");
        let items = handout.items_with_hidden_tests(kit).unwrap();
        assert_eq!(grep(&items, "rand = '0.10.1'") + &grep(&items, "lazy-static = '1'"), "");
        assert_eq!(grep(&items, &secret), "raft/tests/raft/exam.rs raft/tests/raft/hidden_more.rs");
        assert_eq!(grep(&items, "\nmod hidden_more;\n"), "raft/tests/raft/main.rs");

        write("raft/tests/raft/main.rs".as_ref(), b"mod exam;\n");
        let error = handout.student_items(kit).unwrap_err();
        assert!(
            error.contains("exam.rs is not in Git, but raft/tests/raft/main.rs needs"),
            "{error}"
        );

        for (line, cause) in [
            ("rand = '0.8'", "`rand` asks for a version other than 0.10,"),
            (
                "parking-lot.version = '=0.11.2'",
                "`parking-lot` asks for a version other than 0.12,",
            ),
            (
                "rand = { version = '0.10', features = ['serde'] }",
                "`rand` asks for the feature `serde`",
            ),
        ] {
            write(CRATES_TOML.as_ref(), format!("[dependencies]\n{line}").as_bytes());
            let error = allowed_crates(kit).unwrap_err();
            assert!(error.starts_with(&format!("course/crates.toml:2: {cause}")), "{error}");
        }
        for (line, in_lab, has_facade) in [
            ("log = '0.4.20'", "log = { workspace = true }", true),
            ("log = { version = '0.4', features = ['kv'] }", "true, features = ['kv'] }", true),
            ("log = { version = '0.4', features = ['kv_std'] }", "'0.4', features = ['kv_s", false),
            ("log = { workspace = true, features = ['kv_std'] }", "true, features = ['kv_s", false),
        ] {
            write(CRATES_TOML.as_ref(), format!("[dependencies]\n{line}").as_bytes());
            let items = handout.items(kit).unwrap();
            assert_eq!(grep(&items, in_lab), "kit/originals/raft.toml raft/Cargo.toml", "{line}");
            let facade = grep(&items, "\nlog = { package = \"labstd-log\"");
            let both = "Cargo.toml kit/originals/workspace.toml";
            assert_eq!(facade, if has_facade { both } else { "" }, "{line}");
        }
        for other_name in ["dice = { package = 'rand' }", "real-rand.workspace = true"] {
            write(CRATES_TOML.as_ref(), format!("[dependencies]\n{other_name}").as_bytes());
            let error = handout.items(kit).unwrap_err();
            assert!(error.contains("` is the real crate rand, "), "{error}");
        }
    }

    /// None of these cases makes Cargo contact a registry.
    #[test]
    fn unusable_crate_is_reported_with_its_line() {
        let kit = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            checkout::write(&kit.path().join(name), text.as_bytes(), false).unwrap();
        };
        write("Cargo.toml", "[workspace.dependencies]\nlibc = '0.2'\nraft.path = 'raft'");
        for (line, cause) in [
            ("strsim = 0.11", "invalid type: floating point `0.11`"),
            ("strsim = ['0.11']", "invalid type: sequence"),
            ("strsim = 'latest'", "version requirement `latest`"),
            ("strsim = { versoin = '0.11' }", "without providing a local path"),
            ("strsim = { version = '0.11', features = 'std' }", "expected a sequence"),
            ("[dependencies.strsim]\nversion = 1", "invalid type: integer `1`"),
            ("'str sim' = '0.11'", "invalid character ` `"),
            ("strsim = { version = '0.11', optional = true }", "has `optional`"),
            ("mine.path = '../mine'", "has `path`"),
            ("strsim.workspace = true", "is not a crate of every workspace"),
            ("raft.workspace = true", "is not a crate of every workspace"),
            ("strsim: 0.11", "key"),
        ] {
            write(
                CRATES_TOML,
                &format!("# Ours\r\n[dependencies]\r\nlibc.workspace = true\r\n{line}"),
            );
            let error = allowed_crates(kit.path()).unwrap_err();
            assert!(error.starts_with("course/crates.toml:4: "), "{line}: {error}");
            assert!(error.contains(cause) && !error.contains('\n'), "{line}: {error}");
        }
        let utf16 =
            "\u{feff}[dependencies]\r\nmine.path = 'a'".encode_utf16().flat_map(u16::to_le_bytes);
        fs::write(kit.path().join(CRATES_TOML), Vec::from_iter(utf16)).unwrap();
        assert!(allowed_crates(kit.path()).unwrap_err().starts_with("course/crates.toml:2: "));
    }
}
