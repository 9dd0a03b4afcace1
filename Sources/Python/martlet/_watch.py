"""Follows the transactions that change a range of keys.

It uses the long poll `/v1/changes`, not a stream. Each request then fails over like any other, a
node that hangs is noticed, and an iterator that is dropped holds no connection.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Final, Literal

from ._transport import Request
from ._values import Entry, Json, entry_of, to_integer

if TYPE_CHECKING:
    from ._client import Client

#: The longest wait of one request, in seconds. It is below the 60 after which proxies give up.
WAIT_SECONDS_MAX: Final = 10


@dataclass(frozen=True)
class Change:
    """What a transaction has done with one key."""

    kind: Literal["put", "delete", "expire"]
    key: bytes
    #: Empty unless the kind is `put`, and with `keys_only`.
    value: bytes
    expires_at: datetime | None = None
    #: With `previous=True`, the entry that the key had before, if it had one.
    previous: Entry | None = None

    @property
    def text(self) -> str:
        """The value as text. Raises `UnicodeDecodeError` if it is not UTF-8."""
        return self.value.decode()

    @property
    def key_text(self) -> str:
        """The key as text. Raises `UnicodeDecodeError` if it is not UTF-8."""
        return self.key.decode()


@dataclass(frozen=True)
class Commit:
    """All changes of one transaction in the watched range, in the order of their keys."""

    version: int
    changes: tuple[Change, ...]


class Watch:
    """The result of `Client.watch`: an endless iterator of commits, for one thread.

    After an exception such as `Unavailable` it continues where it was.
    """

    def __init__(self, client: Client, query: Json, since: int) -> None:
        #: All commits up to this version have been returned. It is the `since` of a later watch.
        self.version = since
        self._client = client
        self._query = query
        self._fetched_until = since
        self._fetched: deque[Commit] = deque()

    def __iter__(self) -> Watch:
        return self

    def __next__(self) -> Commit:
        while (commit := self.poll(WAIT_SECONDS_MAX)) is None:
            pass
        return commit

    def poll(self, wait: int = 0) -> Commit | None:
        """Returns the next commit, or None if there is none within `wait` whole seconds."""
        if to_integer(wait, "wait") < 0:
            raise ValueError("wait must not be negative.")
        while not self._fetched:
            seconds = min(wait, WAIT_SECONDS_MAX)
            self._fetch(seconds)
            wait -= seconds
            if wait == 0:
                break
        commit = self._fetched.popleft() if self._fetched else None
        self.version = commit.version if commit and self._fetched else self._fetched_until
        return commit

    def _fetch(self, wait: int) -> None:
        query = {**self._query, "since": self._fetched_until}
        response = self._client._send(Request.long_poll("/v1/changes", query, wait))
        self._fetched.extend([_commit_of(commit) for commit in response["commits"]])
        self._fetched_until = int(response["version"])
        if not self._fetched:
            self.version = self._fetched_until


def _commit_of(document: Json) -> Commit:
    version = document["version"]
    return Commit(int(version), tuple(_change_of(each, version) for each in document["changes"]))


def _change_of(document: Json, version: str) -> Change:
    entry = entry_of({**document, "version": version})
    previous = document.get("previous")
    if previous is not None:
        before = entry_of(previous)
        previous = Entry(entry.key, before.value, before.version, before.expires_at)
    return Change(document["kind"], entry.key, entry.value, entry.expires_at, previous)
