//! Turns the ledger's metrics into charts.

use std::ops::Range;
use std::rc::Rc;

use shore_ledger::{Histogram, Metrics, Purpose, Traffic};

use crate::message::{Chart, ChartUnit, Charts, Series};

/// The last `length` seconds of a run. After a rewind, the window moves back by whole lengths until it contains the
/// second that is shown, so that a click within the window does not move it.
pub fn window(length: u64, shown: u64, end: u64) -> Range<u64> {
    let pages_back = end.saturating_sub(shown + 1) / length.max(1);
    let start = end.saturating_sub((pages_back + 1) * length);
    start..start + length
}

/// A broker sees neither the call of `send` nor the arrival of its response.
pub fn describe_as_seen_by_brokers(charts: &mut Charts) {
    for chart in &mut charts.charts {
        match &*chart.name {
            "produce-latency" => chart.subtitle = "From request to response, log scale".into(),
            "end-to-end-latency" => chart.subtitle = "From append to fetch, log scale".into(),
            "lag" => chart.subtitle = "Records after the committed offsets, by group".into(),
            _ => {}
        }
    }
}

/// The figures of a topic, or of all, in at most `max_points` points. Leaves out the last point if it is incomplete.
pub fn charts(metrics: &Metrics, seconds: Range<u64>, topic: Option<&str>, max_points: u64) -> Charts {
    // Powers of two keep the old points in place while the history grows.
    let length = seconds.end.saturating_sub(seconds.start);
    let step = length.div_ceil(max_points.max(1)).next_power_of_two().max(metrics.resolution_seconds());
    let first_second = seconds.start / step * step;
    let starts = (first_second / step..seconds.end / step).map(|index| index * step);
    let points: Vec<Traffic> = starts.map(|start| metrics.traffic(start..start + step, topic)).collect();
    let series = |name: &str, column: &str, value: &dyn Fn(&Traffic) -> Option<f32>| Series {
        name: name.into(),
        column: column.into(),
        points: points.iter().map(value).collect(),
    };
    let percentiles = |column: &str, histogram: &dyn Fn(&Traffic) -> Option<&Histogram>| {
        let of = |percent: u64| {
            let millis = |point: &Traffic| Some(histogram(point)?.percentile(percent)?.as_micros() as f32 / 1_000.0);
            series(&format!("p{percent}"), &format!("{column}_p{percent}_ms"), &millis)
        };
        vec![of(50), of(99)]
    };
    let mut groups: Vec<&Rc<str>> = points.iter().flat_map(|point| &point.lags).map(|(group, _)| group).collect();
    groups.extend(points.iter().flat_map(|point| &point.end_to_end_latencies).map(|(group, _)| group));
    groups.sort_unstable();
    groups.dedup();
    let lag = |group: &Rc<str>| {
        let lag = |point: &Traffic| point.lags.iter().find(|(name, _)| name == group).map(|(_, lag)| *lag as f32);
        series(group, &format!("lag_{group}"), &lag)
    };
    let throughput = vec![
        series("In", "records_in_per_second", &|point| Some(point.written as f32 / step as f32)),
        series("Out, all groups", "records_out_per_second", &|point| Some(point.handled as f32 / step as f32)),
    ];
    let under_replicated =
        series("Partitions", "under_replicated_partitions", &|point| Some(point.under_replicated as f32));
    let chart = |name: &str, title: &str, subtitle: &str, unit, series| Chart {
        name: name.into(),
        title: title.into(),
        subtitle: subtitle.into(),
        unit,
        series,
    };
    let latency = |group: &&Rc<str>| {
        let series = percentiles(&format!("end_to_end_latency_{group}"), &|point| {
            point.end_to_end_latencies.iter().find(|(name, _)| name == *group).map(|(_, latency)| latency)
        });
        let title = format!("End-to-end latency of {group}");
        chart("end-to-end-latency", &title, "From send until handled, log scale", ChartUnit::Millis, series)
    };
    let mut charts = vec![
        chart("throughput", "Throughput", "Records per second", ChartUnit::Count, throughput),
        chart(
            "produce-latency",
            "Produce latency",
            "From send to acknowledgement, log scale",
            ChartUnit::Millis,
            percentiles("produce_latency", &|point| Some(&point.produce_latency)),
        ),
    ];
    charts.extend(groups.iter().map(latency));
    charts.extend([
        chart(
            "lag",
            "Consumer lag",
            "Records after the positions, by group",
            ChartUnit::Count,
            groups.iter().copied().map(lag).collect(),
        ),
        chart(
            "under-replicated",
            "Under-replicated partitions",
            "Without those of internal topics",
            ChartUnit::Count,
            vec![under_replicated],
        ),
    ]);
    let mut bytes =
        vec![series("Written", "bytes_written_per_second", &|it| Some(it.written_bytes as f32 / step as f32))];
    if points.iter().any(|point| point.network_bytes > 0) {
        bytes.push(series("Network", "network_bytes_per_second", &|it| Some(it.network_bytes as f32 / step as f32)));
    }
    charts.push(chart("bytes", "Bytes", "Per second. The network includes replication.", ChartUnit::Bytes, bytes));
    if points.iter().any(|point| !point.between_zones.is_empty()) {
        let of_purpose = |purpose: Purpose| {
            let column = format!("{}_bytes_between_zones_per_second", purpose.label().to_lowercase());
            series(purpose.label(), &column, &|point| Some(point.zone_bytes(Some(purpose)) as f32 / step as f32))
        };
        let series = Purpose::ALL.map(of_purpose).into();
        charts.push(chart("between-zones", "Bytes between zones", "Per second", ChartUnit::Bytes, series));
    }
    // Most runs have no such records, and a flat line would only take room.
    if points.iter().any(|point| !point.out_of_order.is_empty()) {
        let of_group = |group: &Rc<str>| {
            series(group, &format!("out_of_order_{group}"), &|point| {
                let found = point.out_of_order.iter().find(|(name, _)| name == group);
                Some(found.map_or(0.0, |(_, count)| *count as f32))
            })
        };
        let series = groups.into_iter().map(of_group).collect();
        charts.push(chart("out-of-order", "Handled out of order", "Records, by group", ChartUnit::Count, series));
    }
    Charts { first_second, seconds_per_point: step, charts, window: None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_follows_the_end_and_contains_the_shown_second() {
        let cases = [(20, 20, 0..60), (200, 200, 140..200), (140, 200, 140..200), (139, 200, 80..140), (5, 200, 0..60)];
        for (shown, end, expected) in cases {
            assert_eq!(window(60, shown, end), expected, "{shown} of {end}");
        }
    }
}
