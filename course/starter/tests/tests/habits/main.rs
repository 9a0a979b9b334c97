//! What a student who knows Go or Rust expects of the skeletons and the handbook.

extern crate labstd as std;

mod chapters;
mod debug;
mod from_go;
mod mrsequential;
mod service_macro;

/// Checks that `source` contains each Rust example of a page, and returns how many there are.
fn check_examples(page: &str, source: &str) -> usize {
    let compiled = unindented(source);
    let mut count = 0;
    for rest in page.split("```rust").skip(1) {
        let (example, _) = rest.split_once("```").expect("the example ends");
        assert!(compiled.contains(&unindented(example)), "this test's file lacks:{example}");
        count += 1;
    }
    count
}

fn unindented(text: &str) -> String {
    Vec::from_iter(text.lines().map(str::trim)).join("\n")
}
