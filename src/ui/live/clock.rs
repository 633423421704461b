//! Formats a point in the cluster's time. A running broker's page shows the local time of day, as application logs do.

use std::cell::Cell;

use shore_view::message::Clock;
use shore_view::text;

thread_local! {
    /// The local time at which the broker's clock was 0, in microseconds since 1970. `None` in the simulator.
    static START: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Smaller differences come from rounding, and must not change the times that are shown.
const MAX_DRIFT_MICROS: u64 = 500_000;

pub fn synchronize(clock: Clock) {
    let zone_millis = (js_sys::Date::new_0().get_timezone_offset() * 60_000.0) as i64;
    let start = ((clock.wall_millis - zone_millis).max(0) as u64 * 1_000).saturating_sub(clock.now_micros);
    if START.get().is_none_or(|known| known.abs_diff(start) > MAX_DRIFT_MICROS) {
        START.set(Some(start));
    }
}

/// With milliseconds.
pub fn time_text(micros: u64) -> String {
    START.get().map_or_else(|| text::clock(micros), |start| text::clock_of_day(start + micros))
}

pub fn time_in_seconds(micros: u64) -> String {
    let mut time = time_text(micros);
    time.truncate(time.len() - ".000".len());
    time
}
