//! Prints log lines, optionally with colours and a column for each server.

use std::fmt::Write as _;
use std::io::{self, Write};
use std::ops::Range;

use super::layout::Columns;
use super::line::{DebugLine, Line, strip_line_end};
use super::timestamp::Timestamp;
use super::topic::{self, Topic};
use printing::escape;
use textwrap::core::{Word, display_width};
use textwrap::{Options, WordSeparator, WordSplitter};

/// The output settings.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Style {
    /// Whether debug lines are coloured by topic. Without colours, the topic is a word in
    /// front of the message.
    pub(crate) colour: bool,
    /// Whether the lines in columns have times.
    pub(crate) shows_time: bool,
    /// Whether dslogs escapes control characters in every line, not only in messages.
    /// This is needed on a terminal, which would execute control characters. A file
    /// should contain them unchanged.
    pub(crate) escape_all: bool,
    /// The width of a line in cells.
    pub(crate) width: usize,
}

impl Style {
    /// Returns the number of cells that the label in front of a column takes.
    pub(crate) fn margin_width(self) -> usize {
        let mut label = String::new();
        self.write_label(&mut label, self.shows_time, Timestamp::START, Topic::test());
        label.len()
    }

    /// Writes the time, if `time` is true, and the topic, if it has no colour.
    fn write_label(self, label: &mut String, time: bool, timestamp: Timestamp, topic: Topic) {
        if time {
            let _ = write!(label, "{timestamp} ");
        }
        if !self.colour {
            let _ = write!(label, "{:4} ", topic.name());
        }
    }
}

/// Prints lines, and tracks the state that earlier lines leave for later ones.
#[derive(Debug)]
pub(crate) struct Printer<W> {
    out: W,
    columns: Option<Columns>,
    style: Style,
    /// Whether the previous line belongs to a block of lines that are not debug lines.
    /// The next line of the block then needs no separator.
    in_non_debug_block: bool,
    /// Whether a panic was printed. After a panic no separators are printed, because they
    /// would interrupt the backtrace.
    saw_panic: bool,
    /// The current message, after escaping. All messages use this one buffer.
    text: String,
    /// The time and the topic of the current message.
    label: String,
    codes: ColourCodes,
}

/// The escape sequence of each colour, or nothing if colours are off. They are precomputed, because
/// a long log uses them a million times.
#[derive(Debug)]
struct ColourCodes(Vec<String>);

impl ColourCodes {
    fn new(colour: bool) -> Self {
        let colours = topic::colours().filter(|_| colour);
        ColourCodes(colours.map(|colour| colour.render_fg().to_string()).collect())
    }

    fn for_topic(&self, topic: Topic) -> Option<&str> {
        self.0.get(topic.colour_index()).map(String::as_str)
    }
}

/// The escape sequence that turns the colour off, and the line end.
const COLOUR_OFF: &str = "\x1b[0m\n";

/// Spaces for indents. For a longer indent, this text is written several times.
const SPACES: &str = "                                                                ";

impl<W: Write> Printer<W> {
    /// Creates a printer, with or without columns.
    pub(crate) fn new(out: W, columns: Option<Columns>, style: Style) -> Self {
        let (in_non_debug_block, saw_panic) = (false, false);
        let codes = ColourCodes::new(style.colour);
        let (text, label) = (String::new(), String::new());
        Printer { out, columns, style, in_non_debug_block, saw_panic, text, label, codes }
    }

    pub(crate) fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    pub(crate) fn print(&mut self, line: &Line<'_>) -> io::Result<()> {
        match line {
            Line::Debug(line) => {
                self.in_non_debug_block = false;
                self.print_debug_line(line)
            }
            Line::Seed(text) => self.print_unchanged(text),
            Line::Other(text) => {
                self.print_separator(text)?;
                self.print_unchanged(text)
            }
        }
    }

    /// Prints the separator above a block of lines that are not debug lines.
    fn print_separator(&mut self, text: &[u8]) -> io::Result<()> {
        let begins = !std::mem::replace(&mut self.in_non_debug_block, true);
        if begins && !self.saw_panic {
            writeln!(self.out, "{:#<width$}", "", width = self.style.width)?;
        }
        self.saw_panic |= text.starts_with(b"panic");
        Ok(())
    }

    /// Prints a line that is not a debug line. Escapes control characters on a
    /// terminal, but otherwise leaves the line unchanged.
    pub(crate) fn print_unchanged(&mut self, text: &[u8]) -> io::Result<()> {
        if !self.style.escape_all {
            return self.out.write_all(text);
        }
        let (content, end) = text.split_at(strip_line_end(text).len());
        self.text.clear();
        escape(content, '\t', &mut self.text);
        self.out.write_all(self.text.as_bytes())?;
        self.out.write_all(end)
    }

    /// Prints a debug line in the column of its server. Lines of the test, and lines
    /// without a server, take the whole width of the page.
    fn print_debug_line(&mut self, line: &DebugLine<'_>) -> io::Result<()> {
        let peer = line.peer.filter(|_| self.columns.is_some() && !line.topic.is_test());
        let mut label = std::mem::take(&mut self.label);
        label.clear();
        let time = self.style.shows_time || peer.is_none();
        self.style.write_label(&mut label, time, line.time, line.topic);
        if let (Some(columns), Some(_)) = (&mut self.columns, peer)
            && !line.topic.is_standard()
        {
            // Widen the margin permanently, so that the columns stay aligned after a long topic.
            columns.margin = columns.margin.max(label.len());
        }
        let printed = match peer {
            None => self.print_full_width(&label, line.topic, line.message),
            Some(peer) => self.print_in_column(&label, peer, line.topic, line.message),
        };
        self.label = label;
        printed
    }

    /// Prints a message in the column of a server, in as many rows as needed. The label is
    /// in front of the first row. Panics on a page without columns.
    pub(crate) fn print_in_column(
        &mut self,
        mut label: &str,
        peer: usize,
        topic: Topic,
        message: &[u8],
    ) -> io::Result<()> {
        let columns = self.columns.as_mut().expect("the page has columns");
        let position = columns.position(peer, self.style.width);
        self.text.clear();
        escape(message, ' ', &mut self.text);
        let at_spaces = Options::new(position.width)
            .word_splitter(WordSplitter::NoHyphenation)
            .break_words(false);
        let at_marks = at_spaces.clone().word_separator(WordSeparator::Custom(split_after_marks));
        // A row is still too long if it is one long word.
        let rows = textwrap::wrap(&self.text, at_spaces);
        for row in rows.iter().flat_map(|row| textwrap::wrap(row, &at_marks)) {
            // Write a space after the label, even if the label is too long for the margin.
            let min_gap = usize::from(!label.is_empty() && !label.ends_with(' '));
            self.out.write_all(label.as_bytes())?;
            let gap = position.indent.saturating_sub(label.len()).max(min_gap);
            pad(&mut self.out, gap, self.style, position.indent)?;
            write_line(&mut self.out, self.codes.for_topic(topic), &row)?;
            label = "";
        }
        Ok(())
    }

    /// Prints a label and a message in one line that spans all columns.
    pub(crate) fn print_full_width(
        &mut self,
        label: &str,
        topic: Topic,
        message: &[u8],
    ) -> io::Result<()> {
        self.text.clear();
        self.text.push_str(label);
        escape(message, '\t', &mut self.text);
        write_line(&mut self.out, self.codes.for_topic(topic), &self.text)
    }

    /// Prints the names of the servers above their columns.
    pub(crate) fn print_column_heads(
        &mut self,
        margin: &str,
        servers: Range<usize>,
    ) -> io::Result<()> {
        let columns = self.columns.as_mut().expect("the page has columns");
        self.text.clear();
        self.text.push_str(margin);
        for server in servers {
            let position = columns.position(server, self.style.width);
            let _ = write!(
                self.text,
                "{:gap$}S{server}",
                "",
                gap = position.indent.saturating_sub(self.text.len())
            );
        }
        write_line(&mut self.out, None, &self.text)
    }

    /// Prints the test's failure as a line with the topic `TEST`.
    pub(crate) fn print_failure(&mut self, (time, text): (Timestamp, String)) -> io::Result<()> {
        let message = text.as_bytes();
        self.print_debug_line(&DebugLine { time, topic: Topic::test(), peer: None, message })
    }

    /// Prints a line that dslogs itself adds, such as a heading.
    pub(crate) fn print_note(&mut self, line: &str) -> io::Result<()> {
        self.text.clear();
        escape(line.as_bytes(), '\t', &mut self.text);
        write_line(&mut self.out, None, &self.text)
    }
}

/// Leaves `cells` cells empty, up to the cell `until`.
///
/// On a page with colours, this function moves the cursor forward instead of writing
/// spaces, because spaces would take ten times as many bytes. But a cursor cannot move
/// past the edge of the terminal, so a message beyond the edge needs spaces.
fn pad(out: &mut impl Write, mut cells: usize, style: Style, until: usize) -> io::Result<()> {
    if style.colour && cells > 4 && until < style.width {
        return write!(out, "\x1b[{cells}C");
    }
    while cells > 0 {
        let part = cells.min(SPACES.len());
        out.write_all(&SPACES.as_bytes()[..part])?;
        cells -= part;
    }
    Ok(())
}

/// Writes the last text of a line and the line end. If the text has a colour, `code` is
/// the escape sequence that turns this colour on.
fn write_line(out: &mut impl Write, code: Option<&str>, text: &str) -> io::Result<()> {
    let (on, off) = code.map_or(("", "\n"), |on| (on, COLOUR_OFF));
    for part in [on, text, off] {
        out.write_all(part.as_bytes())?;
    }
    Ok(())
}

/// Splits after punctuation, and after wide characters, whose scripts have no spaces between words.
fn split_after_marks(text: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    let is_mark =
        |it: char| ".,:;=/_-|".contains(it) || display_width(it.encode_utf8(&mut [0; 4])) > 1;
    Box::new(text.split_inclusive(is_mark).map(Word::from))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAIN_STYLE: Style =
        Style { colour: false, shows_time: false, escape_all: false, width: 29 };

    fn render(columns: Option<Columns>, style: Style, log: &str) -> String {
        let mut printer = Printer::new(Vec::new(), columns, style);
        for line in log.split_inclusive('\n') {
            printer.print(&Line::parse(line.as_bytes())).expect("a vector takes all bytes");
        }
        String::from_utf8(printer.out).expect("the text is UTF-8")
    }

    fn render_in_columns(count: usize, time: bool, log: &str) -> String {
        let style = Style { shows_time: time, ..PLAIN_STYLE };
        render(Some(Columns { count, first_server: 0, margin: style.margin_width() }), style, log)
    }

    #[test]
    fn without_columns_there_are_times() {
        let log = "000001 VOTE S1 votes\n000002 TEST S1 crash\n000003 INFO x";
        let expected = "  0.0001s VOTE S1 votes\n  0.0002s TEST S1 crash\n  0.0003s INFO x\n";
        assert_eq!(render(None, PLAIN_STYLE, log), expected);
    }

    #[test]
    fn with_columns_messages_are_wrapped() {
        let log = "000001 VOTE S0 votes for S1\n000002 VOTE S2 gets it all\n";
        assert_eq!(
            render_in_columns(3, false, log),
            "VOTE S0\n     votes\n     for S1\n\
             VOTE                 S2 gets\n                     it all\n"
        );
    }

    #[test]
    fn long_words_break_only_after_punctuation_and_wide_characters() {
        let log = "000001 VOTE S0 term=123456789 a b.cdef\n000002 VOTE S0 日本語です\n";
        assert_eq!(
            render_in_columns(3, false, log),
            "VOTE S0\n     term=\n     123456789\n     a\n     b.cdef\n\
             VOTE S0\n     日本語\n     です\n"
        );
    }

    #[test]
    fn only_the_first_row_has_a_label() {
        let log = "000001 VOTE S0 votes for S1\n12345678 TERM S1 x\n";
        assert_eq!(
            render_in_columns(2, true, log),
            "  0.0001s VOTE S0\n               votes\n               for S1\n\
             1234.5678s TERM       S1 x\n"
        );
    }

    #[test]
    fn lines_without_a_server_span_the_page() {
        let log = "000001 TEST S1 starts as a new incarnation\n000002 WARN no server's own text\n";
        let expected = "  0.0001s TEST S1 starts as a new incarnation\n  \
                        0.0002s WARN no server's own text\n";
        assert_eq!(render_in_columns(3, false, log), expected);
    }

    #[test]
    fn a_block_of_non_debug_lines_has_one_separator() {
        let log = "seed 0x1 (virtual clock)\none\ntwo\n000001 VOTE S0 v\nthree";
        let separator = "#".repeat(29);
        let expected = format!(
            "seed 0x1 (virtual clock)\n{separator}\none\ntwo\n  0.0001s VOTE S0 v\n\
             {separator}\nthree"
        );
        assert_eq!(render(None, PLAIN_STYLE, log), expected);
    }

    #[test]
    fn no_separators_follow_a_panic() {
        let log = "panic: x\n  frame\n000001 VOTE S0 v\nexit status 2\n";
        let expected =
            format!("{}\npanic: x\n  frame\n  0.0001s VOTE S0 v\nexit status 2\n", "#".repeat(29));
        assert_eq!(render(None, PLAIN_STYLE, log), expected);
    }

    #[test]
    fn each_topic_has_its_colour() {
        let style = Style { colour: true, ..PLAIN_STYLE };
        let expected = "\x1b[38;2;103;160;178m  0.0001s S0 v\x1b[0m\n";
        assert_eq!(render(None, style, "000001 VOTE S0 v\n"), expected);
    }

    #[test]
    fn control_characters_are_escaped() {
        let log = "000001 VOTE S0 \x1b[2J\n\x1b]0;title\x07\r\n";
        let separator = "#".repeat(29);
        assert_eq!(
            render(None, PLAIN_STYLE, log),
            format!("  0.0001s VOTE S0 \\x1b[2J\n{separator}\n\x1b]0;title\x07\r\n")
        );
        let style = Style { escape_all: true, ..PLAIN_STYLE };
        assert_eq!(
            render(None, style, log),
            format!("  0.0001s VOTE S0 \\x1b[2J\n{separator}\n\\x1b]0;title\\x07\r\n")
        );
    }
}
