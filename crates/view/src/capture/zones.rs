//! Captures the zones, and the traffic between them.

use shore_sim::World;
use shore_sim::snapshot::ZoneSnapshot;

use super::ledger;
use crate::message::{RouteRates, Screen, Zone, ZoneRates};

/// Short enough to show the effect of a change, and long enough to even out the commits and the heartbeats.
const PERIOD_SECONDS: u64 = 10;

pub fn add_to_screen(screen: &mut Screen, world: &World) {
    let zone = |zone: ZoneSnapshot| {
        let awaiting = world.clients_awaiting_zone().iter().map(|client| client.name());
        let own = awaiting.filter(|name| world.zone_of_application(name).as_ref() == Some(&zone.name));
        Zone {
            name: (*zone.name).into(),
            is_down: zone.is_down,
            is_isolated: zone.is_isolated,
            down_clients: own.map(Into::into).collect(),
            latencies: zone.latencies.iter().map(|(to, time)| ((**to).into(), time.as_micros() as u64)).collect(),
        }
    };
    screen.zones = world.zone_snapshots().into_iter().map(zone).collect();
    screen.has_replica_selector = world.has_replica_selector();
}

/// The averages of the last whole buckets of the metrics.
pub fn rates(world: &World) -> ZoneRates {
    let metrics = ledger(world).metrics();
    let step = metrics.resolution_seconds();
    let end = world.now().as_micros() / 1_000_000 / step * step;
    let seconds = PERIOD_SECONDS.next_multiple_of(step).min(end);
    let routes = metrics.traffic(end - seconds..end, None).between_zones.into_iter().map(|route| RouteRates {
        from: (*route.from).into(),
        to: (*route.to).into(),
        rates: route.bytes.map(|bytes| bytes as f64 / seconds as f64),
    });
    ZoneRates { seconds, routes: routes.collect() }
}
