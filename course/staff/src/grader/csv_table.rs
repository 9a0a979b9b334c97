//! Reads a CSV file, and writes it back with the same encoding, delimiter and line endings.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Result, bail};
use csv::{QuoteStyle, ReaderBuilder, Terminator, WriterBuilder};
use unicode_normalization::UnicodeNormalization;

#[derive(Clone, Debug)]
pub(super) struct Table {
    pub(super) rows: Vec<Vec<String>>,
    /// The index of the row with the headings. A title may come before it.
    pub(super) header: usize,
    pub(super) delimiter: u8,
    quotes: QuoteStyle,
    terminator: Terminator,
    encode: fn(&str) -> Vec<u8>,
}

impl Table {
    /// Reads a file. Returns `None` if no row has a heading that the caller knows.
    pub(super) fn read(path: &Path, is_heading: fn(&str) -> bool) -> Result<Option<Self>> {
        // A pipe can be read only once.
        let raw = if path.is_file() { fs::read(path)? } else { Vec::new() };
        let text = String::from_utf8(cli::read(path)?);
        let encode: fn(&str) -> Vec<u8> = match raw[..] {
            // Latin-1 preserves the bytes of any legacy code page.
            _ if text.is_err() => {
                |text| text.chars().map(|it| it.try_into().unwrap_or(b'?')).collect()
            }
            [0xff, 0xfe, ..] => {
                |text| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
            }
            [0xef, 0xbb, ..] => |text| format!("\u{feff}{text}").into(),
            _ => |text| text.into(),
        };
        let text = text.unwrap_or_else(|it| it.into_bytes().into_iter().map(char::from).collect());
        if text.contains('\0') {
            bail!("it has NUL bytes, as a workbook does: open the roster, and save it as CSV");
        }
        // Blackboard quotes every cell, and asks for the same in an upload.
        let quotes = if text.starts_with('"') { QuoteStyle::Always } else { QuoteStyle::Necessary };
        let terminator =
            if text.contains("\r\n") { Terminator::CRLF } else { Terminator::Any(b'\n') };
        let mut tables = Vec::new();
        for delimiter in *b"\t;," {
            let mut reader = ReaderBuilder::new();
            reader.delimiter(delimiter).has_headers(false).flexible(true);
            let rows: Vec<Vec<String>> =
                reader.from_reader(text.as_bytes()).deserialize().collect::<Result<_, _>>()?;
            if let Some(header) = rows.iter().position(|row| row.iter().any(|it| is_heading(it))) {
                tables.push(Table { rows, header, delimiter, quotes, terminator, encode });
            }
        }
        let Some(table) = tables.into_iter().max_by_key(|it| it.headings().len()) else {
            return Ok(None);
        };
        let has_open_quote = text.matches('"').count() % 2 == 1;
        for (number, row) in (1..).zip(&table.rows).skip(table.header) {
            if has_open_quote && row.iter().any(|cell| cell.contains('\n')) {
                bail!("row {number} lacks a closing quotation mark");
            }
            if row.iter().skip(table.headings().len()).any(|cell| !cell.trim().is_empty()) {
                bail!("row {number} has more cells than the header");
            }
        }
        Ok(Some(table))
    }

    pub(super) fn headings(&self) -> &[String] {
        &self.rows[self.header]
    }

    /// Returns the texts above the headings.
    pub(super) fn title(&self) -> BTreeSet<&str> {
        let cells = self.rows[..self.header].iter().flatten().map(|cell| cell.trim());
        cells.filter(|cell| !cell.is_empty()).collect()
    }

    /// Returns the indexes of the rows below the headings that are not empty.
    pub(super) fn filled_rows(&self) -> impl Iterator<Item = usize> {
        let is_filled = |row: &usize| self.rows[*row].iter().any(|cell| !cell.trim().is_empty());
        (self.header + 1..self.rows.len()).filter(is_filled)
    }

    /// Adds an empty column, and returns its index.
    pub(super) fn add_column(&mut self, heading: &str) -> usize {
        let column = self.headings().len();
        for row in self.header..self.rows.len() {
            self.get_mut(row, column).clear();
        }
        self.get_mut(self.header, column).push_str(heading);
        column
    }

    /// Returns the index of the first column with this normalized heading.
    pub(super) fn column(&self, heading: &str) -> Option<usize> {
        self.headings().iter().position(|it| normalize(it) == heading)
    }

    pub(super) fn get(&self, row: usize, column: usize) -> &str {
        self.rows[row].get(column).map_or("", |cell| cell.trim())
    }

    /// Returns a cell, and extends its row if that is too short.
    pub(super) fn get_mut(&mut self, row: usize, column: usize) -> &mut String {
        let cells = &mut self.rows[row];
        cells.resize(cells.len().max(column + 1), String::new());
        &mut cells[column]
    }

    /// Returns false if a legacy code page lacks a character of this text.
    pub(super) fn can_encode(&self, text: &str) -> bool {
        text.chars().all(|it| it == '?' || (self.encode)(&it.to_string()) != b"?")
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let mut builder = WriterBuilder::new();
        builder.delimiter(self.delimiter).quote_style(self.quotes).terminator(self.terminator);
        let mut writer = builder.flexible(true).from_writer(Vec::new());
        for row in &self.rows {
            writer.write_record(row).expect("the file is in memory");
        }
        (self.encode)(&String::from_utf8_lossy(
            &writer.into_inner().expect("the file is in memory"),
        ))
    }
}

/// Returns a text in Unicode's form NFC. In file names from macOS, `é` may be two characters.
pub(super) fn composed(text: &str) -> String {
    if text.is_ascii() { text.to_owned() } else { text.nfc().collect() }
}

/// Returns the letters and digits of a heading, in lower case.
pub(super) fn normalize(heading: &str) -> String {
    heading.to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), "")
}
