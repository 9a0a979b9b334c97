//! Keeps the first and the last lines that the code under test prints in a run.
//!
//! libtest keeps all of a test's output, which a `println!` in a polling loop turns into gigabytes.
//! It also shows nothing if the process ends before the last test.

use serde::{Deserialize, Serialize};

use crate::run::allocator::outside_run;

/// A file and a line.
type CallSite = (&'static str, u32);

/// Collects text, and keeps `KEPT_BYTES` of its beginning and of its end.
#[derive(Default)]
pub struct PrintBuffer<const KEPT_BYTES: usize = { 512 << 10 }> {
    first: String,
    last: String,
    cut_lines: usize,
    bytes_by_site: Vec<(CallSite, usize)>,
}

/// What a run has printed.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Printed {
    /// The lines that were kept.
    pub text: String,
    /// If lines were cut: how many, and the call site that prints most.
    pub note: Option<String>,
}

impl<const KEPT_BYTES: usize> PrintBuffer<KEPT_BYTES> {
    /// Adds the text of one print macro. Tests of memory do not count it.
    pub fn add(&mut self, site: CallSite, text: &str) {
        outside_run(|| {
            match self.bytes_by_site.iter_mut().find(|it| it.0 == site) {
                Some((_, bytes)) => *bytes += text.len(),
                None => self.bytes_by_site.push((site, text.len())),
            }
            if self.last.is_empty() && self.first.len() + text.len() <= KEPT_BYTES {
                self.first.push_str(text);
            } else {
                self.last.push_str(text);
            }
            // Cutting seldom keeps the cost of a line constant.
            if self.last.len() > 2 * KEPT_BYTES {
                self.cut();
            }
        });
    }

    /// Drops the beginning of `last`, up to the end of a line if a later one follows.
    fn cut(&mut self) {
        let excess = self.last.len().saturating_sub(KEPT_BYTES);
        let at = self.last.ceil_char_boundary(excess);
        let end = self.last[at..].trim_end().find('\n').map_or(at, |length| at + length + 1);
        self.cut_lines += self.last[..end].lines().count();
        self.last.drain(..end);
    }

    /// Returns all that is kept. This frees nothing, because after a stack overflow the allocator of
    /// the run's thread may be locked.
    pub fn printed(&mut self) -> Printed {
        if self.last.len() > KEPT_BYTES {
            self.cut();
        }
        let PrintBuffer { first, last, cut_lines, bytes_by_site } = &*self;
        let busiest =
            bytes_by_site.iter().max_by_key(|(_, bytes)| *bytes).filter(|_| *cut_lines > 0);
        let note = busiest.map(|((file, line), _)| {
            let file = printing::with_slashes(file);
            format!("{cut_lines} printed lines are left out; {file}:{line} prints most")
        });
        let gap = note.as_ref().map(|note| format!("\n... {note}; --nocapture shows all ...\n\n"));
        Printed { text: format!("{first}{}{last}", gap.unwrap_or_default()), note }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_whole_lines_of_both_ends_and_counts_the_rest() {
        let mut buffer = <PrintBuffer>::default();
        buffer.add(("a.rs", 1), "begin\n");
        for number in 0..300_000 {
            buffer.add(("busy.rs", 7), &format!("é {number:08}\n"));
        }
        let Printed { text, note } = buffer.printed();
        assert!(text.starts_with("begin\né 00000000\n") && text.ends_with("\né 00299999\n"));
        let kept = text.lines().filter(|line| line.starts_with("é ") && line.len() == 11).count();
        assert_eq!(text.lines().count(), kept + 4, "the first line, and the gap");
        assert!((80_000..90_000).contains(&kept), "{kept}");
        let cut = 300_000 - kept;
        assert_eq!(
            note.unwrap(),
            format!("{cut} printed lines are left out; busy.rs:7 prints most")
        );
    }

    #[test]
    fn text_without_line_ends_is_bounded_too() {
        let mut buffer = <PrintBuffer>::default();
        buffer.add(("a.rs", 1), &"é".repeat(5_000_001));
        let Printed { text, note } = buffer.printed();
        assert!(note.is_some() && (500_000..530_000).contains(&text.len()), "{}", text.len());
    }
}
