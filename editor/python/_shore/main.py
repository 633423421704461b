"""Runs a program as CPython runs a script. editor/src/python/interpreter.ts calls these functions."""

import asyncio
import atexit
import io
import itertools
import json
import linecache
import logging
import os
import sys
import threading
import time
import types

from js import queueMicrotask
from pyodide import webloop

from . import errors, host, scheduler, threads

MAX_LINE_LENGTH = 5000

_ENVIRONMENT = dict(os.environ)
_start_numbers = itertools.count(1)


def run(program_host, start_json):
    start = json.loads(start_json)
    name, _ = start["file"]
    host.connect(program_host)
    _forget_previous_start()
    outputs = _Output(is_error=False), _Output(is_error=True)
    sys.stdout, sys.stderr = outputs
    errors.show_only(name)
    sys.argv = [name, *start["arguments"]]
    exception = None
    try:
        status = _run_main_thread(start)
        threads.join_all()
    except BaseException as error:
        status = 1
        exception = errors.describe(error)
    atexit._run_exitfuncs()
    for output in outputs:
        output.finish()
    return json.dumps({"status": status, "exception": exception})


def run_thread():
    threads.run_next()


def check(name, source):
    errors.show_only(name)
    try:
        compile(source, name, "exec")
    except SyntaxError as error:
        return json.dumps(errors.describe(error))
    return "null"


def _run_main_thread(start):
    """Returns the exit status."""
    try:
        for file, source in start["modules"]:
            _run_module(file.removesuffix(".py"), file, source)
        _run_module("__main__", *start["file"])
    except SystemExit as exit:
        return _status_of(exit)
    return 0


def _run_module(module_name, file, source):
    linecache.cache[file] = (len(source), None, source.splitlines(keepends=True), file)
    module = types.ModuleType(module_name)
    module.__file__ = file
    sys.modules[module_name] = module
    exec(compile(source, file, "exec"), module.__dict__)


def _status_of(exit):
    if exit.code is None or isinstance(exit.code, int):
        return exit.code or 0
    print(exit.code, file=sys.stderr)
    return 1


def _forget_previous_start():
    """A new interpreter takes seconds, so all starts in a test share one. Only its imported modules outlive a crash."""
    scheduler.reset()
    threads.reset()
    atexit._clear()
    os.environ.clear()
    os.environ.update(_ENVIRONMENT)
    folder = f"/tmp/start-{next(_start_numbers)}"
    os.makedirs(folder, exist_ok=True)
    os.chdir(folder)
    logging.root.handlers.clear()
    logging.root.setLevel(logging.WARNING)
    for logger in logging.root.manager.loggerDict.values():
        getattr(logger, "handlers", []).clear()
    sys.stdin = _NoInput()


class _Output(io.TextIOBase):
    encoding = "utf-8"

    def __init__(self, is_error):
        self._is_error = is_error
        self._unfinished = ""

    def write(self, text):
        lines, newline, self._unfinished = (self._unfinished + text).rpartition("\n")
        if newline:
            host.call("print", lines, self._is_error)
        if len(self._unfinished) > MAX_LINE_LENGTH:
            self.finish()
        return len(text)

    def reconfigure(self, **options):
        """Services ask for line buffering, which this output has already."""

    def finish(self):
        if self._unfinished:
            self.write("\n")


class _NoInput(io.TextIOBase):
    def read(self, size=-1):
        raise OSError("a program in this tab has no standard input; put the values into a list in the program")

    readline = read


def _schedule(callback, delay_ms):
    """A thread resumes through Pyodide's event loop, whose usual macrotask would let the clock move on first."""
    if delay_ms > 0:
        _refuse_asyncio()
    queueMicrotask(callback)


def _refuse_asyncio(*arguments, **options):
    raise NotImplementedError("asyncio does not run in this tab; use blocking calls, and threads if you need them")


threads.install()
errors.install()
time.sleep = scheduler.sleep
webloop.scheduleCallback = _schedule
# The timers of that event loop would neither follow the cluster's clock nor end with a crash.
asyncio.run = _refuse_asyncio
threading.excepthook = errors.print_thread_error
