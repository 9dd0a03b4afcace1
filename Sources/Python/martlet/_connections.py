"""The kept-alive connections to one node."""

from __future__ import annotations

import contextlib
import http.client
import os
import selectors
import ssl
import time
import weakref
from collections import deque
from typing import Final, NamedTuple
from urllib.parse import urlsplit

#: A node closes a connection after 60 idle seconds. The client drops it well before.
IDLE_SECONDS_MAX: Final = 30
#: Further connections to a node are closed after their request.
IDLE_CONNECTIONS_MAX: Final = 32
#: A machine that is down refuses nothing, so only this limit leads to the next address.
CONNECT_SECONDS_MAX: Final = 3

_Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)


class _Idle(NamedTuple):
    connection: http.client.HTTPConnection
    since: float
    process: int


class Connections:
    """A pool for any number of threads. It has no lock, which a fork could copy while it is held:
    `append` and `pop` of a deque are atomic."""

    def __init__(self, url: str, tls_ca: str | None) -> None:
        parts = urlsplit(url)
        if parts.username is not None:
            raise ValueError("An address must not contain a user name. Use token=.")
        has_rest = parts.path not in ("", "/") or parts.query or parts.fragment
        if parts.scheme not in ("http", "https") or not parts.hostname or has_rest:
            raise ValueError(f"{url!r} is no address of a node. Write it as http://host:7171.")
        self.url = f"{parts.scheme}://{parts.netloc}"
        self._host = parts.hostname
        self._tls = ssl.create_default_context(cafile=tls_ca) if parts.scheme == "https" else None
        self._port = parts.port or (443 if self._tls else 80)
        self._idle: deque[_Idle] = deque()
        weakref.finalize(self, _close_all, self._idle)

    def take(self, timeout: float) -> http.client.HTTPConnection:
        """Returns an open connection. If this raises, no request has been sent."""
        while idle := _pop(self._idle):
            if _is_usable(idle):
                idle.connection.sock.settimeout(timeout)
                return idle.connection
            idle.connection.close()
        limit = min(timeout, CONNECT_SECONDS_MAX)
        connection = (
            http.client.HTTPSConnection(self._host, self._port, timeout=limit, context=self._tls)
            if self._tls
            else http.client.HTTPConnection(self._host, self._port, timeout=limit)
        )
        try:
            connection.connect()
        except BaseException:
            connection.close()
            raise
        connection.sock.settimeout(timeout)
        return connection

    def give_back(self, connection: http.client.HTTPConnection) -> None:
        """Keeps a connection whose response has been read completely."""
        if connection.sock is None or len(self._idle) >= IDLE_CONNECTIONS_MAX:
            connection.close()
        else:
            self._idle.append(_Idle(connection, time.monotonic(), os.getpid()))

    def close(self) -> None:
        _close_all(self._idle)


def _pop(idle: deque[_Idle]) -> _Idle | None:
    # Another thread may take the last one between a check and the call.
    with contextlib.suppress(IndexError):
        return idle.pop()
    return None


def _close_all(idle: deque[_Idle]) -> None:
    while last := _pop(idle):
        last.connection.close()


def _is_usable(idle: _Idle) -> bool:
    # After a fork, two processes on one connection would read each other's responses.
    if idle.process != os.getpid() or time.monotonic() - idle.since > IDLE_SECONDS_MAX:
        return False
    # An idle connection is readable only if the node has closed it.
    with _Selector() as selector:
        selector.register(idle.connection.sock, selectors.EVENT_READ)
        return not selector.select(0)
