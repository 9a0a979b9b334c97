//! Configures the lints of a workspace, so that students see warnings only about their own labs.

use toml_edit::Table;

use crate::files::item::Item;
use crate::files::manifest;

/// Silences rustc and Cargo in the kit's packages, where a newer version would warn about code that
/// students must not edit.
pub(crate) fn silence_kit_warnings(items: &mut [Item]) -> Result<(), String> {
    for item in items.iter_mut().filter(|it| !it.is_students && it.path.ends_with("Cargo.toml")) {
        let mut manifest = manifest::parse(&item.path, &String::from_utf8_lossy(&item.contents))?;
        if manifest.contains_key("package") {
            let allow = |lint| Table::from_iter([(lint, "allow")]);
            let lints = [("rust", allow("warnings")), ("cargo", allow("unused_dependencies"))];
            manifest["lints"] = Table::from_iter(lints).into();
        }
        item.contents = manifest.to_string().into_bytes();
    }
    Ok(())
}
