"""A Kafka cluster for tests, with no Docker and no JVM. With pytest, use the fixture `shore`."""

from .cluster import Cluster, Finding, Record, Rule, RuleOptions
from .errors import ShoreError, WaitTimeout

__all__ = ["Cluster", "Finding", "Record", "Rule", "RuleOptions", "ShoreError", "WaitTimeout"]
