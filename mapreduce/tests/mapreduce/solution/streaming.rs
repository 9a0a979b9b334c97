//! Tests of applications that read and write pipes, as Hadoop and Spark run them.

use std::io::{Seek, Write};
use std::process::Output;

use crate::outputs::assert_same;
use crate::processes::{Place, program};

/// Runs `mrapp HALF APP` on an input.
fn mrapp(arguments: [&str; 2], file: &str, input: &[u8]) -> Output {
    let mut stdin = tempfile::tempfile().expect("a file");
    stdin.write_all(input).and_then(|()| stdin.rewind()).expect("there is room");
    let mut command = program("mrapp");
    command.args(arguments).env("mapreduce_map_input_file", file).stdin(stdin);
    command.output().expect("the program starts")
}

/// Runs the application as an engine would: runs Map for each input, sorts the
/// pairs, and runs Reduce once.
fn by_pipes(place: &Place, app: &str) -> Vec<String> {
    let run = |half, file: &str, input: &[u8]| {
        let output = mrapp([half, app], file, input);
        assert!(output.status.success(), "{half} {file}: {output:?}");
        String::from_utf8(output.stdout).expect("mrapp writes text")
    };
    let read = |input: &String| std::fs::read(place.job().join(input)).expect("an input");
    let pairs: Vec<String> =
        place.inputs.iter().map(|input| run("map", input, &read(input))).collect();
    let mut pairs: Vec<&str> = pairs.iter().flat_map(|pairs| pairs.lines()).collect();
    pairs.sort_by_key(|pair| pair.split('\t').next());
    let results = run("reduce", "", (pairs.join("\n") + "\n").as_bytes());
    results.lines().map(|line| line.replacen('\t', " ", 1)).collect()
}

#[test]
fn applications_run_in_pipes() {
    tester::test_in_real_time("Test: applications run in pipes", |_| {
        let place = Place::new(8, 500_000);
        for app in ["wc", "indexer"] {
            let mut ours = by_pipes(&place, app);
            assert!(ours.is_sorted_by_key(|line| line.split(' ').next().map(str::to_owned)));
            ours.sort_unstable();
            assert_same(&ours, &place.reference(app));
        }
    });
}

/// Checks lines with tabs in values, lines without a tab, a last line without a
/// line end, and an empty input.
#[test]
fn lines_are_split_at_the_first_tab() {
    tester::test_in_real_time("Test: lines are split at the first tab", |_| {
        for (input, output) in [
            ("a\tx\ty\na\tx\ty\na\tz", "a\tx\ty x\ty z\n"),
            ("\t\nk\nk\t\n", "\t\nk\t \n"),
            ("", ""),
        ] {
            // The application joins its values, sorted.
            let ended = mrapp(["reduce", "mtiming"], "", input.as_bytes());
            assert_eq!(String::from_utf8_lossy(&ended.stdout), output, "{input:?}: {ended:?}");
            assert!(ended.status.success(), "{input:?}");
        }
    });
}

#[test]
fn pairs_may_come_from_an_editor() {
    tester::test_in_real_time("Test: pairs may come from an editor", |_| {
        for input in ["fig\t2\r\nfig\t3\r\n", "fig\t2\nfig\t3\n\n", "\u{feff}\r\nfig\t5\r\n\r\n"] {
            let ended = mrapp(["reduce", "wc"], "", input.as_bytes());
            assert_eq!(String::from_utf8_lossy(&ended.stdout), "fig\t5\n", "{input:?}: {ended:?}");
        }
    });
}

#[test]
fn gzip_and_utf16_are_read_and_zip_is_refused() {
    tester::test_in_real_time("Test: gzip and UTF-16 are read, and ZIP is refused", |_| {
        let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
        gzip.write_all(&b"rain on the roof rain\n".repeat(9)).expect("there is room");
        let packed = gzip.finish().expect("there is room");
        let counts = "on 9\nrain 18\nroof 9\nthe 9\n";
        let mapped = mrapp(["map", "wc"], "f", &packed).stdout;
        assert_eq!(String::from_utf8_lossy(&mapped).replace('\t', " "), counts);

        let folder = tempfile::tempdir().expect("a folder");
        let sequential = |bytes: &[u8]| {
            std::fs::write(folder.path().join("in"), bytes).expect("there is room");
            let mut command = program("mrsequential");
            command.args(["wc", "in"]).current_dir(&folder).output().expect("the program starts")
        };
        assert_eq!(mrapp(["map", "wc"], "f", b"\xff\xfer\0a\0i\0n\0").stdout, b"rain\t1\n");
        let latin_1 = mrapp(["map", "wc"], "f", b"\xef\xbb\xbfcaf\xe9");
        assert!(latin_1.stderr.starts_with(b"mrapp: cannot read input f: column 4 of line 1 "));
        assert_eq!(latin_1.status.code(), Some(1));
        let damaged = mrapp(["reduce", "wc"], "f", b"\xff\xfea\0\x00\xd8\n\0a\0\x01\xd8\n\0");
        assert_eq!(damaged.status.code(), Some(1));
        let refused = sequential(b"PK\x03\x04\x14\0");
        let error = "mrsequential: cannot read input in: column 6 of line 1 is NUL: \
                     unpack or convert the file to UTF-8\n";
        assert_eq!((refused.status.code(), &refused.stderr[..]), (Some(1), error.as_bytes()));
        assert!(sequential(&packed).status.success());
        assert_eq!(
            std::fs::read_to_string(folder.path().join("mr-out-0")).expect("output"),
            counts
        );
    });
}

#[cfg(target_os = "linux")]
#[test]
fn invalid_streams_are_reported() {
    tester::test_in_real_time("Test: invalid streams are reported", |_| {
        for (arguments, file, input, text) in [
            (["map", "wx"], "f", "", "there is no application wx; there are wc, indexer"),
            (["map", "indexer"], "two\nlines", "word", "the value \"two\\nlines\" does not fit"),
            (
                ["reduce", "wc"],
                "f",
                "a b\t1\na\t1",
                "line 2 of the input: the key \"a\" comes after",
            ),
            (["reduce", "wc"], "f", "a\rb\t1\n", "the key \"a\\rb\" does not fit into a line"),
        ] {
            let ended = mrapp(arguments, file, input.as_bytes());
            let stderr = String::from_utf8_lossy(&ended.stderr);
            assert!(stderr.starts_with(&format!("mrapp: {text}")), "{arguments:?}: {stderr}");
            assert_eq!(stderr.lines().count(), 1, "{stderr}");
            assert_eq!(ended.status.code(), Some(1), "{arguments:?}");
        }
        let ended = mrapp(["reduce", "wc"], "f", b"a\t1\n\xff\t1\n");
        assert_eq!(ended.stderr, b"mrapp: line 2 of the input is not UTF-8\n");

        // The limit for a line is the same as in Map.
        let mut line = vec![b'a'; 16 << 20];
        assert_eq!(mrapp(["reduce", "indexer"], "f", &line).status.code(), Some(0));
        line.push(b'a');
        let ended = mrapp(["reduce", "indexer"], "f", &line);
        assert_eq!(ended.stderr, b"mrapp: line 1 of the input is longer than 16 MiB\n");
        assert_eq!(ended.status.code(), Some(1));

        let full = std::fs::File::options().write(true).open("/dev/full").expect("Linux has it");
        let mut command = program("mrapp");
        let ended =
            command.args(["map", "rtiming"]).stdout(full).output().expect("the program starts");
        let text =
            "mrapp: cannot write the standard output: No space left on device (os error 28)\n";
        assert_eq!(String::from_utf8_lossy(&ended.stderr), text);
        assert_eq!(ended.status.code(), Some(1));
    });
}
