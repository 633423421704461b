"""Reads the keyword arguments of a client."""

from _shore import errors
from _shore.admin import Admin
from _shore.client import client_options, note_ignored, read_login

from .errors import KafkaConfigurationError, _converting_failures

COMMON = {
    "bootstrap_servers": "localhost",
    "bootstrap_timeout_ms": 30_000,
    "client_id": "kafka-python-3.0.13",
    "request_timeout_ms": 30_000,
    "retry_backoff_ms": 100,
    "metadata_max_age_ms": 300_000,
    "max_in_flight_requests_per_connection": 5,
    "security_protocol": "PLAINTEXT",
    "sasl_mechanism": None,
    "sasl_plain_username": None,
    "sasl_plain_password": None,
}
# Sockets, certificates and metrics, which the clients of this tab do not have.
IGNORED_PREFIXES = ("ssl_", "socket_", "reconnect_", "connections_", "receive_", "send_", "metric")
IGNORED = ("api_version", "client_dns_lookup", "check_crcs")


def read_config(own_defaults, given, error_type):
    defaults = {**COMMON, **own_defaults}
    ignored = [name for name in given if name in IGNORED or name.startswith(IGNORED_PREFIXES)]
    unknown = [name for name in given if name not in defaults and name not in ignored]
    if unknown:
        raise error_type(errors.unsupported("kafka", f"the config {', '.join(unknown)}"))
    note_ignored(ignored)
    return {**defaults, **given}


def bootstrap(config):
    """Waits for the cluster, as each constructor does. Returns the `ClientOptions` of the core, and an `Admin`."""
    login_names = ("security_protocol", "sasl_mechanism", "sasl_plain_username", "sasl_plain_password")
    try:
        login = read_login(*(config[name] for name in login_names))
    except ValueError as error:
        raise KafkaConfigurationError(f"{error}. Check {', '.join(login_names)}.") from None
    timeouts = (config["request_timeout_ms"], config["metadata_max_age_ms"])
    options = client_options(str(config["client_id"]), *timeouts, config.get("allow_auto_create_topics"), login)
    admin = Admin(options)
    with _converting_failures():
        admin.run({"type": "describeCluster"}, seconds(config["bootstrap_timeout_ms"]))
    return options, admin


def seconds(millis):
    return None if millis is None else millis / 1000
