//! A request, a response or replicated records in flight: the path and how it is drawn.

use std::rc::Rc;

use shore_page_model::state::RequestKind;
use shore_view::message::KeyHues;
use web_sys::{CanvasRenderingContext2d, DomRect};

use super::{Anchors, Colors, FLIGHT_MILLIS, REPLICATION_MILLIS};

pub struct Flight {
    /// The names of the elements at both ends. The path changes when they move.
    pub from: Rc<str>,
    pub to: Rc<str>,
    pub path: Path,
    /// In milliseconds of cluster time.
    pub start: f64,
    pub kind: RequestKind,
    /// 0 for a request or response without records.
    pub record_bytes: u32,
    pub hues: KeyHues,
    pub is_response: bool,
    /// Records on their way from a leader to a follower.
    pub is_replication: bool,
}

#[derive(Clone, Copy, Default)]
struct Point {
    x: f64,
    y: f64,
}

#[derive(Clone, Copy, Default)]
pub struct Rect {
    pub left: f64,
    pub right: f64,
    pub top: f64,
    pub bottom: f64,
}

impl Rect {
    /// The bounds of an element relative to another one.
    pub fn new(origin: &DomRect, rect: &DomRect) -> Self {
        Self {
            left: rect.left() - origin.left(),
            right: rect.right() - origin.left(),
            top: rect.top() - origin.top(),
            bottom: rect.bottom() - origin.top(),
        }
    }

    fn middle(&self) -> Point {
        Point { x: f64::midpoint(self.left, self.right), y: f64::midpoint(self.top, self.bottom) }
    }
}

/// A curve between two elements.
#[derive(Clone, Copy, Default)]
pub struct Path {
    from: Point,
    to: Point,
    /// Starts and ends horizontally, else vertically.
    is_horizontal: bool,
}

/// Requests and responses keep this distance from the middle of their path, on different sides.
const LANE_OFFSET: f64 = 5.0;
/// A path ends at the vertical centre of an element, or anywhere on its side if the element is taller than this.
const TALL_ELEMENT_HEIGHT: f64 = 300.0;
/// The minimum distance between the end of a path and the corners of a tall element.
const CORNER_MARGIN: f64 = 14.0;

impl Path {
    /// Connects the facing edges of two elements.
    fn new(from: &Rect, to: &Rect, is_response: bool) -> Self {
        let lane = if is_response { LANE_OFFSET } else { -LANE_OFFSET };
        let a = from.middle();
        let b = to.middle();
        let is_horizontal = from.right <= to.left || to.right <= from.left;
        let (from, to) = if is_horizontal {
            let (start, end) = if from.right <= to.left { (from.right, to.left) } else { (from.left, to.right) };
            let y = |element: &Rect, other: Point| {
                if element.bottom - element.top > TALL_ELEMENT_HEIGHT {
                    other.y.clamp(element.top + CORNER_MARGIN, element.bottom - CORNER_MARGIN)
                } else {
                    element.middle().y
                }
            };
            (Point { x: start, y: y(from, b) + lane }, Point { x: end, y: y(to, a) + lane })
        } else {
            let (start, end) = if a.y < b.y { (from.bottom, to.top) } else { (from.top, to.bottom) };
            (Point { x: a.x + lane, y: start }, Point { x: b.x + lane, y: end })
        };
        Self { from, to, is_horizontal }
    }

    /// Connects two replicas near their ends, straight up or down: offsets line up in all rows.
    fn between_replicas(from: &Rect, to: &Rect) -> Self {
        let x = from.right - LANDING_INSET_X;
        let end = |replica: &Rect| Point { x, y: replica.top + LANDING_INSET_Y };
        Self { from: end(from), to: end(to), is_horizontal: false }
    }

    /// Whether the path overlaps the visible rows, and neither end is scrolled out sideways, as clients can be on
    /// phones.
    pub fn is_visible_in(&self, visible: Rect) -> bool {
        let is_off_screen = |end: Point| !(visible.left..=visible.right).contains(&end.x);
        self.from.y.max(self.to.y) > visible.top
            && self.from.y.min(self.to.y) < visible.bottom
            && !is_off_screen(self.from)
            && !is_off_screen(self.to)
    }

    /// The points of a cubic Bézier curve.
    fn curve(&self) -> [Point; 4] {
        let Self { from, to, is_horizontal } = *self;
        let x = f64::midpoint(from.x, to.x);
        let y = f64::midpoint(from.y, to.y);
        if is_horizontal {
            [from, Point { x, ..from }, Point { x, ..to }, to]
        } else {
            [from, Point { y, ..from }, Point { y, ..to }, to]
        }
    }
}

/// Where replicated records start and land: the distance from the upper right corner of a replica to its newest batch.
const LANDING_INSET_Y: f64 = 41.0;
const LANDING_INSET_X: f64 = 33.0;

impl Flight {
    pub fn new(from: Rc<str>, to: Rc<str>, start: f64, kind: RequestKind) -> Self {
        let path = Path::default();
        let hues = KeyHues::default();
        Self { from, to, path, start, kind, hues, record_bytes: 0, is_response: false, is_replication: false }
    }

    pub fn millis(&self) -> f64 {
        if self.is_replication { REPLICATION_MILLIS } else { FLIGHT_MILLIS }
    }

    /// Updates the path. Returns false if one of its ends no longer exists.
    pub fn update_path(&mut self, anchors: &Anchors) -> bool {
        let Some(from) = anchors.get(&self.from) else { return false };
        let Some(to) = anchors.get(&self.to) else { return false };
        self.path =
            if self.is_replication { Path::between_replicas(from, to) } else { Path::new(from, to, self.is_response) };
        true
    }

    /// Draws records as a box, other requests as a dot, other responses as a ring. `progress` goes from 0 to 1.
    pub fn draw(&self, context: &CanvasRenderingContext2d, colors: &Colors, progress: f64) {
        let Some(color) = colors.kinds.get(&self.kind) else { return };
        let curve = self.path.curve();
        let [from, control_from, control_to, to] = curve;
        context.set_stroke_style_str(color);
        context.set_fill_style_str(color);
        context.set_line_width(1.0);
        context.set_global_alpha(0.28 * (1.0 - (2.0 * progress - 1.0).powi(4)));
        context.begin_path();
        context.move_to(from.x, from.y);
        context.bezier_curve_to(control_from.x, control_from.y, control_to.x, control_to.y, to.x, to.y);
        context.stroke();

        let eased = progress * progress * (3.0 - 2.0 * progress);
        let at = bezier(curve, eased);
        // The opacity starts above 0, so that a new flight is visible after a single step of the paused cluster.
        context.set_global_alpha((progress.min(1.0 - progress) * 9.0).clamp(0.3, 1.0));
        context.begin_path();
        if self.record_bytes > 0 || self.is_replication {
            self.draw_records(context, colors, at);
        } else if self.is_response {
            let _ = context.arc(at.x, at.y, 3.0, 0.0, std::f64::consts::TAU);
            context.set_line_width(1.6);
            context.stroke();
        } else {
            let _ = context.arc(at.x, at.y, 3.2, 0.0, std::f64::consts::TAU);
            context.fill();
        }
    }

    /// A square for each key with a colour. Other records are one box, which grows with their size.
    fn draw_records(&self, context: &CanvasRenderingContext2d, colors: &Colors, at: Point) {
        let is_narrow = self.path.is_horizontal && (self.path.to.x - self.path.from.x).abs() < NARROW_PATH;
        let side = match self.is_replication {
            true => REPLICATED_SIDE,
            false if is_narrow => RECORD_SIDE / 2.0,
            false => RECORD_SIDE,
        };
        let draw_box = |left: f64, width: f64| {
            context.begin_path();
            let _ = context.round_rect_with_f64(left, at.y - side / 2.0, width, side, 3.5);
            context.fill();
            context.stroke();
        };
        context.set_stroke_style_str(&colors.outline);
        if self.hues.is_empty() {
            let width = (f64::from(self.record_bytes).sqrt() * 1.1).clamp(side, 2.0 * side);
            return draw_box(at.x - width / 2.0, width);
        }
        let left = at.x - side * self.hues.iter().count() as f64 / 2.0;
        for (index, color) in self.hues.iter().filter_map(|hue| colors.hues.get(usize::from(hue))).enumerate() {
            context.set_fill_style_str(color);
            draw_box(left + side * index as f64, side);
        }
    }
}

/// The size of a record in flight, in pixels.
const RECORD_SIDE: f64 = 18.0;
const REPLICATED_SIDE: f64 = 13.0;
/// On a shorter path, as in the band of a zone, records of the usual size would cover the texts at both ends.
const NARROW_PATH: f64 = 30.0;

fn bezier([a, b, c, d]: [Point; 4], t: f64) -> Point {
    let s = 1.0 - t;
    let mix =
        |a: f64, b: f64, c: f64, d: f64| s * s * s * a + 3.0 * s * s * t * b + 3.0 * s * t * t * c + t * t * t * d;
    Point { x: mix(a.x, b.x, c.x, d.x), y: mix(a.y, b.y, c.y, d.y) }
}
