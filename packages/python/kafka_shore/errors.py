class ShoreError(Exception):
    """The cluster has not started, has ended, or has refused a call."""


class WaitTimeout(ShoreError, TimeoutError):
    """A wait has ended without its condition. The message describes the last state."""


class Refusal(ShoreError):
    """An HTTP response with an error."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status
