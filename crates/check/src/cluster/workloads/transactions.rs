//! Producers that commit and abort transactions, processors that move committed records to another topic, and consumers
//! with both isolation levels. Some clients disappear, or are fenced by a second client with their transactional id.

use core::time::Duration;
use shore_client::Isolation;
use shore_sim::{
    Action, ClientAction, ConsumerSpec, LinkAction, LinkEnd, ProcessorSpec, ProducerSpec, Rate, TransactionSpec,
};

use super::Plan;
use crate::cluster::blueprint::SINGLE_NODE;
use crate::supervisor::TransactionalClient;

const SOURCE: &str = "source";
const COPY: &str = "copy";
const BALANCES: &str = "balances";

pub(super) fn plan(plan: &mut Plan<'_>) {
    for (topic, partitions) in [(SOURCE, 3), (COPY, 2)] {
        let create = plan.create_topic(topic, partitions, &[]);
        plan.within(0..500, create);
    }
    let plain = ProducerSpec { limit: Some(100), ..keyed_producer(plan, "plain") };
    plan.within(0..2_000, Action::add(plain));
    for name in ["bank-a", "bank-b"] {
        let transactions = Some(TransactionSpec { abort_percent: 25, ..transactions(plan, name) });
        let spec = ProducerSpec { limit: Some(150), transactions, ..keyed_producer(plan, name) };
        plan.within(0..2_000, Action::add(spec.clone()));
        plan_client_faults(plan, &TransactionalClient::Producer(spec));
    }
    for name in ["processor-a", "processor-b"] {
        let spec = ProcessorSpec {
            transactions: TransactionSpec { abort_percent: 10, ..transactions(plan, name) },
            records_per_second: plan.one_of(&[0, 100, 400]),
            session_timeout: Duration::from_secs(6 + plan.below(6)),
            ..ProcessorSpec::new(name, "processors", SOURCE, COPY)
        };
        plan.within(500..6_000, Action::add(spec.clone()));
        plan_client_faults(plan, &TransactionalClient::Processor(spec));
    }
    plan_compacted_topic(plan);
    let assignor = plan.assignor();
    for (name, isolation) in [("strict", Isolation::ReadCommitted), ("curious", Isolation::ReadUncommitted)] {
        let spec = plan.consumer(name, name, SOURCE, assignor);
        plan.within(500..6_000, Action::add(ConsumerSpec { isolation, ..spec }));
    }
}

/// Adds a compacted topic, so that the cleaner meets committed, aborted and open transactions.
fn plan_compacted_topic(plan: &mut Plan<'_>) {
    let configs = [("cleanup.policy", "compact"), ("segment.ms", "400"), ("min.cleanable.dirty.ratio", "0.01")];
    let create = plan.create_topic(BALANCES, 1, &configs);
    plan.within(0..500, create);
    for name in ["clerk", "teller"] {
        let transactions = Some(TransactionSpec { abort_percent: 40, ..transactions(plan, name) });
        let spec = ProducerSpec { keys: 4, limit: Some(150), transactions, ..plan.producer(name, BALANCES) };
        plan.within(0..2_000, Action::add(spec));
    }
}

/// Every record has a key, because processors keep the order only within a key.
fn keyed_producer(plan: &mut Plan<'_>, name: &str) -> ProducerSpec {
    ProducerSpec { keys: 7, rate: Rate::per_1000_seconds(10_000 + plan.below(40_000)), ..plan.producer(name, SOURCE) }
}

fn transactions(plan: &mut Plan<'_>, id: &str) -> TransactionSpec {
    TransactionSpec {
        records: plan.one_of(&[1, 3, 10, 40]),
        timeout: Duration::from_secs(5 + plan.below(10)),
        ..TransactionSpec::new(id)
    }
}

fn plan_client_faults(plan: &mut Plan<'_>, client: &TransactionalClient) {
    let actor = client.name().to_owned();
    let end = LinkEnd::Client(actor.clone());
    match plan.below(5) {
        0 => plan.within(3_000..15_000, Action::Client(actor.clone(), ClientAction::Vanish)),
        1 => plan.within(3_000..15_000, Action::Client(actor.clone(), ClientAction::Stop)),
        2 => {
            let from = plan.millis(3_000..12_000);
            let until = from + plan.millis(100..8_100);
            let to = LinkEnd::Node(SINGLE_NODE);
            plan.at(from, Action::Link(LinkAction::Cut { from: end.clone(), to: to.clone(), oneway: false }));
            plan.at(until, Action::Link(LinkAction::Heal { from: end.clone(), to }));
        }
        // The new client fences the first one, which still runs.
        3 => plan.within(6_000..15_000, client.clone().with_suffix("successor").start()),
        _ => {}
    }
    for _ in 0..plan.below(3) {
        // The connection breaks while a response is in flight, so the client does not know whether its request
        // succeeded.
        let responses = 1 + plan.below(30);
        let drop = LinkAction::DropConnections { from: end.clone(), to: Some(LinkEnd::Node(SINGLE_NODE)), responses };
        plan.within(1_000..18_000, Action::Link(drop));
    }
}
