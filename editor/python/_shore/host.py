"""Calls the methods of `ProgramHost` in editor/src/python/program-host.ts."""

import json

from pyodide.ffi import JsException, run_sync, to_js

_host = None
# The id of the thread that runs, or `None` for the main thread. Threads change only where one of them blocks.
thread_ident = None


def connect(host):
    global _host, thread_ident
    _host = host
    thread_ident = None


def call(method, *arguments, data=None):
    """Blocks if the method is asynchronous, and never returns if the program has crashed."""
    global thread_ident
    try:
        result = _host.call(method, json.dumps(arguments), data and to_js(data))
    except JsException as error:
        # The core refuses an argument, such as an offset that is too large.
        raise ValueError(error.message) from None
    if hasattr(result, "then"):
        caller = thread_ident
        result = run_sync(result)
        thread_ident = caller
    return json.loads(result) if isinstance(result, str) else result.to_bytes()


def error_codes():
    """The number and the name of each of Kafka's errors, and whether it is retriable."""
    rows = (line.split() for line in call("errorCodes"))
    return [(int(number), name, is_retriable == "true") for number, name, is_retriable in rows]
