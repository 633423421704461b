//! The geometry of the Flow view: the curves of its edges, and the axis of event time.

use shore_view::message::{MarkKind, TimeFigure, TimeRow};

/// Where the browser has placed a node: the range that it covers on the x axis and on the y axis.
pub type Area = [[f64; 2]; 2];

/// The SVG path of an edge through some nodes. It runs along `preferred_axis` if its ends are apart on that axis.
pub fn edge_path(areas: &[Area], preferred_axis: usize) -> String {
    let mut path = String::new();
    for pair in areas.windows(2) {
        let [from, to] = [pair[0], pair[1]];
        let is_apart = |axis: usize| from[axis][1] <= to[axis][0] || to[axis][1] <= from[axis][0];
        let axis = if is_apart(preferred_axis) { preferred_axis } else { 1 - preferred_axis };
        let is_ascending = from[axis][0] < to[axis][0];
        let start = from[axis][usize::from(is_ascending)];
        let end = to[axis][usize::from(!is_ascending)];
        let [leaving, arriving] = ports(from[1 - axis], to[1 - axis]);
        let point = |along: f64, across: f64| {
            if axis == 0 { format!("{along:.0} {across:.0}") } else { format!("{across:.0} {along:.0}") }
        };
        let middle = f64::midpoint(start, end);
        let curve = [point(middle, leaving), point(middle, arriving), point(end, arriving)].join(" ");
        path += &format!("{}{}C{curve}", if path.is_empty() { 'M' } else { 'L' }, point(start, leaving));
    }
    path
}

/// Like [`edge_path`] from left to right, but within an application it goes around the other `inner_nodes`. An edge
/// that passed behind one would seem to start there.
pub fn edge_path_around(areas: &[Area], inner_nodes: &[Area]) -> String {
    const MARGIN: f64 = 4.0;
    let &[from, .., to] = areas else { return String::new() };
    let mut areas = areas.to_vec();
    let last = areas.len() - 1;
    // Different heights keep an edge that leaves one node apart from an edge that enters its neighbour.
    let start_y = (from[1][1] - 2.0 * MARGIN).round();
    let end_y = (to[1][0] + 2.0 * MARGIN).round();
    let after_start = bounds_on_line(inner_nodes, [from[0][1], areas[1][0][0]], start_y);
    let before_end = bounds_on_line(inner_nodes, [areas[last - 1][0][1], to[0][0]], end_y);

    let mut head = "M".to_owned();
    if let Some([[left, right], [_, bottom]]) = after_start.filter(|_| inner_nodes.contains(&from)) {
        head = format!("M{:.0} {start_y}H{:.0}V{:.0}L", from[0][1], left - 2.0 * MARGIN, bottom + MARGIN);
        areas[0] = [[left, right], [bottom + MARGIN; 2]];
    }
    let mut tail = String::new();
    if let Some([[left, right], [top, _]]) = before_end.filter(|_| inner_nodes.contains(&to)) {
        tail = format!("H{:.0}V{end_y}H{:.0}", right + MARGIN, to[0][0]);
        areas[last] = [[left, right], [top - MARGIN; 2]];
    }
    edge_path(&areas, 0).replacen('M', &head, 1) + &tail
}

/// The bounding box of the areas that a horizontal line passes through.
fn bounds_on_line(areas: &[Area], [start, end]: [f64; 2], y: f64) -> Option<Area> {
    let is_on_line = |&[[left, right], [top, bottom]]: &Area| start <= left && right <= end && top < y && y < bottom;
    let union = |a: Area, b: Area| [0, 1].map(|axis| [a[axis][0].min(b[axis][0]), a[axis][1].max(b[axis][1])]);
    areas.iter().copied().filter(is_on_line).reduce(union)
}

/// An edge is straight if the larger node faces the centre of the smaller one.
fn ports(from: [f64; 2], to: [f64; 2]) -> [f64; 2] {
    const CORNER: f64 = 12.0;
    let center = |[low, high]: [f64; 2]| f64::midpoint(low, high);
    let [small, large] = if from[1] - from[0] < to[1] - to[0] { [from, to] } else { [to, from] };
    if (large[0] + CORNER..large[1] - CORNER).contains(&center(small)) {
        [center(small); 2]
    } else {
        [from, to].map(center)
    }
}

/// The SVG path of an edge that closes a cycle. It passes the graph at the coordinate `outside` of the other axis.
pub fn back_edge_path(from: Area, to: Area, axis: usize, outside: f64) -> String {
    const MARGIN: f64 = 12.0;
    let [along, across] = if axis == 0 { ['H', 'V'] } else { ['V', 'H'] };
    let [x, y] = [0, 1].map(|own| if own == axis { from[own][1] } else { from[own][1] - MARGIN });
    let end = to[axis][0];
    let [after, before, port] = [from[axis][1] + MARGIN, end - MARGIN, to[1 - axis][1] - MARGIN];
    format!("M{x} {y}{along}{after}{across}{outside}{along}{before}{across}{port}{along}{end}")
}

/// An axis that covers all marks of a figure.
pub struct TimeAxis {
    start: i64,
    end: i64,
    step: i64,
}

impl TimeAxis {
    /// The empty beginning of a buffer gets no room.
    pub fn new(figure: &TimeFigure, max_ticks: i64) -> Self {
        const SECONDS: [i64; 15] = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1_800, 3_600, 7_200, 21_600, 43_200, 86_400];
        let times = || {
            figure
                .rows
                .iter()
                .flat_map(|row| &row.marks)
                .filter(|mark| mark.kind != MarkKind::Buffer)
                .flat_map(|mark| [mark.from, mark.to])
        };
        let first = times().fold(figure.stream_time, i64::min);
        let last = times().fold(figure.stream_time, i64::max);
        let needed = last.saturating_sub(first) / max_ticks;
        let mut steps = SECONDS.into_iter().map(|seconds| seconds * 1_000);
        let step = steps.find(|step| *step >= needed).unwrap_or(needed);
        Self { start: first, end: last.max(first + step), step }
    }

    /// The times that get a label.
    pub fn ticks(&self) -> impl Iterator<Item = i64> {
        let first = self.start + (-self.start).rem_euclid(self.step);
        std::iter::successors(Some(first), |time| time.checked_add(self.step)).take_while(|time| *time <= self.end)
    }

    /// The position of a time.
    pub fn percent(&self, time: i64) -> f64 {
        100.0 * (time.max(self.start) as f64 - self.start as f64) / (self.end as f64 - self.start as f64)
    }

    /// The line of each mark within its row. A record moves down if it would cover another one.
    pub fn lines(&self, row: &TimeRow, record_percent: f64) -> Vec<usize> {
        let mut taken: Vec<(usize, f64)> = Vec::new();
        let mut lines = vec![0; row.marks.len()];
        for (line, mark) in lines.iter_mut().zip(&row.marks) {
            if matches!(mark.kind, MarkKind::Record | MarkKind::Expired | MarkKind::Unmatched) {
                let at = self.percent(mark.from);
                while taken.iter().any(|(used, other)| used == line && (other - at).abs() < record_percent) {
                    *line += 1;
                }
                taken.push((*line, at));
            }
        }
        lines
    }
}
