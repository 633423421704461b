"""Calls the outside system of a challenge, such as a bank. That system is written in TypeScript."""

from _shore import host, scheduler


def call(method, *arguments):
    """Blocks for the time of a request and its response. Raises `RuntimeError` if the method throws."""
    result = host.call("callSystem", method, arguments)
    scheduler.run_background()
    if "error" in result:
        raise RuntimeError(result["error"])
    return result.get("value")
