//! Lays out log messages in columns, one per server.
//!
//! On a page of `N` columns, the width of a column is the width of the page divided by
//! `N`, minus one cell between this column and the next. Three rules hold for any number
//! of servers:
//!
//! * If a server has no column, its first message adds columns.
//! * No column is narrower than [`MIN_WIDTH`]: with very many servers the page
//!   becomes wider than the terminal (`less -S` scrolls it sideways).
//! * There are at most [`MAX_COLUMNS`] columns. If there are more servers, the last
//!   servers share the last column.

/// The width of the narrowest column, in cells.
const MIN_WIDTH: usize = 6;

pub(crate) const MAX_COLUMNS: usize = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Columns {
    pub(crate) count: usize,
    pub(crate) first_server: usize,
    /// The number of cells in front of the columns, for times.
    pub(crate) margin: usize,
}

/// The position of a server's message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    /// The number of cells to the left of the message.
    pub(crate) indent: usize,
    /// The largest number of cells in a row of the message.
    pub(crate) width: usize,
}

impl Columns {
    /// Returns the position of a server's message on a page of this width. Adds columns
    /// if there is no column for this server yet.
    pub(crate) fn position(&mut self, peer: usize, page_width: usize) -> Position {
        let column = peer.saturating_sub(self.first_server).min(MAX_COLUMNS - 1);
        self.count = self.count.max(column + 1);
        let pitch = page_width.saturating_sub(self.margin) / self.count;
        let width = pitch.saturating_sub(1).max(MIN_WIDTH);
        Position { indent: self.margin + column * (width + 1), width }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn columns(count: usize) -> Columns {
        Columns { count, first_server: 0, margin: 0 }
    }

    #[test]
    fn all_columns_have_the_same_width() {
        assert_eq!(columns(5).position(0, 100), Position { indent: 0, width: 19 });
        assert_eq!(columns(5).position(3, 100), Position { indent: 60, width: 19 });
        let mut with_time = Columns { count: 5, first_server: 0, margin: 8 };
        assert_eq!(with_time.position(4, 108), Position { indent: 88, width: 19 });
        let mut from_third = Columns { first_server: 3, ..with_time };
        assert_eq!(from_third.position(7, 108), Position { indent: 88, width: 19 });
    }

    #[test]
    fn a_new_server_adds_columns() {
        let mut columns = columns(3);
        assert_eq!(columns.position(2, 60).width, 19);
        assert_eq!(columns.position(11, 120), Position { indent: 110, width: 9 });
        assert_eq!(columns.position(0, 120), Position { indent: 0, width: 9 });
        assert_eq!(columns.count, 12);
    }

    #[test]
    fn columns_have_a_min_width_and_a_max_count() {
        assert_eq!(columns(50).position(49, 80), Position { indent: 49 * 7, width: 6 });
        assert_eq!(columns(1).position(usize::MAX, 80), columns(1).position(99, 80));
        assert_eq!(columns(2).position(1, 0), Position { indent: 7, width: 6 });
    }
}
