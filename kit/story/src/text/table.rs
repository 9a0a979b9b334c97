//! Aligns the cells of a table.

use printing::escaped;

/// Returns a line for each row. The cells are aligned on the left, two spaces apart.
pub(crate) fn align(rows: &[Vec<String>]) -> Vec<String> {
    let mut lines = vec![String::new(); rows.len()];
    for column in 0..rows.iter().map(Vec::len).max().unwrap_or_default() {
        let start = if column == 0 { 0 } else { width(&lines) + 2 };
        for (line, row) in lines.iter_mut().zip(rows) {
            if let Some(cell) = row.get(column).filter(|cell| !cell.is_empty()) {
                *line += &" ".repeat(start - line.chars().count());
                *line += &escaped(cell);
            }
        }
    }
    lines
}

/// Returns the number of characters in the longest line.
pub(crate) fn width(lines: &[String]) -> usize {
    lines.iter().map(|line| line.chars().count()).max().unwrap_or_default()
}
