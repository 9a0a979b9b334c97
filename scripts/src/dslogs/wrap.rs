//! Wraps text to a width that is measured in terminal cells.

use unicode_width::UnicodeWidthChar;

/// Iterates over the lines of a text. Lines break at spaces. A word that is longer than a
/// line breaks after a punctuation mark, such as the dot of `Raft.AppendEntries`. Without
/// such a mark the word stays whole and its line becomes too long. Spaces at a break are
/// left out. An empty text has no lines.
#[derive(Debug)]
pub(crate) struct WrappedLines<'a> {
    rest: &'a str,
    width: usize,
}

impl<'a> WrappedLines<'a> {
    /// Breaks a text into lines of `width` cells.
    pub(crate) fn new(text: &'a str, width: usize) -> Self {
        WrappedLines { rest: text, width }
    }

    /// Returns where the next line ends. If the rest of the text fits on one line, this
    /// is the end of the text.
    fn line_end(&self) -> usize {
        // Nearly all text is ASCII. In ASCII text each byte takes one cell, so there is
        // no need to measure the characters.
        let head = &self.rest.as_bytes()[..self.rest.len().min(self.width + 1)];
        let ascii_end = if head.is_ascii() { self.ascii_line_end(head) } else { None };
        ascii_end.unwrap_or_else(|| self.unicode_line_end())
    }

    /// Returns the end of the next line, for ASCII text with a space in the line. `head`
    /// has the bytes at the start of the text that fit on the line. If the text is longer,
    /// `head` has one more byte: if this byte is a space, the line can end before it.
    fn ascii_line_end(&self, head: &[u8]) -> Option<usize> {
        if head.len() <= self.width {
            return Some(head.len());
        }
        head.iter().rposition(|&byte| byte == b' ').filter(|&at| at > 0)
    }

    /// Returns the end of the next line, for any text.
    fn unicode_line_end(&self) -> usize {
        let (mut cells, mut last_space, mut last_mark) = (0, None, None);
        for (at, character) in self.rest.char_indices() {
            let width = character.width().unwrap_or(0);
            cells += width;
            if character == ' ' && at > 0 {
                last_space = Some(at);
            }
            if cells > self.width
                && let Some(end) = last_space.or(last_mark)
            {
                return end;
            }
            // Wide characters belong to scripts that have no spaces between words.
            if BREAK_CHARS.contains(character) || width > 1 {
                last_mark = Some(at + character.len_utf8());
            }
        }
        self.rest.len()
    }
}

const BREAK_CHARS: &str = ".,:;=/_-|";

impl<'a> Iterator for WrappedLines<'a> {
    type Item = &'a str;

    fn next(&mut self) -> Option<&'a str> {
        if self.rest.is_empty() {
            return None;
        }
        let (line, rest) = self.rest.split_at(self.line_end());
        self.rest = rest.trim_start_matches(' ');
        Some(line)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str, width: usize) -> Vec<&str> {
        WrappedLines::new(text, width).collect()
    }

    #[test]
    fn lines_break_at_spaces() {
        assert_eq!(lines("S1 votes for S2", 8), ["S1 votes", "for S2"]);
        assert_eq!(lines("S1 votes for S2", 9), ["S1 votes", "for S2"]);
        assert_eq!(lines("S1 votes for S2", 7), ["S1", "votes", "for S2"]);
        assert_eq!(lines("S1 votes", 8), ["S1 votes"]);
        assert_eq!(lines("", 8), [""; 0]);
    }

    #[test]
    fn long_words_break_only_after_punctuation() {
        assert_eq!(lines("S1 abcdefghij k", 4), ["S1", "abcdefghij", "k"]);
        assert_eq!(lines("calls Raft.AppendEntries", 14), ["calls", "Raft.", "AppendEntries"]);
        assert_eq!(lines("abc.def.ghi", 8), ["abc.def.", "ghi"]);
        assert_eq!(lines("abcdef.ghi", 3), ["abcdef.", "ghi"]);
    }

    #[test]
    fn spaces_vanish_only_at_a_break() {
        assert_eq!(lines("a  b     c", 4), ["a  b", "c"]);
        assert_eq!(lines("      abcdef", 4), ["    ", "abcdef"]);
    }

    #[test]
    fn width_counts_cells_not_characters() {
        assert_eq!(lines("日本語です", 4), ["日本", "語で", "す"]);
        assert_eq!(lines("日本", 1), ["日", "本"]);
        // A combining accent takes no cell and stays with its letter.
        assert_eq!(lines("e\u{301}a io", 2), ["e\u{301}a", "io"]);
    }

    #[test]
    fn ascii_text_breaks_like_any_other() {
        let text =
            "   S3 T12 steps  back from 8765 to 5, by Position { index: 3, term: 12345678 } ";
        for width in 0..90 {
            let mut wrap = WrappedLines::new(text, width);
            while !wrap.rest.is_empty() {
                assert_eq!(wrap.line_end(), wrap.unicode_line_end(), "{:?} at {width}", wrap.rest);
                wrap.next();
            }
        }
    }

    #[test]
    fn only_spaces_are_lost() {
        let text = "S3 T12 steps back from 8765 to 5 for S4, by Position { index: 3, term: 日本 }";
        for width in 1..80 {
            let joined: String = lines(text, width).concat().split(' ').collect();
            assert_eq!(joined, text.replace(' ', ""), "{width}");
        }
    }
}
