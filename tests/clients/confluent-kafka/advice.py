"""Makes mistakes of docs/features/advice.md. Each must get its finding and no other, and its correction must get none.

Those that take minutes to show are in tests/clients/advice.mjs.
"""

import multiprocessing
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import Consumer, Producer
from kafka_shore import Cluster

# Short timeouts keep the test short.
BROKER = {"group.min.session.timeout.ms": 1000, "transaction.abort.timed.out.transaction.cleanup.interval.ms": 200}
SHORT_SESSION = {"session.timeout.ms": 3000, "heartbeat.interval.ms": 200}
# Longer than the five seconds for which a missing topic or an idle member is normal.
GRACE_SECONDS = 7


def producer(shore, settings=None):
    return Producer({"bootstrap.servers": shore.bootstrap_servers, **(settings or {})})


def consumer(servers, settings=None, topic="orders"):
    defaults = {"bootstrap.servers": servers, "group.id": "billing", "auto.offset.reset": "earliest", "log_level": 0}
    client = Consumer({**defaults, **(settings or {})})
    client.subscribe([topic])
    return client


def send(client, keys):
    for key in keys:
        client.produce("orders", key=str(key), value="two apples")
    client.flush()


def poll(clients, seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for client in clients:
            client.poll(0.05)


def join(client):
    while not client.assignment():
        client.poll(0.05)
    return client


def duplicates_from_retries(shore, is_wrong):
    shore.fail("Produce", "REQUEST_TIMED_OUT", applied=True)
    send(producer(shore, {"enable.idempotence": not is_wrong}), [1])


def key_in_two_partitions(shore, is_wrong):
    send(producer(shore, {"partitioner": "murmur2_random"}), range(20))
    send(producer(shore, {} if is_wrong else {"partitioner": "murmur2_random"}), range(20))


def long_transaction(shore, is_wrong):
    client = producer(shore, {"transactional.id": "shop", "transaction.timeout.ms": 4000})
    client.init_transactions()
    client.begin_transaction()
    send(client, [1])
    if not is_wrong:
        client.commit_transaction()
    time.sleep(6)


def producer_per_record(shore, is_wrong):
    shared = producer(shore)
    for key in range(15):
        send(producer(shore) if is_wrong else shared, [key])


def tiny_batches(shore, is_wrong):
    client = producer(shore)
    for _ in range(3000):
        client.produce("single", "two apples")
        if is_wrong:
            client.flush()
    client.flush()


def hot_partition(shore, is_wrong):
    send(producer(shore), ["DE" if is_wrong else key for key in range(1000)])
    time.sleep(1.5)


def repeated_rebalances(shore, is_wrong):
    for _ in range(6):
        client = join(consumer(shore.bootstrap_servers, {} if is_wrong else {"group.instance.id": "billing-1"}))
        client.close()


def session_timeout(shore, is_wrong):
    with Member(shore, SHORT_SESSION if is_wrong else {}) as member:
        os.kill(member.pid, signal.SIGSTOP)
        time.sleep(5)
        os.kill(member.pid, signal.SIGCONT)


def poll_timeout(shore, is_wrong):
    limit = {"max.poll.interval.ms": 3000 if is_wrong else 600000}
    client = join(consumer(shore.bootstrap_servers, {**SHORT_SESSION, **limit}))
    time.sleep(5)
    poll([client], 1)
    client.close()


def consumer_not_closed(shore, is_wrong):
    with Member(shore, SHORT_SESSION) as member:
        if is_wrong:
            os.kill(member.pid, signal.SIGTERM)
    time.sleep(5)


def unknown_topic(shore, is_wrong):
    client = consumer(shore.bootstrap_servers, topic="order" if is_wrong else "orders")
    poll([client], GRACE_SECONDS)
    client.close()


def commit_per_record(shore, is_wrong):
    send(producer(shore), range(100))
    client = consumer(shore.bootstrap_servers, {"enable.auto.commit": not is_wrong})
    for _ in range(100):
        message = client.poll(30)
        if is_wrong:
            client.commit(message, asynchronous=False)
    client.close()


def idle_members(shore, is_wrong):
    settings = {"heartbeat.interval.ms": 200}
    clients = [consumer(shore.bootstrap_servers, settings, "single" if is_wrong else "orders") for _ in range(2)]
    poll(clients, GRACE_SECONDS + 2)
    for client in clients:
        client.close()


class Member:
    """A consumer in its own process. It closes at the end of the block, if it still runs."""

    def __init__(self, shore, settings):
        context = multiprocessing.get_context("spawn")
        self.pipe, other_end = context.Pipe()
        self.process = context.Process(target=run_member, args=(shore.bootstrap_servers, settings, other_end))

    def __enter__(self):
        self.process.start()
        self.pipe.recv()
        return self.process

    def __exit__(self, *_):
        self.pipe.close()
        self.process.join()


def run_member(servers, settings, pipe):
    client = join(consumer(servers, settings))
    pipe.send("joined")
    while not pipe.poll():
        client.poll(0.05)
    client.close()


# Each scenario, and the code that its finding must suggest.
SCENARIOS = {
    duplicates_from_retries: "'enable.idempotence': True",
    key_in_two_partitions: "'partitioner': 'murmur2_random'",
    long_transaction: "'transaction.timeout.ms': 10000",
    producer_per_record: "",
    hot_partition: "",
    repeated_rebalances: "'group.instance.id': 'NAME'",
    session_timeout: "'session.timeout.ms': 60000",
    poll_timeout: "'max.poll.interval.ms': 600000",
    consumer_not_closed: "",
    unknown_topic: "",
    commit_per_record: "'enable.auto.commit': True,\n'enable.auto.offset.store': False",
    idle_members: "",
    # It needs a high rate, so it is last.
    tiny_batches: "'linger.ms': 20",
}


def find_problem(scenario, is_wrong):
    with Cluster(topics={"orders": 4, "single": 1}, config=BROKER) as shore:
        scenario(shore, is_wrong)
        findings = shore.advice()
    expected = [(scenario.__name__.replace("_", "-"), SCENARIOS[scenario])] if is_wrong else []
    if [(finding.check, finding.setting) for finding in findings] != expected:
        return f"{scenario.__name__}: expected {expected}, but got {[str(finding) for finding in findings]}"
    return None


if __name__ == "__main__":
    cases = [(scenario, is_wrong) for scenario in SCENARIOS for is_wrong in (False, True)]
    with ThreadPoolExecutor(8) as threads:
        problems = [problem for problem in threads.map(lambda case: find_problem(*case), cases) if problem]
    assert not problems, "\n".join(problems)
    print(f"{len(SCENARIOS)} mistakes were found, and their corrections got no advice")
