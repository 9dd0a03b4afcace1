"""The reads of both clients."""

from __future__ import annotations

from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, Literal, TypeVar

from ._errors import KeyNotFound
from ._network.transport import Transport, encode_body
from ._operations import Get
from ._queries import Condition, Query, RowPage, query_fields
from ._request import Request, target_of
from ._values import (
    Data,
    Entry,
    Json,
    KeyRange,
    Page,
    encode,
    entry_of,
    to_bytes,
    to_flag,
    to_integer,
)
from ._waiting.runtime import Items, Runtime

#: The entries that a scan, a query or `get_many` requests at a time.
PAGE_ENTRIES: Final = 1000
#: The rows of `query_page` without a limit: as many as `page` returns.
PAGE_ROWS_DEFAULT: Final = 100

_T = TypeVar("_T")


@dataclass(frozen=True)
class Reads:
    transport: Transport
    runtime: Runtime
    timeout: float

    async def version(self) -> int:
        """Returns the current version. All reads with it as `at` see the same state."""
        return int((await self.send(Request.get("/v1/version")))["version"])

    async def get(self, key: Data, *, at: int | None = None) -> Entry | None:
        """Returns the entry of a key, or None if it has no value."""
        request = Request.get("/v1/entry", {**encode("key", key), **_at(at)})
        try:
            return entry_of(await self.send(request))
        except KeyNotFound:
            return None

    async def get_many(self, keys: Iterable[Data], *, at: int | None = None) -> list[Entry | None]:
        """Returns the entry of each key or None, in the order of the keys and from one version."""
        wanted = keys_of(keys)
        if len(wanted) < 2:
            return [await self.get(key, at=at) for key in wanted]
        version = await self.version() if at is None else at
        target = target_of("/v1/batch", _at(version))
        found: list[Entry | None] = []
        while gets := [Get(key) for key in wanted[len(found) : len(found) + PAGE_ENTRIES]]:
            body = encode_body({"ops": [get.fields for get in gets]})
            response = await self.send(Request("POST", target, body))
            for get, result in zip(gets, response["results"], strict=True):
                if not result["ok"]:
                    # The response is full, or a region has failed. A single read is retried and
                    # reports its error like any other request.
                    found.append(await self.get(wanted[len(found)], at=version))
                    break
                found.append(get.result(result))
        return found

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
    ) -> AsyncIterator[Entry]:
        """Yields the entries of a range in order, page by page, all from one version."""
        query = _listing(KeyRange.of(prefix, start, end), reverse, keys_only) | _at(at)

        async def fetch(size: int, cursor: str | None) -> tuple[list[Entry], str | None]:
            page = await self.read_page(query if cursor is None else {}, size, cursor)
            return page.entries, page.cursor

        return _Pages(fetch, checked_limit(limit))

    def query(
        self,
        prefix: Data | None = None,
        *,
        start: Data | None = None,
        end: Data | None = None,
        columns: Mapping[str, str] | None = None,
        select: Sequence[str] | None = None,
        where: Sequence[Condition] = (),
        where_any: Sequence[Condition] | None = None,
        group_by: Sequence[str] = (),
        aggregates: Sequence[str] = (),
        order_by: Sequence[str] = (),
        limit: int | None = None,
        invalid: Literal["error", "null"] = "error",
        dates: bool = False,
        index: str | None = None,
        at: int | None = None,
    ) -> AsyncRows:
        """Yields the JSON objects of a range as rows, which the nodes filter, group and sort.

        `columns` maps members or paths to types. A condition is a tuple such as
        `("likes", "gt", 5)`, an aggregate a text such as `"sum.likes"`, and an order one such as
        `"likes.desc"`. The fractions in a row are `Decimal`. With `dates`, its dates and times are
        `date` and `datetime` instead of text. `index` names the index to use, or `"none"` a scan.
        """
        keys, columns = KeyRange.of(prefix, start, end), columns or {}
        clauses = query_fields(columns, select, where, where_any, group_by, aggregates, order_by)
        query = Query.of(keys, clauses, invalid, dates, index)
        return self.rows(query, checked_limit(limit), at)

    async def query_page(
        self,
        prefix: Data | None = None,
        *,
        start: Data | None = None,
        end: Data | None = None,
        columns: Mapping[str, str] | None = None,
        select: Sequence[str] | None = None,
        where: Sequence[Condition] = (),
        where_any: Sequence[Condition] | None = None,
        group_by: Sequence[str] = (),
        aggregates: Sequence[str] = (),
        order_by: Sequence[str] = (),
        limit: int | None = None,
        invalid: Literal["error", "null"] = "error",
        dates: bool = False,
        index: str | None = None,
        at: int | Literal["latest"] | None = None,
        cursor: str | None = None,
    ) -> RowPage:
        """Returns one page of a `query`, also of a sorted one. By default it has 100 rows.

        The same call with its cursor continues at the same version, or with `at="latest"` at the
        newest. Unsorted groups have one page.
        """
        keys, columns = KeyRange.of(prefix, start, end), columns or {}
        clauses = query_fields(columns, select, where, where_any, group_by, aggregates, order_by)
        query = Query.of(keys, clauses, invalid, dates, index)
        moment = {"at": at} if at == "latest" else _at_field(at)
        more: Json = {**moment, "limit": checked_limit(limit), "cursor": cursor or None}
        if query.is_sorted:
            more["paged"] = True
        if limit is None and (query.is_sorted or not query.is_grouped):
            more["limit"] = PAGE_ROWS_DEFAULT
        page = await self._read_rows(query, more)
        cursor, version = page.get("next_cursor"), int(page["version"])
        return RowPage(page["rows"], cursor, version, page.get("index"), page["scanned"])

    def rows(self, query: Query, limit: int | None, at: int | None) -> AsyncRows:
        moment, is_whole = _at_field(at), query.is_sorted or query.is_grouped

        def fetch(size: int, cursor: str | None) -> Awaitable[Json]:
            position = {"limit": limit if is_whole else size, "cursor": cursor}
            return self._read_rows(query, moment | position)

        return AsyncRows(fetch, limit)

    async def _read_rows(self, query: Query, more: Json) -> Json:
        body = encode_body(query.fields | more)
        page = await self.send(Request("POST", "/v1/query", body, is_exact=True))
        for name, read in query.readers.items():
            for row in page["rows"]:
                if isinstance(row.get(name), str):
                    row[name] = read(row[name])
        return page

    async def page(
        self,
        prefix: Data | None = None,
        *,
        start: Data | None = None,
        end: Data | None = None,
        limit: int = 100,
        reverse: bool = False,
        keys_only: bool = False,
        at: int | Literal["latest"] | None = None,
        cursor: str | None = None,
    ) -> Page:
        """Returns up to `limit` entries of a range. The same call with its cursor continues.

        A cursor of another range is refused, so it may come from a user. A call that names no
        range continues that of its cursor. With `at="latest"` it continues at the newest version,
        so the cursor does not expire.
        """
        keys = KeyRange.of(prefix, start, end)
        query = _listing(keys, reverse, keys_only) | ({"at": at} if at == "latest" else _at(at))
        if any(bound is not None for bound in (prefix, start, end)):
            # The node compares the ranges only if the request has a bound, which may be empty.
            query |= encode("start", keys.start)
        return await self.read_page(query, to_integer(limit, "limit"), cursor)

    async def count(
        self,
        prefix: Data | None = None,
        *,
        start: Data | None = None,
        end: Data | None = None,
        at: int | None = None,
    ) -> int:
        """Returns the number of keys in a range."""
        query = {**KeyRange.of(prefix, start, end).fields, **_at(at)}
        return int((await self.send(Request.get("/v1/count", query)))["count"])

    async def read_page(self, query: Json, limit: int, cursor: str | None) -> Page:
        query = {**query, "limit": limit, **({} if cursor in (None, "") else {"cursor": cursor})}
        page = await self.send(Request.get("/v1/scan", query))
        entries = [entry_of(entry) for entry in page["entries"]]
        return Page(entries, page.get("next_cursor"), int(page["version"]))

    async def send(self, request: Request) -> Json:
        return await self.transport.send(self.runtime, request, self.timeout)


class _Pages(AsyncIterator[_T]):
    """Unlike a generator, it continues after a cancellation instead of ending early."""

    def __init__(
        self,
        fetch: Callable[[int, str | None], Awaitable[tuple[list[_T], str | None]]],
        limit: int | None,
    ) -> None:
        #: Returns a page of at most this size after a cursor, and the next cursor.
        self._fetch = fetch
        self._missing = limit
        self._cursor: str | None = None
        self._fetched: deque[_T] = deque()
        self._is_fetching = False

    async def __anext__(self) -> _T:
        while not self._fetched:
            if self._missing == 0:
                raise StopAsyncIteration
            if self._is_fetching:
                raise RuntimeError("The scan is already being read. Give each task its own.")
            self._is_fetching = True
            try:
                size = min(PAGE_ENTRIES, self._missing or PAGE_ENTRIES)
                items, cursor = await self._fetch(size, self._cursor)
            finally:
                self._is_fetching = False
            self._fetched.extend(items)
            self._cursor = cursor
            if cursor is None:
                self._missing = 0
            elif self._missing is not None:
                self._missing -= len(items)
        return self._fetched.popleft()


class AsyncRows(_Pages[Json]):
    """The result of `AsyncClient.query`."""

    def __init__(
        self, fetch: Callable[[int, str | None], Awaitable[Json]], limit: int | None
    ) -> None:
        super().__init__(self._fetch_rows, limit)
        self._fetch_page = fetch
        self._has_scanned = False
        #: The used columns that none of the values read so far has. They are probably misspelt.
        self.missing_columns: list[str] = []
        #: The version of the rows, or 0 before the first page.
        self.version = 0

    async def _fetch_rows(self, size: int, cursor: str | None) -> tuple[list[Json], str | None]:
        page = await self._fetch_page(size, cursor)
        self.version = int(page["version"])
        if page.get("scanned"):
            names = page.get("missing_columns", [])
            earlier = self.missing_columns if self._has_scanned else names
            self.missing_columns = [name for name in earlier if name in names]
            self._has_scanned = True
        return page["rows"], page.get("next_cursor")


class Rows(Items[Json]):
    """The result of `Client.query`."""

    def __init__(self, rows: AsyncRows) -> None:
        super().__init__(rows)
        self._rows = rows

    @property
    def missing_columns(self) -> list[str]:
        """The used columns that none of the values read so far has. They are probably misspelt."""
        return self._rows.missing_columns

    @property
    def version(self) -> int:
        """The version of the rows, or 0 before the first page."""
        return self._rows.version


def keys_of(keys: Iterable[Data]) -> list[bytes]:
    if isinstance(keys, (str, bytes, bytearray, memoryview)):
        raise TypeError("keys must be a list of keys. Use get for one key.")
    return [to_bytes(key, "key") for key in keys]


def checked_limit(limit: int | None) -> int | None:
    if limit is not None and to_integer(limit, "limit") < 0:
        raise ValueError("limit must not be negative. Use None for all entries.")
    return limit


def flags(**values: bool) -> Json:
    return {name: str(to_flag(value, name)).lower() for name, value in values.items()}


def _listing(keys: KeyRange, reverse: bool, keys_only: bool) -> Json:
    return {**keys.fields, **flags(reverse=reverse, keys_only=keys_only)}


def _at_field(version: int | None) -> Json:
    return {name: str(number) for name, number in _at(version).items()}


def _at(version: int | None) -> Json:
    return {} if version is None else {"at": to_integer(version, "at")}
