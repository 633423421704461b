//! Which simulated client the page shows as code, and with which settings.

use std::rc::Rc;

use shore_lesson::code::{Endpoint, Values};
use shore_sim::{ClientSpec, ProducerSpec, Rate};
use shore_view::message::Member;
use shore_wire::security::SecurityProtocol;

use super::{App, Selection, Source};

/// A client that is shown as a program.
#[derive(Clone, Debug, PartialEq)]
pub struct ShownClient {
    /// `None` for the producer of the learner's own records.
    pub name: Option<Rc<str>>,
    pub values: Values,
    /// The marks of the lines that the lesson highlights.
    pub marks: Vec<String>,
    /// The other simulated members of its group.
    pub peers: Vec<Rc<str>>,
    /// Whether the program may take the client's place in this cluster.
    pub is_replaceable: bool,
    /// The lesson has open tasks, which expect the simulated client.
    pub is_needed: bool,
}

impl App {
    /// The client below the stage of a lesson. A selected client of the same kind takes the place of the lesson's own.
    pub fn lesson_client(&self) -> Option<ShownClient> {
        let focus = self.lesson.as_ref()?.header.code.as_ref()?;
        let own = focus.clients.iter().rev().find_map(|name| self.find_client(name))?;
        let selected = match &self.selection {
            Some(Selection::Producer { name } | Selection::Member { name, .. }) => self.shown_client(name),
            _ => None,
        };
        Some(selected.filter(|selected| selected.values.kind == own.values.kind).unwrap_or(own))
    }

    /// Returns `None` unless the client is a simulated producer, consumer or processor.
    pub fn shown_client(&self, name: &str) -> Option<ShownClient> {
        let client = self.screen.client(name)?;
        let sends_own_records = matches!(&*client, ClientSpec::Producer(spec) if spec.topic.is_empty());
        let mut shown = self.describe(&client).filter(|_| !sends_own_records)?;
        let is_shown = |member: &Rc<Member>| member.actor.as_deref() == Some(name);
        let group = self.screen.groups.iter().find(|group| group.members.iter().any(is_shown));
        let member = group.and_then(|group| group.members.iter().find(|member| is_shown(member)));
        if let Some(zone) = member.and_then(|member| member.zone.as_ref()) {
            shown.values.set_zone(zone);
        }
        let others = group.iter().flat_map(|group| &group.members).filter(|member| !is_shown(member));
        let peers = others.filter(|member| is_running_simulation(member)).filter_map(|member| member.actor.clone());
        Some(ShownClient { name: Some(name.into()), peers: peers.collect(), ..shown })
    }

    /// Whether a program runs in a lesson that shows its clients as code. The learner then needs the editor to stop it.
    pub fn runs_client_program(&self) -> bool {
        let has_focus = self.lesson.as_ref().is_some_and(|lesson| lesson.header.code.is_some());
        let mut members = self.screen.groups.iter().flat_map(|group| &group.members);
        let has_consumer = members.any(|member| member.actor.is_some() && member.belongs_to_program());
        has_focus && (has_consumer || self.screen.producers.iter().any(|producer| producer.belongs_to_program()))
    }

    /// `name` is that of a client, of a group, or of a topic to which the learner sends records.
    fn find_client(&self, name: &str) -> Option<ShownClient> {
        if let Some(client) = self.shown_client(name) {
            return Some(client);
        }
        if let Some(group) = self.screen.groups.iter().find(|group| *group.id == *name) {
            let names = group.members.iter().filter(|member| is_running_simulation(member));
            // The page numbers the members of a group, so the newest one has the highest number.
            let newest = names.filter_map(|member| member.actor.as_deref()).max_by_key(|name| (name.len(), *name));
            return self.shown_client(newest?);
        }
        self.screen.topic(name)?;
        self.describe(&ProducerSpec { rate: Rate::default(), keys: 3, ..ProducerSpec::new("shop", name) }.into())
    }

    fn describe(&self, client: &ClientSpec) -> Option<ShownClient> {
        let mut values = Values::of(client, |listener| self.endpoint(listener))?;
        let focus = self.lesson.as_ref().and_then(|lesson| lesson.header.code.as_ref());
        let marks = focus.filter(|_| !self.awaits_prediction()).map(|focus| focus.marks.clone()).unwrap_or_default();
        for mark in &marks {
            values.state(mark);
        }
        // The libraries differ in their default, but that matters only with transactions.
        if !self.screen.transactions.is_empty() {
            values.state("isolation.level");
        }
        // The editor has neither secrets nor files, and its libraries have no share consumer.
        let is_unsupported = ["share", "format", "tls", "sasl.mechanism"].iter().any(|name| values.is_true(name));
        let is_tested = self.challenge.is_some() || self.incident.is_some() || self.is_replay();
        let is_replaceable = self.source == Source::Simulator && !is_tested && !is_unsupported;
        let is_needed = self.lesson.as_ref().is_some_and(|lesson| self.progress.report.step < lesson.steps.len());
        Some(ShownClient { name: None, values, marks, peers: Vec::new(), is_replaceable, is_needed })
    }

    fn endpoint(&self, name: Option<&str>) -> Endpoint {
        let mut listeners = self.screen.listeners.iter().enumerate();
        let found = match name {
            Some(name) => listeners.find(|(_, listener)| listener.name.eq_ignore_ascii_case(name)),
            None => listeners.find(|(_, listener)| listener.is_default),
        };
        let mut endpoint = Endpoint::default();
        if let Some((index, listener)) = found {
            endpoint.protocol = SecurityProtocol::new(listener.has_tls, listener.has_sasl);
            // Simulated clients bootstrap where the first listener listens, even if it advertises another address.
            if index > 0 || self.source != Source::Simulator {
                endpoint.address.clone_from(&listener.address);
            }
        }
        endpoint
    }
}

fn is_running_simulation(member: &Member) -> bool {
    !member.settings.is_empty() && member.silence.is_none()
}
