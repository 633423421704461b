//! Multiplexes the connections of a consumer and a producer that share one actor.
//!
//! Both number their connections from 1. The actor maps the consumer's connections to even ids, and
//! the producer's to odd ids.

use shore_base::{ConnId, Instant};
use shore_client::{Consumer, Input, Output, Producer};

/// Routes an input to the client that owns its connection.
pub(super) fn route_input(consumer: &mut Consumer, producer: Option<&mut Producer>, now: Instant, input: Input) {
    let local_id = |conn: ConnId| ConnId(conn.0 / 2);
    let (conn, input) = match input {
        Input::Connected { conn } => (conn, Input::Connected { conn: local_id(conn) }),
        Input::Closed { conn } => (conn, Input::Closed { conn: local_id(conn) }),
        Input::Response { conn, frame } => (conn, Input::Response { conn: local_id(conn), frame }),
        Input::Wake => {
            if let Some(producer) = producer {
                producer.handle(now, Input::Wake);
            }
            return consumer.handle(now, Input::Wake);
        }
    };
    if conn.0.is_multiple_of(2) {
        consumer.handle(now, input);
    } else if let Some(producer) = producer {
        producer.handle(now, input);
    }
}

/// An output of the consumer, with the actor's connection id.
pub(super) fn from_consumer<E>(output: Output<E>) -> Output<E> {
    renumber(output, |conn| ConnId(conn.0 * 2))
}

/// An output of the producer, with the actor's connection id.
pub(super) fn from_producer<E>(output: Output<E>) -> Output<E> {
    renumber(output, |conn| ConnId(conn.0 * 2 + 1))
}

fn renumber<E>(output: Output<E>, number: fn(ConnId) -> ConnId) -> Output<E> {
    match output {
        Output::Dial { conn, host, port } => Output::Dial { conn: number(conn), host, port },
        Output::Send { conn, frame } => Output::Send { conn: number(conn), frame },
        Output::Disconnect { conn } => Output::Disconnect { conn: number(conn) },
        Output::Event(event) => Output::Event(event),
    }
}
