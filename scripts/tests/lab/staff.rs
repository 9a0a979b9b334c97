//! `lab` hands the commands for instructors over to the kit's grader.

use crate::common::{CommandExt, Folder};

/// A grader that prints its arguments.
const GRADER: &str = r#"fn main() {
    print!("{:?}", Vec::from_iter(std::env::args().skip(1)));
    std::process::exit(1)
}"#;

#[test]
fn the_grader_gets_the_arguments_and_decides_the_status() {
    let manifest = "[package]\nname = 'staff'\nedition = '2024'\n[workspace]";
    let kit = Folder::new(&[("Cargo.toml", manifest), ("src/bin/grader.rs", GRADER)]);
    kit.lab("grade .").run().assert_stderr(2, &["this workspace is for students"]);

    kit.write("course/starter/file", "");
    for arguments in
        [&["grade", "a b", "--all"][..], &["check"], &["merge", "-h"], &["help", "gradescope"]]
    {
        let output = kit.lab("").args(arguments).exits(1);
        assert_eq!(output.stdout + &output.stderr, format!("{arguments:?}"));
    }
    kit.lab("--help").run().assert(0, &["\n  gradescope  Write the archive"]);
}
