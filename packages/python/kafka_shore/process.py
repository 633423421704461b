"""Runs `shore serve`, and calls its HTTP port."""

import base64
import http.client
import importlib.metadata
import json
import os
import subprocess
import threading
from collections import deque
from collections.abc import Sequence
from typing import Any

from .errors import Refusal, ShoreError

__tracebackhide__ = True

START_SECONDS = 60
STOP_SECONDS = 20
# The broker gives an action 60 seconds.
CALL_SECONDS = 70
MAX_LOG_LINES = 1000


class Process:
    def __init__(self, options: Sequence[str]) -> None:
        command = [find_binary(), "serve", "--port", "0", "--http", "0", "--stop-at-eof", *options]
        # Ctrl-C in a debugger must not stop the cluster. It ends when this process closes the pipe, or dies.
        pipe = subprocess.PIPE
        self._child = subprocess.Popen(
            command, stdin=pipe, stdout=pipe, stderr=pipe, encoding="utf-8", errors="replace", start_new_session=True
        )
        self.log: deque[str] = deque(maxlen=MAX_LOG_LINES)
        self._log_reader = threading.Thread(target=self._read_log, daemon=True)
        self._log_reader.start()
        try:
            _, _, self.bootstrap_servers, *words = self._read_ready_line().split()
        except BaseException:
            self._child.kill()
            self.stop()
            raise
        self.fields = dict(word.split("=", 1) for word in words if "=" in word)
        credentials = self.fields.get("http-auth") or _value_of("--http-auth", options)
        self._authorization = "Basic " + base64.b64encode(credentials.encode()).decode()

    def call(self, method: str, path: str, body: str | None = None) -> Any:
        if self._child.poll() is not None:
            raise self._ended("The cluster has stopped")
        # urllib would use the proxy of the environment.
        connection = http.client.HTTPConnection(self.fields["http"].removeprefix("http://"), timeout=CALL_SECONDS)
        try:
            connection.request(method, path, body and body.encode(), {"Authorization": self._authorization})
            response = connection.getresponse()
            result = json.load(response)
        except (OSError, http.client.HTTPException) as error:
            raise ShoreError(f"The cluster did not respond to {method} {path}: {error}") from error
        finally:
            connection.close()
        if response.status != 200:
            raise Refusal(response.status, result["error"])
        return result

    def stop(self) -> None:
        assert self._child.stdin and self._child.stdout and self._child.stderr
        self._child.stdin.close()
        # A forked process has a copy of the pipe. On Windows, `terminate` would not be a clean stop.
        if os.name == "posix":
            self._child.terminate()
        try:
            self._child.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self._child.kill()
            self._child.wait()
        self._log_reader.join()
        self._child.stdout.close()
        self._child.stderr.close()

    def _read_ready_line(self) -> str:
        assert self._child.stdout
        timer = threading.Timer(START_SECONDS, self._child.kill)
        timer.start()
        try:
            line: str = self._child.stdout.readline()
        finally:
            timer.cancel()
        if not line.startswith("shore ready: "):
            raise self._ended("The cluster has not started")
        return line

    def _read_log(self) -> None:
        # The broker would block on a full pipe.
        assert self._child.stderr
        for line in self._child.stderr:
            self.log.append(line)

    def _ended(self, summary: str) -> ShoreError:
        code = self._child.wait()
        self._log_reader.join()
        return ShoreError(f"{summary} (exit code {code}):\n{''.join(self.log)}".rstrip())


def find_binary() -> str:
    """The path in SHORE, or else the binary of this wheel. The PATH lacks that unless the environment is activated."""
    if path := os.environ.get("SHORE"):
        return path
    try:
        files = importlib.metadata.files("kafka-shore") or []
    except importlib.metadata.PackageNotFoundError:
        files = []
    for file in files:
        if file.name in ("shore", "shore.exe"):
            return str(file.locate())
    raise ShoreError("The binary `shore` is missing. Install the wheel of kafka-shore, or set SHORE to its path.")


def _value_of(name: str, options: Sequence[str]) -> str:
    words = [part for word in options for part in (word.split("=", 1) if word.startswith(name) else [word])]
    return words[words.index(name) + 1]
