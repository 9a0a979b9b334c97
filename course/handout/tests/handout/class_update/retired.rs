//! Checks that an update removes the dependencies on retired packages, and no others.

use super::RAFT;
use super::fixture::{Folder, MANIFEST, class_and_student};

/// Adds a package to the class's kit.
fn add_package(class: &Folder, name: &str) {
    class.write(&format!("kit/{name}/Cargo.toml"), "");
    class.write(&format!("kit/{name}/src/lib.rs"), "");
    class.write("Cargo.toml", format!("{MANIFEST}{name} = {{ path = 'kit/{name}' }}\n"));
}

#[test]
fn each_form_of_a_dependency_on_a_dropped_package_is_removed() {
    let (_top, class, student) = class_and_student();
    add_package(&class, "old");
    class.publish(2023, &[]);
    student.update("../class");
    let of_registry = "[dependencies]\nold = '1'\n";
    let empty = "[dev-dependencies]\n";
    student.write(RAFT, "mine");
    student.write("raft/Cargo.toml", format!("{empty}old.workspace = true\n"));
    let renamed = "[target.'cfg(unix)'.dependencies.other]\npath = '../kit/old'\n";
    student.write("kvraft/Cargo.toml", format!("{of_registry}{renamed}"));
    student.write("util/Cargo.toml", format!("{empty}old = {{ workspace = true }}\n"));
    student.write("Cargo.toml", student.read("Cargo.toml").replacen("\"]", "\", \"util\"]", 1));
    class.git("rm -r kit");
    class.write("Cargo.toml", MANIFEST);
    class.publish(2023, &[]);

    assert!(student.update("../class").contains("docs/upgrading.md"));
    assert_eq!(student.read("raft/Cargo.toml"), empty);
    assert_eq!(student.read("kvraft/Cargo.toml"), of_registry);
    assert_eq!(student.read("util/Cargo.toml"), empty);
    assert!(!student.read("Cargo.toml").contains("old"));

    // An earlier update has removed the package, but has left these lines.
    student.write("raft/Cargo.toml", format!("{empty}old.workspace = true\n"));
    class.write("Cargo.toml", format!("{MANIFEST}new = '1'\n"));
    class.publish(2023, &[]);
    student.write("Cargo.toml", &(class.read("Cargo.toml") + "old = { path = 'kit/old' }\n"));
    let text = student.update("../class");
    assert!(!text.contains("replaced your edits") && !text.contains("upgrading.md"), "{text}");
    assert_eq!(student.read("raft/Cargo.toml"), empty);
}
