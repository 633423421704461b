"""Gives `threading` cooperative threads. Pyodide has none, but each call from JavaScript has its own stack."""

import itertools
import queue
import sys
import threading
import _threading_local

from . import host, scheduler

_MAIN_IDENT = threading.main_thread().ident
_idents = itertools.count(_MAIN_IDENT + 1)
_starting = []


def install():
    threading.Lock = threading._allocate_lock = Lock
    threading._CRLock = None
    threading._ThreadHandle = Handle
    threading._start_joinable_thread = _start
    threading.get_ident = lambda: host.thread_ident or _MAIN_IDENT
    threading.local = _threading_local.local
    queue.SimpleQueue = queue._PySimpleQueue


def reset():
    """Forgets the threads of the previous start of the program."""
    _starting.clear()
    if pools := sys.modules.get("concurrent.futures.thread"):
        pools._shutdown = False
        pools._threads_queues.clear()
    threading._limbo.clear()
    threading._active.clear()
    threading._active[_MAIN_IDENT] = threading.main_thread()


def join_all():
    """As in CPython, a program ends with the last thread that is not a daemon."""
    # This ends the idle threads of each `ThreadPoolExecutor`.
    for hook in threading._threading_atexits:
        hook()
    main = threading.main_thread()
    scheduler.wait_until(lambda: all(it.daemon or it is main for it in threading.enumerate()), is_idle=True)


def run_next():
    function, handle = _starting.pop(0)
    host.thread_ident = handle.ident
    try:
        function()
    finally:
        handle.has_ended = True
        scheduler.notify()


def _start(function, handle, daemon):
    handle.ident = next(_idents)
    _starting.append((function, handle))
    host.call("startThread")


class Handle:
    ident = None
    has_ended = False

    def is_done(self):
        return self.has_ended

    def join(self, timeout=None):
        scheduler.wait_until(self.is_done, timeout, is_idle=True)


class Lock:
    def __init__(self):
        self._is_locked = False
        self._waiter_count = 0

    def acquire(self, blocking=True, timeout=-1):
        if self._is_locked and blocking:
            self._waiter_count += 1
            scheduler.wait_until(lambda: not self._is_locked, None if timeout < 0 else timeout, is_idle=True)
            self._waiter_count -= 1
        if self._is_locked:
            return False
        self._is_locked = True
        return True

    def release(self):
        if not self._is_locked:
            raise RuntimeError("release unlocked lock")
        self._is_locked = False
        if self._waiter_count > 0:
            scheduler.notify()

    def locked(self):
        return self._is_locked

    __enter__ = acquire
    # The standard library registers this for forks, which never happen here.
    _at_fork_reinit = __init__

    def __exit__(self, *exception):
        self.release()
