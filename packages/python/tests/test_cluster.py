"""Tests the installed wheel. tests/guides/run.mjs runs this file."""

import os
import socket
import subprocess
import sys
import time

import pytest
from confluent_kafka import Consumer, Producer

from kafka_shore import Cluster, ShoreError, WaitTimeout

pytest_plugins = ["pytester"]


def producer_of(shore, **settings):
    named = {name.replace("_", "."): value for name, value in settings.items()}
    return Producer({"bootstrap.servers": shore.bootstrap_servers, **named})


@pytest.mark.parametrize("value", ["", "a b", 'say "hi"\r\n', "C:\\new", "größe=1", None])
def test_send_keeps_any_text(shore, value):
    shore.create_topic("t")
    shore.send("t", value, key=value, headers={"trace": "7 8"})
    [record] = shore.records("t")
    expected = None if value is None else value.encode()
    assert (record.key, record.value, record.headers) == (expected, expected, [("trace", b"7 8")])


def test_records_are_exact_and_complete(shore):
    shore.create_topic("t", partitions=2)
    producer = producer_of(shore, compression_type="lz4")
    values = [os.urandom(50_000) for _ in range(400)]
    for index, value in enumerate(values):
        producer.produce("t", value, partition=index // 200, headers=[("empty", None)])
    producer.flush()
    assert [record.value for record in shore.records("t")] == values
    assert [record.offset for record in shore.records("t", partition=1)] == list(range(200))
    assert shore.records("t")[0].headers == [("empty", None)]


def test_aborted_records_and_markers_are_not_counted(shore):
    shore.create_topic("t")
    producer = producer_of(shore, transactional_id="shop")
    producer.init_transactions()
    for value, end in [(b"kept", producer.commit_transaction), (b"aborted", producer.abort_transaction)]:
        producer.begin_transaction()
        producer.produce("t", value)
        producer.flush()
        end()
    assert [record.value for record in shore.records("t")] == [b"kept"]
    assert len(shore.records("t", read_uncommitted=True)) == 2

    settings = {"group.id": "a/b", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({"bootstrap.servers": shore.bootstrap_servers, **settings})
    consumer.subscribe(["t"])
    message = consumer.poll(30)
    assert shore.lag("a/b") == 1
    with pytest.raises(WaitTimeout, match="Its lag is 1 in t-0. Members: 1."):
        shore.wait_until_consumed("a/b", timeout=0)
    consumer.commit(message, asynchronous=False)
    shore.wait_until_consumed("a/b")
    consumer.close()


def test_reading_does_not_use_up_a_rule(shore):
    shore.create_topic("t")
    with shore.fail("Fetch", "NOT_LEADER_OR_FOLLOWER", chance=0.99) as rule:
        assert shore.records("t") == []
    assert rule.hits == 0


def test_a_reset_forgets_everything(shore):
    shore.create_topic("t")
    rule = shore.delay("Produce", 0.01)
    shore.send("t", "a")
    rule.remove()
    shore.reset()
    with pytest.raises(ShoreError, match="There is no topic t."):
        shore.records("t")
    with pytest.raises(ShoreError, match="was reset"):
        rule.remove()


@pytest.mark.parametrize(
    ("call", "error", "message"),
    [
        (lambda it: it.wait_for_records("t", 2, timeout=0.1), WaitTimeout, "0.1 s for 2 records in t. It has 0."),
        (lambda it: it.wait_for_records("x", timeout=0), WaitTimeout, "There is no topic x."),
        (lambda it: it.wait_for_records("t", partition=1), ShoreError, "t has no partition 1"),
        (lambda it: it.lag("g"), ShoreError, "There is no group g."),
        (lambda it: it.create_topic("t"), ShoreError, "exists"),
        (lambda it: it.fail("Produce", "NO_SUCH_ERROR"), ShoreError, "NO_SUCH_ERROR"),
        (lambda it: it.drop_request("Fetch", tims=2), ShoreError, "tims"),
        (lambda it: it.send("t", b"\xff"), ValueError, "not UTF-8"),
        (lambda it: it.send("t", {"id": 7}), TypeError, "Expected text"),
        (lambda it: it.ui_url, ShoreError, "ui=True"),
        (lambda it: Cluster(config={"num.partitions": "many"}), ShoreError, "num.partitions"),
    ],
)
def test_errors_name_the_problem(shore, call, error, message):
    shore.create_topic("t")
    with pytest.raises(error, match=message):
        call(shore)


def test_the_cluster_ends_with_a_killed_test_process():
    program = "import kafka_shore, time; it = kafka_shore.Cluster(); print(it.bootstrap_servers); time.sleep(60)"
    with subprocess.Popen([sys.executable, "-u", "-c", program], stdout=subprocess.PIPE, text=True) as child:
        host, port = child.stdout.readline().split(":")
        child.kill()
    with pytest.raises(ConnectionError):
        for _ in range(600):
            socket.create_connection((host, int(port))).close()
            time.sleep(0.05)


def test_the_report_of_a_failure_has_the_advice(pytester):
    pytester.makepyfile("""
        from confluent_kafka import Producer

        def test_it(shore):
            shore.create_topic("t")
            shore.fail("Produce", "REQUEST_TIMED_OUT", applied=True)
            producer = Producer({"bootstrap.servers": shore.bootstrap_servers})
            producer.produce("t", "a")
            producer.flush()
            assert len(shore.records("t")) == 1
    """)
    result = pytester.runpytest_subprocess()
    result.stdout.fnmatch_lines(["*kafka-shore advice*", "duplicates-from-retries: *", "*enable.idempotence*"])
