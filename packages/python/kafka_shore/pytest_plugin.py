"""The fixture `shore`. pytest loads this module by itself when the package is installed."""

import contextlib
import sys
from collections.abc import Generator, Iterator
from typing import Any

import pytest

from .cluster import Cluster
from .errors import ShoreError

_CLUSTER_OF_TEST = pytest.StashKey[Cluster]()


@pytest.fixture
def shore(shore_cluster: Cluster, request: pytest.FixtureRequest) -> Cluster:
    """An empty Kafka cluster. All tests of a process share its addresses."""
    shore_cluster.reset()
    request.node.stash[_CLUSTER_OF_TEST] = shore_cluster
    return shore_cluster


@pytest.fixture(scope="session")
def shore_options() -> dict[str, Any]:
    """The arguments of `Cluster`. Override this fixture in conftest.py."""
    return {}


@pytest.fixture(scope="session")
def shore_cluster(shore_options: dict[str, Any], pytestconfig: pytest.Config) -> Iterator[Cluster]:
    """The cluster of `shore`, without a reset before each test."""
    has_ui = pytestconfig.getoption("shore_ui")
    with Cluster(**{**shore_options, "ui": has_ui or shore_options.get("ui", False)}) as cluster:
        if has_ui:
            with _terminal(pytestconfig):
                print(f"\nkafka-shore: the page is at {cluster.ui_url}")
        yield cluster


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--shore-ui", action="store_true", help="serve the page of kafka-shore, and pause after a failure")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Adds the brokers' advice and log to the report of a failed test."""
    report = yield
    cluster = item.stash.get(_CLUSTER_OF_TEST, None)
    if cluster is None or report.when != "call" or not report.failed:
        return report
    with contextlib.suppress(ShoreError):
        if findings := cluster.advice():
            report.sections.append(("kafka-shore advice", "\n\n".join(map(str, findings))))
    if cluster.log:
        report.sections.append(("kafka-shore log", cluster.log))
    if item.config.getoption("shore_ui"):
        with _terminal(item.config), contextlib.suppress(EOFError):
            print(f"\n{report.longreprtext}\n\n{item.nodeid} has failed. Its cluster is at {cluster.ui_url}")
            input("Press Enter to continue. ")
    return report


@contextlib.contextmanager
def _terminal(config: pytest.Config) -> Iterator[None]:
    """Gives the standard streams back to the user."""
    capture: Any = config.pluginmanager.getplugin("capturemanager")
    if capture:
        capture.suspend(in_=True)
    try:
        yield
        sys.stdout.flush()
    finally:
        if capture:
            capture.resume()
