"""The client of the versioned key space."""

from __future__ import annotations

import copy
import os
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final, TypeVar

from ._credentials import authorization_of
from ._errors import Conflict, KeyNotFound, OutcomeUnknown, SnapshotExpired
from ._lock import Lock
from ._operations import Compare, DeleteRange, Increment, Operation, Touch, TxnResult
from ._transaction import Transaction
from ._transport import TIMEOUT_SECONDS_MAX, Request, Transport, encode_body, pauses
from ._values import (
    UNSET,
    Data,
    Entry,
    Json,
    KeyRange,
    Unset,
    encode,
    entry_of,
    expiry,
    to_flag,
    to_integer,
)
from ._watch import Watch

DEFAULT_URL: Final = "http://127.0.0.1:7171"
#: The entries that a scan requests at a time.
PAGE_ENTRIES: Final = 1000
#: The cluster keeps an outcome for 24 hours. One hour is left for clocks that differ.
REPEAT_SECONDS_MAX: Final = 23 * 3600

_T = TypeVar("_T")


class Client:
    """A client of one cluster. Threads may share it, and it may be forked or pickled.

    `url` is one address, several with commas, or a list; the default is `MARTLET_URL`.
    `timeout` limits each request with all its attempts, in seconds.
    `tls_ca` is a PEM file of the authorities to trust; the default is `MARTLET_TLS_CA`, or else
    those of the system. `token` is the secret of a token, and `token_file` a file with it; the
    default is the file in `MARTLET_TOKEN_FILE`. `authorization` is sent as the header of this name.
    """

    def __init__(
        self,
        url: str | Iterable[str] | None = None,
        *,
        timeout: float = 30,
        tls_ca: str | os.PathLike[str] | None = None,
        token: str | None = None,
        token_file: str | os.PathLike[str] | None = None,
        authorization: str | None = None,
    ) -> None:
        if url is None:
            url = os.environ.get("MARTLET_URL") or DEFAULT_URL
        urls = [part.strip() for part in (url.split(",") if isinstance(url, str) else url)]
        self.timeout = _checked_timeout(timeout)
        self.tls_ca = os.fspath(tls_ca or os.environ.get("MARTLET_TLS_CA", "")) or None
        self.authorization = authorization_of(token, token_file, authorization)
        self._transport = Transport(urls, self.tls_ca, self.authorization)

    @property
    def url(self) -> str:
        """All addresses, with commas."""
        return ",".join(node.url for node in self._transport.nodes)

    def with_timeout(self, timeout: float) -> Client:
        """Returns a client with another timeout, which shares the connections of this one."""
        other = copy.copy(self)
        other.timeout = _checked_timeout(timeout)
        return other

    def close(self) -> None:
        """Closes the idle connections. A later request opens a new one."""
        self._transport.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"martlet.Client({self.url!r})"

    def __copy__(self) -> Client:
        other = object.__new__(type(self))
        other.__dict__.update(self.__dict__)
        return other

    def __getstate__(self) -> Json:
        return {**self.__dict__, "_transport": [node.url for node in self._transport.nodes]}

    def __setstate__(self, state: Json) -> None:
        self.__dict__.update(state)
        self._transport = Transport(state["_transport"], self.tls_ca, self.authorization)

    # Reads

    def version(self) -> int:
        """Returns the current version. All reads with it as `at` see the same state."""
        return int(self._get("/v1/version")["version"])

    def get(self, key: Data, *, at: int | None = None) -> Entry | None:
        """Returns the entry of a key, or None if it has no value."""
        try:
            return entry_of(self._get("/v1/entry", {**encode("key", key), **_at(at)}))
        except KeyNotFound:
            return None

    def scan(
        self,
        prefix: Data | None = None,
        *,
        start: Data | None = None,
        end: Data | None = None,
        limit: int | None = None,
        reverse: bool = False,
        keys_only: bool = False,
        at: int | None = None,
    ) -> Iterator[Entry]:
        """Yields the entries of a range in order, page by page, all from one version."""
        query = {**KeyRange.of(prefix, start, end).fields, **_at(at)}
        query["reverse"] = str(to_flag(reverse, "reverse")).lower()
        query["keys_only"] = str(to_flag(keys_only, "keys_only")).lower()
        if limit is not None and to_integer(limit, "limit") < 0:
            raise ValueError("limit must not be negative. Use None for all entries.")
        pages = self._pages(query, PAGE_ENTRIES, limit)
        return (entry_of(entry) for page in pages for entry in page)

    def count(
        self,
        prefix: Data | None = None,
        *,
        start: Data | None = None,
        end: Data | None = None,
        at: int | None = None,
    ) -> int:
        """Returns the number of keys in a range."""
        query = {**KeyRange.of(prefix, start, end).fields, **_at(at)}
        return int(self._get("/v1/count", query)["count"])

    def watch(
        self,
        prefix: Data | None = None,
        *,
        key: Data | None = None,
        start: Data | None = None,
        end: Data | None = None,
        since: int | None = None,
        previous: bool = False,
        keys_only: bool = False,
    ) -> Watch:
        """Returns the transactions that change a key or a range after the version `since`, or
        after this call: in order, each once and whole."""
        if key is None:
            query = KeyRange.of(prefix, start, end).fields
        elif prefix is None and start is None and end is None:
            query = encode("key", key)
        else:
            raise ValueError("Give a key or a range, but not both.")
        query["previous"] = str(to_flag(previous, "previous")).lower()
        query["keys_only"] = str(to_flag(keys_only, "keys_only")).lower()
        return Watch(self, query, self.version() if since is None else to_integer(since, "since"))

    # Writes

    def put(
        self,
        key: Data,
        value: Data,
        *,
        ttl: int | None = None,
        if_version: int | Unset = UNSET,
        if_absent: bool = False,
    ) -> int:
        """Writes a value, and returns its version. It expires after `ttl` seconds."""
        body = {**encode("key", key), **encode("value", value), **expiry(ttl), **_if(if_version)}
        if to_flag(if_absent, "if_absent"):
            body["if_absent"] = True
        return int(self._send(Request.write("PUT", "/v1/entry", body))["version"])

    def delete(self, key: Data, *, if_version: int | Unset = UNSET) -> int:
        """Deletes a key if it has a value, and returns the version."""
        query = {**encode("key", key), **_if(if_version)}
        return int(self._send(Request.write("DELETE", "/v1/entry", None, query))["version"])

    def delete_range(
        self, prefix: Data | None = None, *, start: Data | None = None, end: Data | None = None
    ) -> int:
        """Deletes the keys of a range atomically, and returns their number."""
        return int(self.txn(then=[DeleteRange(prefix, start=start, end=end)]).results[0])

    def increment(self, key: Data, delta: int = 1, *, ttl: int | None = None) -> int:
        """Adds to an integer, and returns the sum. A missing key counts as 0, and gets `ttl`."""
        return int(self.txn(then=[Increment(key, delta, ttl=ttl)]).results[0])

    def touch(self, key: Data, *, ttl: int | None) -> bool:
        """Lets a value expire in `ttl` seconds, or never with None. Returns whether it exists."""
        return bool(self.txn(then=[Touch(key, ttl=ttl)]).results[0])

    # Transactions

    def txn(
        self,
        compare: Iterable[Compare] = (),
        then: Iterable[Operation] = (),
        otherwise: Iterable[Operation] = (),
    ) -> TxnResult:
        """Runs `then` if all conditions are true, or else `otherwise`, in one atomic request."""
        conditions = _all(compare, Compare, "compare", "Compare(key, exists=False)")
        first = _all(then, Operation, "then", "Put(key, value)")
        second = _all(otherwise, Operation, "otherwise", "Get(key)")
        body = {
            "compare": [condition.fields for condition in conditions],
            "then": [operation.fields for operation in first],
            "otherwise": [operation.fields for operation in second],
        }
        if any(operation.writes for operation in first + second):
            response = self._send(Request.write("POST", "/v1/txn", body))
        else:
            response = self._send(Request("POST", "/v1/txn", encode_body(body)))
        ran = first if response["succeeded"] else second
        return TxnResult(
            response["succeeded"],
            [each.result(result) for each, result in zip(ran, response["results"], strict=True)],
            int(response["version"]),
            response.get("failed_compare"),
        )

    def transact(self, function: Callable[[Transaction], _T]) -> _T:
        """Calls `function` with a serializable transaction, commits it, and returns its result.

        After a conflict it calls `function` again, until the timeout is over. The writes of at
        most one call take effect, and none if `function` raises an exception.
        """
        deadline = time.monotonic() + self.timeout
        waits = pauses()
        while True:
            result, commit = Transaction(self, self.version())._run(function)
            if commit is None:
                return result
            try:
                self._send(Request.write("POST", "/v1/commit", commit))
            except (Conflict, SnapshotExpired):
                pause = next(waits)
                if time.monotonic() + pause > deadline:
                    raise
                time.sleep(pause)
            else:
                return result

    def repeat(self, error: OutcomeUnknown) -> dict[str, Any]:
        """Sends the write of an `OutcomeUnknown` again, and returns the node's JSON response.

        The write has taken effect once if this returns. It raises what the write would have
        raised, such as `Conflict`, or `OutcomeUnknown` again.
        """
        if time.time() - error.request.created > REPEAT_SECONDS_MAX:
            raise ValueError(
                "The write is too old to be repeated, because the cluster keeps outcomes for one "
                "day. Read its keys to find out whether it took effect."
            )
        return self._transport.send(error.request, self.timeout, is_uncertain=True)

    def lock(self, key: Data, *, ttl: int = 30, wait: float = 60) -> Lock:
        """Returns a lock for a `with` statement, which waits up to `wait` seconds for it.

        The lock expires `ttl` seconds after its holder has failed.
        """
        return Lock(self, key, ttl, wait)

    def _pages(self, query: Json, size: int, limit: int | None = None) -> Iterator[list[Json]]:
        while limit is None or limit > 0:
            page = self._get("/v1/scan", {**query, "limit": min(size, limit or size)})
            yield page["entries"]
            if "next_cursor" not in page:
                return
            query = {"cursor": page["next_cursor"]}
            limit = None if limit is None else limit - len(page["entries"])

    def _get(self, path: str, query: Json | None = None) -> Json:
        return self._send(Request.get(path, query))

    def _send(self, request: Request) -> Json:
        return self._transport.send(request, self.timeout)


def _checked_timeout(timeout: float) -> float:
    if not 0 < timeout <= TIMEOUT_SECONDS_MAX:
        raise ValueError(f"timeout must be above 0 and at most {TIMEOUT_SECONDS_MAX} seconds.")
    return timeout


def _at(version: int | None) -> Json:
    return {} if version is None else {"at": to_integer(version, "at")}


def _if(version: int | Unset) -> Json:
    return {} if version is UNSET else {"if_version": str(to_integer(version, "if_version"))}


def _all(items: Iterable[_T], kind: type[_T], name: str, example: str) -> list[_T]:
    listed = list(items)
    for item in listed:
        if not isinstance(item, kind):
            raise TypeError(f"{name} takes objects such as {example}, not {type(item).__name__}.")
    return listed
