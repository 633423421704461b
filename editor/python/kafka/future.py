import logging
from functools import partial

from _shore import scheduler

log = logging.getLogger(__name__)


class Future:
    def __init__(self):
        self._is_done = False
        self.value = None
        self.exception = None
        self._callbacks = []
        self._errbacks = []

    @property
    def is_done(self):
        """A program may ask this in a loop, which the real library's background thread would end."""
        scheduler.spin()
        return self._is_done

    def succeeded(self):
        return self.is_done and self.exception is None

    def failed(self):
        return self.is_done and self.exception is not None

    def retriable(self):
        return getattr(self.exception, "retriable", False)

    def success(self, value):
        self.value = value
        return self._finish()

    def failure(self, error):
        self.exception = error
        return self._finish()

    def add_callback(self, function, *args, **kwargs):
        self._callbacks.append(partial(function, *args, **kwargs))
        return self._finish() if self._is_done else self

    def add_errback(self, function, *args, **kwargs):
        self._errbacks.append(partial(function, *args, **kwargs))
        return self._finish() if self._is_done else self

    def add_both(self, function, *args, **kwargs):
        return self.add_callback(function, *args, **kwargs).add_errback(function, *args, **kwargs)

    def __await__(self):
        """For the methods of an `AsyncConsumerRebalanceListener`."""
        if not self._is_done:
            yield self
        if self.exception:
            raise self.exception
        return self.value

    def _finish(self):
        self._is_done = True
        functions = self._callbacks if self.exception is None else self._errbacks
        while functions:
            # The real library calls these in a thread of its own, so their exceptions do not reach the program.
            try:
                functions.pop(0)(self.value if self.exception is None else self.exception)
            except Exception:
                log.exception("Error processing callback")
        return self
