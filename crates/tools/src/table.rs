//! Tables, with the column widths of Kafka's tools.

/// A heading and the smallest width of its column.
pub(crate) type Column<'a> = (&'a str, usize);

/// Formats a table. A column is wide enough for its heading, its minimum width, and its longest cell plus `margin`.
pub(crate) fn table(columns: &[Column], rows: &[Vec<String>], margin: usize, separator: &str) -> String {
    let width = |(index, (heading, min)): (usize, &Column)| {
        rows.iter().map(|row| row[index].chars().count() + margin).fold(heading.len().max(*min), usize::max)
    };
    let widths: Vec<usize> = columns.iter().enumerate().map(width).collect();
    let headings: Vec<String> = columns.iter().map(|(heading, _)| (*heading).to_owned()).collect();
    let line = |row: &Vec<String>| {
        // Format strings limit a width to 65,535.
        let pad = |(cell, width): (&String, &usize)| cell.clone() + &" ".repeat(width - cell.chars().count());
        row.iter().zip(&widths).map(pad).collect::<Vec<_>>().join(separator).trim_end().to_owned() + "\n"
    };
    [&headings].into_iter().chain(rows).map(line).collect()
}

/// Columns that are as narrow as possible, and separated by tabs.
pub(crate) fn tab_table(headings: &str, rows: &[Vec<String>]) -> String {
    table(&headings.split(' ').map(|heading| (heading, 0)).collect::<Vec<_>>(), rows, 0, "\t")
}

/// The cells of a row, from values of any types.
macro_rules! row {
    ($($cell:expr),* $(,)?) => { vec![$($cell.to_string()),*] };
}
pub(crate) use row;

/// A table of those columns that are `shown`.
pub(crate) fn filtered_table(columns: &[Column], shown: &[bool], rows: Vec<Vec<String>>) -> String {
    fn filter<T>(cells: impl IntoIterator<Item = T>, shown: &[bool]) -> Vec<T> {
        cells.into_iter().zip(shown).filter(|(_, is_shown)| **is_shown).map(|(cell, _)| cell).collect()
    }
    let rows: Vec<_> = rows.into_iter().map(|row| filter(row, shown)).collect();
    table(&filter(columns.iter().copied(), shown), &rows, 0, " ")
}

pub(crate) fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or("-".to_owned(), |value| value.to_string())
}
