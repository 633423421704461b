"""A pytest plugin that gives the tests the running broker where they would start one, and avoids a race in the client."""

import json
import os

from kafka import KafkaAdminClient, KafkaConsumer
from test.integration.fixtures import KafkaFixture, client_params

# The port of each security protocol, and the directory of the certificates. See suite.mjs.
BROKER = json.loads(os.environ['BROKER'])


class RunningBroker(KafkaFixture):
    def get_topic_names(self):
        with KafkaAdminClient(**client_params(self)) as admin:
            return admin.list_topics()


def running_broker(broker_id, transport=None, sasl_mechanism=None, **_):
    if transport is None:
        transport = BROKER['protocol']
        sasl_mechanism = BROKER.get('mechanism')
    port = BROKER['ports'][transport]
    broker = RunningBroker(
        '127.0.0.1', port, broker_id, partitions=4, transport=transport, sasl_mechanism=sasl_mechanism, external=True
    )
    broker.ssl_dir = BROKER.get('certificates')
    return broker


def init_and_load_metadata(consumer, *topics, **configs):
    """The tests set `api_version`, so a consumer bootstraps in the background. If it subscribes while that Metadata
    request is in flight, it does not request its topics for five minutes. That fails about one run of a test in a
    hundred, also with Apache Kafka."""
    init_consumer(consumer, *topics, **configs)
    for topic in topics:
        consumer.bootstrap(timeout_ms=consumer.config['bootstrap_timeout_ms'])
        consumer.partitions_for_topic(topic)


KafkaFixture.instance = running_broker
init_consumer = KafkaConsumer.__init__
KafkaConsumer.__init__ = init_and_load_metadata
