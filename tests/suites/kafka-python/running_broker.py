"""A pytest plugin that gives the tests the running broker where they would start one."""

import json
import os

from kafka import KafkaAdminClient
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


KafkaFixture.instance = running_broker
