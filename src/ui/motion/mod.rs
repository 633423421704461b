//! Animates the requests and responses between clients and brokers, and the records that followers replicate. All are
//! drawn on one canvas that covers the visible part of the stage, outside Yew's virtual DOM. The animation runs only
//! while something moves.
//!
//! A *flight* is one animated message. It travels between two *anchors*: elements with a `data-anchor` name.

mod flight;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use gloo::events::{EventListener, EventListenerOptions};
use gloo::render::{AnimationFrame, request_animation_frame};
use gloo::utils::window;
use shore_base::Collect;
use shore_ledger::HUES;
use shore_page_model::state::RequestKind;
use shore_view::message::{Clock, Delta, Exchange, KeyHues, Partition, TopicChange};
use shore_view::text;
use wasm_bindgen::prelude::*;
use web_sys::{CanvasRenderingContext2d, Element, HtmlCanvasElement, HtmlElement, ResizeObserver};
use yew::NodeRef;

use self::flight::{Flight, Rect};
use super::browser;

/// How long a request or response takes, in cluster time: it slows down and stops with the cluster.
const FLIGHT_MILLIS: f64 = 520.0;
/// How long replicated records take from the leader to a follower.
const REPLICATION_MILLIS: f64 = 320.0;
/// At higher speeds (in percent) flights would be too fast to see.
const MAX_SPEED_PERCENT: u32 = 500;
/// The maximum number of flights on the canvas. The request list still shows all requests.
const MAX_FLIGHTS: usize = 60;
/// A request without a response is dropped after this much cluster time.
const REQUEST_EXPIRY_MILLIS: f64 = 60_000.0;

#[derive(Clone)]
pub struct Motion(Rc<Inner>);

impl PartialEq for Motion {
    fn eq(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }
}

struct Inner {
    stage: RefCell<NodeRef>,
    canvas: RefCell<NodeRef>,
    time: Cell<ClusterTime>,
    flights: RefCell<Vec<Flight>>,
    /// The animation start time of each in-flight request. Its response starts after the request has arrived.
    requests: RefCell<BTreeMap<u64, f64>>,
    /// The end of each follower's log, by its anchor name.
    follower_ends: RefCell<BTreeMap<Rc<str>, i64>>,
    /// The hues of each partition's newest batch, by its leader's anchor name.
    newest_hues: RefCell<BTreeMap<Rc<str>, KeyHues>>,
    colors: RefCell<Colors>,
    /// The visible part of the stage, in the coordinates of the stage.
    visible: Cell<Rect>,
    /// The page was scrolled: `visible` is out of date.
    was_scrolled: Cell<bool>,
    /// The pending request for an animation frame.
    frame: RefCell<Option<AnimationFrame>>,
    layout_watch: RefCell<Option<LayoutWatch>>,
}

/// The colours of the style sheet.
#[derive(Default)]
struct Colors {
    read_at_millis: f64,
    kinds: BTreeMap<RequestKind, String>,
    hues: Vec<String>,
    outline: String,
}

/// The cluster's time at the last update. Between updates it advances with the time of the browser.
#[derive(Clone, Copy, Default)]
struct ClusterTime {
    cluster_millis: f64,
    browser_millis: f64,
    /// Cluster time for each unit of real time; 0 while paused.
    speed: f64,
}

impl ClusterTime {
    fn new(clock: &Clock) -> Self {
        let speed = if clock.paused { 0.0 } else { f64::from(clock.percent) / 100.0 };
        Self { cluster_millis: clock.now_micros as f64 / 1_000.0, browser_millis: browser::now_millis(), speed }
    }

    fn now(&self) -> f64 {
        self.cluster_millis + (browser::now_millis() - self.browser_millis) * self.speed
    }
}

/// Reports that elements of the stage have moved.
struct LayoutWatch {
    observer: Option<ResizeObserver>,
    _on_resize: Closure<dyn Fn()>,
    _on_scroll: EventListener,
}

impl Drop for LayoutWatch {
    fn drop(&mut self) {
        if let Some(observer) = &self.observer {
            observer.disconnect();
        }
    }
}

impl Motion {
    pub fn new() -> Self {
        Self(Rc::new(Inner {
            stage: RefCell::default(),
            canvas: RefCell::default(),
            time: Cell::default(),
            flights: RefCell::default(),
            requests: RefCell::default(),
            follower_ends: RefCell::default(),
            newest_hues: RefCell::default(),
            colors: RefCell::default(),
            visible: Cell::default(),
            was_scrolled: Cell::new(true),
            frame: RefCell::new(None),
            layout_watch: RefCell::new(None),
        }))
    }

    /// Sets the stage with the clients and partitions, and the canvas to draw on.
    pub fn attach(&self, stage: NodeRef, canvas: NodeRef) {
        let motion = self.clone();
        let on_resize = Closure::<dyn Fn()>::new(move || {
            motion.update_layout();
            // The columns are rendered for the new width after this call, so measure them again in the next frame.
            let next = motion.clone();
            *motion.0.frame.borrow_mut() = Some(request_animation_frame(move |_| {
                next.update_layout();
                next.draw_frame();
            }));
        });
        let motion = self.clone();
        let capture = EventListenerOptions::run_in_capture_phase();
        let on_scroll = EventListener::new_with_options(&window(), "scroll", capture, move |_| {
            motion.0.was_scrolled.set(true);
            motion.redraw();
        });
        let observer = ResizeObserver::new(on_resize.as_ref().unchecked_ref()).ok();
        if let (Some(observer), Some(stage)) = (&observer, stage.cast::<Element>()) {
            observer.observe(&stage);
            if let Some(region) = stage.parent_element() {
                observer.observe(&region);
            }
        }
        *self.0.layout_watch.borrow_mut() =
            Some(LayoutWatch { observer, _on_resize: on_resize, _on_scroll: on_scroll });
        *self.0.stage.borrow_mut() = stage;
        *self.0.canvas.borrow_mut() = canvas;
    }

    /// Follows the cluster's clock, and starts flights for new requests, responses and replicated records.
    pub fn update(&self, delta: &Delta) {
        self.redraw();
        let clock = &delta.clock;
        let exchanges = &delta.exchanges;
        let replications =
            self.new_replications(delta.topics.iter().flatten().filter_map(TopicChange::changed_partitions));
        let time = ClusterTime::new(clock);
        let has_restarted = time.cluster_millis < self.0.time.replace(time).cluster_millis;
        if has_restarted || delta.has_jumped || clock.percent > MAX_SPEED_PERCENT || browser::prefers_reduced_motion() {
            self.0.flights.borrow_mut().clear();
            self.0.requests.borrow_mut().clear();
        } else if !(exchanges.is_empty() && replications.is_empty())
            && let Some(anchors) = self.update_layout()
        {
            let now = time.now();
            for exchange in exchanges {
                self.start_flights(exchange, &anchors, now);
            }
            for (leader, follower) in replications {
                let hues = self.0.newest_hues.borrow().get(&leader).copied().unwrap_or_default();
                let flight =
                    Flight { is_replication: true, hues, ..Flight::new(leader, follower, now, RequestKind::Fetch) };
                self.add_flight(flight, &anchors);
            }
            self.0.requests.borrow_mut().retain(|_, start| now - *start < REQUEST_EXPIRY_MILLIS);
            self.redraw();
        }
    }

    /// Draws the flights in the next frame, if there are any.
    fn redraw(&self) {
        if !self.0.flights.borrow().is_empty() && self.0.frame.borrow().is_none() {
            let motion = self.clone();
            *self.0.frame.borrow_mut() = Some(request_animation_frame(move |_| motion.draw_frame()));
        }
    }

    /// Measures the elements of the stage, and updates the paths of all flights.
    fn update_layout(&self) -> Option<Anchors> {
        let stage = self.0.stage.borrow().cast::<Element>()?;
        self.update_visible(&stage);
        let anchors = measure_anchors(&stage);
        self.0.flights.borrow_mut().retain_mut(|flight| flight.update_path(&anchors));
        Some(anchors)
    }

    fn update_visible(&self, stage: &Element) {
        self.0.was_scrolled.set(false);
        let origin = stage.get_bounding_client_rect();
        let window = window();
        let height = window.inner_height().ok().and_then(|height| height.as_f64()).unwrap_or(0.0);
        let region = stage.parent_element().map(|region| region.get_bounding_client_rect());
        let (region_top, region_bottom) = region.map_or((0.0, height), |region| (region.top(), region.bottom()));
        let top = origin.top().max(region_top).max(0.0) - origin.top();
        let bottom = (origin.bottom().min(region_bottom).min(height) - origin.top()).max(top);
        let visible = Rect { left: 0.0, right: origin.width(), top, bottom };
        self.0.visible.set(visible);
        if let Some(canvas) = self.0.canvas.borrow().cast::<HtmlCanvasElement>() {
            fit_canvas(&canvas, visible);
        }
    }

    /// The leader and follower anchors of each follower whose log has grown since the last update.
    fn new_replications<'a>(
        &self,
        topics: impl Iterator<Item = (&'a Rc<str>, impl Iterator<Item = &'a Partition>)>,
    ) -> Vec<(Rc<str>, Rc<str>)> {
        let mut follower_ends = self.0.follower_ends.borrow_mut();
        let mut replications = Vec::new();
        for (topic, partitions) in topics {
            for partition in partitions {
                let name = |broker: i32| replica_anchor(topic, partition.index, broker);
                if let Some(batch) = partition.batches.last() {
                    self.0.newest_hues.borrow_mut().insert(name(partition.leader), batch.hues);
                }
                for replica in partition.replicas.iter().filter(|replica| replica.broker != partition.leader) {
                    let follower = name(replica.broker);
                    let end = replica.log_end.unwrap_or(0);
                    if follower_ends.insert(follower.clone(), end).is_some_and(|before| before < end) {
                        replications.push((name(partition.leader), follower));
                    }
                }
            }
        }
        replications
    }

    fn start_flights(&self, exchange: &Exchange, anchors: &Anchors, now: f64) {
        let mut requests = self.0.requests.borrow_mut();
        let kind = RequestKind::of(exchange.api_key);
        let client: Rc<str> = format!("client:{}", exchange.client).into();
        let broker: Rc<str> = format!("broker:{}", exchange.broker).into();
        let records = |has_records: bool| if has_records { exchange.record_bytes } else { 0 };
        let sent = *requests.entry(exchange.id).or_insert_with(|| {
            let request = Flight::new(client.clone(), broker.clone(), now, kind);
            self.add_flight(
                Flight { record_bytes: records(kind == RequestKind::Produce), hues: exchange.hues, ..request },
                anchors,
            );
            now
        });
        if exchange.response.is_some() {
            let response = Flight::new(broker, client, now.max(sent + FLIGHT_MILLIS), kind);
            let record_bytes = records(kind == RequestKind::Fetch);
            self.add_flight(Flight { record_bytes, hues: exchange.hues, is_response: true, ..response }, anchors);
            requests.remove(&exchange.id);
        }
    }

    fn add_flight(&self, mut flight: Flight, anchors: &Anchors) {
        let mut flights = self.0.flights.borrow_mut();
        if flights.len() < MAX_FLIGHTS && flight.update_path(anchors) && flight.path.is_visible_in(self.0.visible.get())
        {
            flights.push(flight);
        }
    }

    fn draw_frame(&self) {
        self.0.frame.take();
        let time = self.0.time.get();
        let now = time.now();
        self.0.flights.borrow_mut().retain(|flight| now < flight.start + flight.millis());
        if self.0.was_scrolled.get()
            && let Some(stage) = self.0.stage.borrow().cast::<Element>()
        {
            self.update_visible(&stage);
        }
        self.draw(now);
        if time.speed > 0.0 {
            self.redraw();
        }
    }

    fn draw(&self, now: f64) {
        let Some(canvas) = self.0.canvas.borrow().cast::<HtmlCanvasElement>() else { return };
        let Some(context) = clear(&canvas, self.0.visible.get()) else { return };
        if self.0.flights.borrow().is_empty() {
            return;
        }
        self.update_colors(&canvas);
        let colors = self.0.colors.borrow();
        for flight in self.0.flights.borrow().iter().filter(|flight| now >= flight.start) {
            flight.draw(&context, &colors, (now - flight.start) / flight.millis());
        }
    }

    /// Reads the colours from the style sheet once a second: they change with the theme.
    fn update_colors(&self, canvas: &HtmlCanvasElement) {
        let mut colors = self.0.colors.borrow_mut();
        let now = browser::now_millis();
        if now - colors.read_at_millis < 1_000.0 && !colors.kinds.is_empty() {
            return;
        }
        let read = |class: &str| {
            canvas.set_class_name(&format!("motion {class}"));
            let style = window().get_computed_style(canvas).ok().flatten();
            style.and_then(|style| style.get_property_value("color").ok()).unwrap_or_default()
        };
        *colors = Colors {
            read_at_millis: now,
            kinds: RequestKind::ALL
                .into_iter()
                .map(|kind| (kind, read(&format!("kind-{}", kind.slug()))))
                .collect_map(),
            hues: (0..HUES).map(|hue| read(&format!("hue-{hue}"))).collect(),
            outline: read("muted"),
        };
        canvas.set_class_name("motion");
    }
}

/// The anchor name of the element that shows a replica.
pub fn replica_anchor(topic: &str, partition: i32, broker: i32) -> Rc<str> {
    format!("replica:{}/{broker}", text::partition(topic, partition)).into()
}

/// The elements of the stage between which requests travel, by their `data-anchor`.
type Anchors = BTreeMap<Rc<str>, Rect>;

fn measure_anchors(stage: &Element) -> Anchors {
    let origin = stage.get_bounding_client_rect();
    let mut anchors = Anchors::new();
    let Ok(found) = stage.query_selector_all("[data-anchor]") else { return anchors };
    for index in 0..found.length() {
        let Some(element) = found.item(index).and_then(|node| node.dyn_into::<Element>().ok()) else { continue };
        if let Some(name) = element.get_attribute("data-anchor") {
            anchors.insert(name.into(), Rect::new(&origin, &element.get_bounding_client_rect()));
        }
    }
    anchors
}

fn scale() -> f64 {
    window().device_pixel_ratio().clamp(1.0, 2.0)
}

/// Moves the canvas over the visible part of the stage. Must not read any layout: that would slow down each frame.
fn fit_canvas(canvas: &HtmlCanvasElement, visible: Rect) {
    let width = visible.right - visible.left;
    let height = visible.bottom - visible.top;
    let pixels = ((width * scale()) as u32, (height * scale()) as u32);
    if (canvas.width(), canvas.height()) != pixels {
        canvas.set_width(pixels.0);
        canvas.set_height(pixels.1);
    }
    let style = format!("top:{:.1}px;width:{width:.1}px;height:{height:.1}px", visible.top);
    let _ = canvas.unchecked_ref::<HtmlElement>().set_attribute("style", &style);
}

/// Clears the canvas. Returns a context that takes coordinates of the stage.
fn clear(canvas: &HtmlCanvasElement, visible: Rect) -> Option<CanvasRenderingContext2d> {
    let scale = scale();
    let context: CanvasRenderingContext2d = canvas.get_context("2d").ok().flatten()?.dyn_into().ok()?;
    let _ = context.set_transform(scale, 0.0, 0.0, scale, 0.0, -visible.top * scale);
    context.clear_rect(visible.left, visible.top, visible.right - visible.left, visible.bottom - visible.top);
    Some(context)
}
