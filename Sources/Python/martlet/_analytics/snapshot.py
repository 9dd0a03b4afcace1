"""One version of all keys, which stays readable as long as a job needs it."""

from __future__ import annotations

import logging
import threading
import weakref
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Final, Literal

from .._client import Client
from .._errors import MartletError, SnapshotExpired
from .._values import decode
from . import JOB_TIMEOUT_SECONDS
from .conditions import Where
from .descriptions import prefix_of
from .members import list_types

if TYPE_CHECKING:
    from .table import Table

#: The pause between two renewals. Each read holds its version for 20 minutes, so several renewals
#: in a row may fail.
RENEWAL_SECONDS: Final = 120

_log = logging.getLogger("martlet")
_pinned: set[Snapshot] = set()


def snapshot(url: str | Iterable[str] | Client | None = None, *, at: int | None = None) -> Snapshot:
    """Returns the current version, or the version `at`, as tables for Spark, DuckDB and Polars.

    `url` is that of `Client`. Give a `Client` instead for TLS, authorization or another timeout.
    """
    client = url if isinstance(url, Client) else Client(url, timeout=JOB_TIMEOUT_SECONDS)
    client = client._for_call()
    return Snapshot(client, client.version() if at is None else at)


class Snapshot:
    """A thread keeps the version readable until `close`, or until nothing refers to it any more."""

    def __init__(self, client: Client, version: int) -> None:
        self.client = client
        self.version = version
        _hold(client, version)
        has_ended = threading.Event()
        self._end = weakref.finalize(self, has_ended.set)
        threading.Thread(
            target=_renew, args=(client, version, has_ended), name="martlet snapshot", daemon=True
        ).start()

    @property
    def url(self) -> str:
        """The addresses of the nodes, with commas."""
        return self.client.url

    def schema(
        self, name: str, *, separator: str = "/", limit: int | None = None
    ) -> dict[str, str]:
        """Returns the members of a table's values, with types that fit them all.

        With `limit` it returns a sample: the usable members of that many values.
        """
        return list_types(self.client, self.version, prefix_of(name, separator), limit)

    def table(
        self,
        name: str,
        schema: Mapping[str, str] | None = None,
        *,
        columns: Sequence[str] | None = None,
        where: Where = (),
        invalid: Literal["error", "null"] = "error",
        separator: str = "/",
    ) -> Table[Snapshot]:
        """Returns the JSON objects whose keys begin with `name` and `separator` as a table.

        `schema` maps members or paths to types. By default, a SQL table has its own columns, and
        any other those of `Snapshot.schema`.
        `columns` selects columns, also `_key` and `_version`, and `where` selects rows.
        """
        try:
            from .table import Table
        except ModuleNotFoundError as error:
            raise ModuleNotFoundError(
                f"Tables need {error.name}. Install martlet with the extra of your engine: "
                "spark, duckdb or polars.",
                name=error.name,
            ) from error
        from .node_source import NodeSource
        from .plans import plan

        planned = plan(self.client, self.version, name, separator, schema or {}, invalid)
        return Table(self, NodeSource(self.client), planned.narrowed(columns, where))

    def close(self) -> None:
        """Lets the cluster remove the version once its history has passed."""
        self._end()
        _pinned.discard(self)

    def __enter__(self) -> Snapshot:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"martlet.snapshot({self.url!r}, at={self.version})"

    def _pin(self) -> None:
        """Keeps the version until `close`, for readers that cannot refer to this object."""
        if self._end.alive:
            _pinned.add(self)


def _hold(client: Client, version: int) -> None:
    # A read of any key holds the version in all regions. The highest keys are in region 1, which
    # keeps the holds, so this read needs no other region unless a token limits it.
    client.get(_readable_prefix(client) + b"\xff" * 16, at=version)


def _readable_prefix(client: Client) -> bytes:
    try:
        rights = client._get("/v1/token")["rights"]
    except MartletError as error:
        if error.code != "token_not_found":
            raise
        return b""
    readable = (right for right in rights if right["space"] == "kv" and right.get("read"))
    return min((decode(right, "prefix") for right in readable), key=len, default=b"")


def _renew(client: Client, version: int, has_ended: threading.Event) -> None:
    while not has_ended.wait(RENEWAL_SECONDS):
        try:
            _hold(client, version)
        except MartletError as error:
            _log.warning("The snapshot %d was not renewed: %s", version, error)
            if isinstance(error, SnapshotExpired):
                return
