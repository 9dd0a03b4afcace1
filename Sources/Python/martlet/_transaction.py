"""An optimistic transaction: it reads one version, keeps its writes, and sends them at the end.

The commit lists everything that was read, which makes the transaction serializable.
"""

from __future__ import annotations

import heapq
import inspect
import itertools
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, TypeVar

from ._operations import Delete, DeleteRange, Operation, Put
from ._values import Data, Entry, Json, KeyRange, encode, to_bytes

if TYPE_CHECKING:
    from ._client import Client

_T = TypeVar("_T")


class Transaction:
    """The argument of a function in `Client.transact`. Its reads see its own writes."""

    def __init__(self, client: Client, version: int) -> None:
        #: The version of all reads.
        self.version = version
        self._client = client
        self._is_open = True
        self._read: dict[bytes, Entry | None] = {}
        self._scanned: list[KeyRange] = []
        #: The last write of each key. All of them are later than the deletions of their ranges.
        self._written: dict[bytes, tuple[Operation, Entry | None]] = {}
        self._deleted: list[DeleteRange] = []

    def get(self, key: Data) -> Entry | None:
        """Returns the entry of a key, or None if it has no value."""
        self._check_open()
        key = to_bytes(key, "key")
        if key in self._written:
            return self._written[key][1]
        if any(key in deletion.range for deletion in self._deleted):
            return None
        if key not in self._read:
            self._read[key] = self._client.get(key, at=self.version)
        return self._read[key]

    def scan(
        self,
        prefix: Data | None = None,
        *,
        start: Data | None = None,
        end: Data | None = None,
        limit: int | None = None,
        reverse: bool = False,
    ) -> Iterator[Entry]:
        """Yields the entries of a range, without writes that follow this call.

        A change anywhere in the range is a conflict, even beyond `limit`.
        """
        self._check_open()
        keys = KeyRange.of(prefix, start, end)
        if keys not in self._scanned:
            self._scanned.append(keys)
        written = {key: entry for key, (_, entry) in self._written.items() if key in keys}
        deleted = [deletion.range for deletion in self._deleted]
        stored = self._client.scan(
            start=keys.start,
            end=keys.end,
            limit=None if limit is None or deleted else limit + len(written),
            reverse=reverse,
            at=self.version,
        )
        unchanged = (
            entry
            for entry in stored
            if entry.key not in written and not any(entry.key in gone for gone in deleted)
        )
        own = sorted(filter(None, written.values()), key=_key, reverse=reverse)
        return itertools.islice(heapq.merge(unchanged, own, key=_key, reverse=reverse), limit)

    def put(self, key: Data, value: Data, *, ttl: int | None = None) -> None:
        """Writes a value, which expires `ttl` seconds after the commit."""
        self._check_open()
        entry = Entry(to_bytes(key, "key"), to_bytes(value, "value"), 0)
        self._written[entry.key] = (Put(entry.key, entry.value, ttl=ttl), entry)

    def delete(self, key: Data) -> None:
        """Deletes a key, if it has a value."""
        self._check_open()
        self._written[to_bytes(key, "key")] = (Delete(key), None)

    def delete_range(
        self, prefix: Data | None = None, *, start: Data | None = None, end: Data | None = None
    ) -> None:
        """Deletes the keys of a range."""
        self._check_open()
        deletion = DeleteRange(prefix, start=start, end=end)
        self._deleted.append(deletion)
        for key in [key for key in self._written if key in deletion.range]:
            del self._written[key]

    def _run(self, function: Callable[[Transaction], _T]) -> tuple[_T, Json | None]:
        """Returns the result of the function, and the body of the commit if it has written."""
        try:
            result = function(self)
        finally:
            self._is_open = False
        if inspect.iscoroutine(result) or inspect.isgeneratorfunction(function):
            raise TypeError(
                "transact needs a plain function: the body of a coroutine or a generator would "
                "run after the commit. In asynchronous code, call it with asyncio.to_thread."
            )
        writes = [*self._deleted, *(operation for operation, _ in self._written.values())]
        if not writes:
            return result, None
        return result, {
            "read_version": str(self.version),
            "ops": [operation.fields for operation in writes],
            "read_keys": [encode("key", key) for key in self._read],
            "read_ranges": [keys.fields for keys in self._scanned],
        }

    def _check_open(self) -> None:
        if not self._is_open:
            raise RuntimeError("The transaction has ended. Use it only inside its function.")


def _key(entry: Entry) -> bytes:
    return entry.key
