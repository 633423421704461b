"""Blocks threads on the cluster's clock, and does the work of the libraries' background threads meanwhile.

Only one thread runs at a time, until it waits. All times are in seconds.
"""

import math
from collections import deque

from . import host

LONGEST_WAIT = 60
# After this many calls that do not wait, a loop lets the cluster run.
MAX_SPINS = 1000

_listeners = {}
_events = deque()
_timers = []
_spins = 0


def reset():
    """Forgets the previous start of the program."""
    _listeners.clear()
    _events.clear()
    _timers.clear()


def now():
    return host.call("now") / 1000


def deadline_after(timeout):
    return math.inf if timeout is None else now() + timeout


def wait_until(is_done, timeout=None, is_idle=False):
    """Returns whether `is_done()` became true in time. A wait `is_idle` if the program has nothing else to do."""
    deadline = deadline_after(timeout)
    while True:
        run_background()
        if is_done():
            return True
        time = now()
        # The clock counts whole milliseconds, and a sum of floats can exceed one of them slightly.
        if deadline - time < 1e-4:
            return False
        wake = min(deadline, time + LONGEST_WAIT, *(timer.due for timer in _timers))
        _wait(wake - time, is_idle)


def sleep(seconds):
    if seconds < 0:
        raise ValueError("sleep length must be non-negative")
    wait_until(lambda: False, max(seconds, 0.001))


def spin():
    """For a call that returns at once, and that a program may repeat until something happens."""
    global _spins
    _spins += 1
    if _spins >= MAX_SPINS:
        _wait(0.001, is_idle=True)
    run_background()


def notify():
    """Makes all waiting threads check their conditions again."""
    host.call("wake")


def listen(client_id, listener):
    _listeners[client_id] = listener


class Timer:
    """Calls a function repeatedly while the program waits. The function must not block."""

    def __init__(self, interval, function):
        self.interval = max(interval, 0.001)
        self.function = function
        self.due = now() + self.interval
        _timers.append(self)

    def cancel(self):
        if self in _timers:
            _timers.remove(self)


def run_background():
    # A callback of the program can call this again, and the events must keep their order.
    _events.extend(host.call("takeEvents"))
    had_events = bool(_events)
    while _events:
        client_id, event = _events.popleft()
        _listeners[client_id](event)
    time = now()
    due = [timer for timer in _timers if timer.due - time < 1e-4]
    for timer in due:
        timer.due = time + timer.interval
        timer.function()
    if had_events:
        notify()


def _wait(seconds, is_idle):
    global _spins
    _spins = 0
    host.call("wait", max(1, round(seconds * 1000)), is_idle)
