//! The geometry of what the page draws. Positions and widths are in CSS pixels, or in the units of an SVG view box.

pub mod columns;
pub mod flow;
pub mod overview;
pub mod segment_bar;
pub mod state_diagram;
pub mod tape;
