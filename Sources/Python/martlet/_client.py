"""The two clients of the versioned key space. Both take their methods from `Commands`."""

from __future__ import annotations

import copy
import inspect
import os
import weakref
from collections.abc import Awaitable, Callable, Iterable
from datetime import timedelta
from typing import ClassVar, Final, Literal, TypeVar

from ._commands import Commands
from ._credentials import Credentials, TokenFunction
from ._follow import AsyncFollowedQuery, FollowedQuery
from ._locks.lock import AsyncLock, Lock
from ._network.transport import TIMEOUT_SECONDS_MAX, Transport
from ._reads import Rows
from ._request import Request
from ._transactions.open import AsyncOpenTransaction, OpenTransaction, Steps
from ._transactions.transaction import AsyncTransaction, Attempt, Transaction
from ._values import UNSET, Data, Json, Seconds, Unset, to_fraction
from ._waiting.event_loop import EventLoop
from ._waiting.facade import adapted, awaited, blocking, unchanged
from ._waiting.runtime import Blocking, Runtime, iterate, run
from ._watch import AsyncWatch, Follower, Watch

DEFAULT_URL: Final = "http://127.0.0.1:7171"

_T = TypeVar("_T")
_Client = TypeVar("_Client", bound="BaseClient")


class BaseClient:
    """The settings and connections of a client."""

    _new_runtime: ClassVar[Callable[[], Runtime]]
    #: The clients from which this one is derived, directly or not.
    _origins: tuple[weakref.ref[BaseClient], ...] = ()

    def __init__(
        self,
        url: str | Iterable[str] | None = None,
        *,
        timeout: float | timedelta = 30,
        tls_ca: str | os.PathLike[str] | None = None,
        token: str | TokenFunction | Unset | None = UNSET,
        token_file: str | os.PathLike[str] | Literal[False] | Unset | None = UNSET,
        authorization: str | Unset | None = UNSET,
    ) -> None:
        if url is None:
            url = os.environ.get("MARTLET_URL") or DEFAULT_URL
        urls = [part.strip() for part in (url.split(",") if isinstance(url, str) else url)]
        self.timeout = _checked_timeout(timeout)
        self.tls_ca = os.fspath(tls_ca or os.environ.get("MARTLET_TLS_CA", "")) or None
        credentials = Credentials.of(token, token_file, authorization)
        self._transport = Transport(urls, self.tls_ca, credentials)
        self._runtime = type(self)._new_runtime()

    @property
    def url(self) -> str:
        """All addresses, with commas."""
        return ",".join(node.url for node in self._transport.nodes)

    @property
    def authorization(self) -> str | None:
        """The header field `Authorization`. With a token function, that of its last call."""
        return self._transport.header

    @authorization.setter
    def authorization(self, header: str | None) -> None:
        credentials = Credentials(header)
        credentials.has_changed = True
        # Other clients of these connections, and the work in progress, keep their secret.
        transport = copy.copy(self._transport)
        transport.credentials, transport._caller = credentials, None
        self._transport = transport

    def with_timeout(self: _Client, timeout: float | timedelta) -> _Client:
        """Returns a client with another timeout, which shares the connections of this one."""
        other = copy.copy(self)
        other.timeout = _checked_timeout(timeout)
        return other

    def close(self) -> None:
        """Closes the idle connections. A later request opens a new one.

        It also ends the watches that have been read, of this client and of those derived from it.
        """
        for reference in self._transport.watches.valuerefs():
            if (watch := reference()) and any(each is self for each in watch.client._lineage()):
                watch.close()
        self._transport.close()

    def __repr__(self) -> str:
        return f"martlet.{type(self).__name__}({self.url!r})"

    def __copy__(self: _Client) -> _Client:
        other = object.__new__(type(self))
        other.__dict__.update(self.__dict__)
        other._origins = tuple(weakref.ref(each) for each in self._lineage())
        return other

    def __getstate__(self) -> Json:
        urls = [node.url for node in self._transport.nodes]
        own = {"_transport": urls, "_runtime": None, "_credentials": self._transport.credentials}
        return self.__dict__ | own | {"_origins": ()}

    def __setstate__(self, state: Json) -> None:
        credentials = state.pop("_credentials")
        self.__dict__.update(state)
        self._transport = Transport(state["_transport"], self.tls_ca, credentials)
        self._runtime = type(self)._new_runtime()

    @property
    def _rules(self) -> Commands:
        return Commands(self._transport.for_call(), self._runtime, self.timeout, self)

    def _for_call(self: _Client) -> _Client:
        """Returns a client whose methods all have the caller of the first."""
        transport = self._transport.for_call()
        if transport is self._transport:
            return self
        other = copy.copy(self)
        other._transport = transport
        return other

    def _lineage(self) -> list[BaseClient]:
        """Returns this client and those of its origins that still exist."""
        return [self, *(client for each in self._origins if (client := each()) is not None)]


async def _async_watch(follower: Awaitable[Follower]) -> AsyncWatch:
    return AsyncWatch(await follower)


class _Exhausted(Exception):
    """Carries a function's `StopIteration`, which a coroutine would turn into `RuntimeError`."""


class Client(BaseClient):
    """A client of one cluster. Threads may share it, and it may be forked or pickled.

    `url` is one address, several with commas, or a list; the default is `MARTLET_URL`.
    `timeout` limits each request with all its attempts, in seconds.
    `tls_ca` is a PEM file of the authorities to trust; the default is `MARTLET_TLS_CA`, or else
    those of the system. With such a file, the default scheme is `https`, and only loopback may
    have `http`.

    `token` is the secret of a token, and `token_file` a file with it. `authorization` is sent as
    the header of this name. None sends no token, and only a client without any of the three
    arguments uses `MARTLET_TOKEN_FILE`. `token` may also be a function that returns the current
    secret, for `AsyncClient` also an asynchronous one. It is called for the first request of a
    call, and after a refusal. A call continues only with a secret of the same token, or a JWT of
    its subject.
    """

    _new_runtime = Blocking

    version = blocking(Commands.version)
    get = blocking(Commands.get)
    get_many = blocking(Commands.get_many)
    scan = adapted(Commands.scan, iterate)
    page = blocking(Commands.page)
    count = blocking(Commands.count)
    query = adapted(Commands.query, Rows)
    query_page = blocking(Commands.query_page)
    follow = adapted(Commands.follow, FollowedQuery)
    watch = adapted(Commands.watch, lambda follower: Watch(run(follower)))
    put = blocking(Commands.put)
    insert = blocking(Commands.insert)
    merge = blocking(Commands.merge)
    patch = blocking(Commands.patch)
    delete = blocking(Commands.delete)
    delete_range = blocking(Commands.delete_range)
    increment = blocking(Commands.increment)
    touch = blocking(Commands.touch)
    txn = blocking(Commands.txn)
    batch = blocking(Commands.batch)
    take = blocking(Commands.take)
    change_all = blocking(Commands.change_all)
    repeat = blocking(Commands.repeat)
    create_index = blocking(Commands.create_index)
    indexes = blocking(Commands.indexes)
    remove_index = blocking(Commands.remove_index)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def transact(self, function: Callable[[Transaction], _T]) -> _T:
        """Calls `function` with a serializable transaction, commits it, and returns its result.

        After a conflict it calls `function` again, until the timeout is over. The writes of at
        most one call take effect, and none if `function` raises an exception. After a few
        conflicts it first locks the keys of the previous call, so that other writers wait.
        """

        async def call(attempt: Attempt) -> _T:
            try:
                result = function(Transaction(attempt))
            except StopIteration as error:
                raise _Exhausted(error) from None
            is_deferred = inspect.iscoroutine(result) or inspect.isasyncgenfunction(function)
            if is_deferred or inspect.isgeneratorfunction(function):
                raise TypeError(
                    "transact needs a plain function: the body of a coroutine or a generator would "
                    "run after the commit. In asynchronous code, use AsyncClient."
                )
            return result

        try:
            return run(self._rules.transact(call))[0]
        except _Exhausted as carrier:
            raise carrier.args[0] from None

    def transaction(self, *, ttl: Seconds = 10, wait: Seconds = 20) -> OpenTransaction:
        """Returns a serializable transaction with locks, for a `with` statement.

        The end of the block commits it, and an exception rolls it back. A step waits up to `wait`
        seconds for its locks. The transaction expires after `ttl` seconds without a step.
        """
        return OpenTransaction(Steps(self._rules, ttl, wait))

    def lock(self, key: Data, *, ttl: Seconds = 30, wait: float | timedelta = 60) -> Lock:
        """Returns a lock for a `with` statement, which waits up to `wait` seconds for it.

        The lock expires `ttl` seconds after its holder has failed.
        """
        return Lock(self._rules, key, ttl, wait)

    def _get(self, path: str, query: Json | None = None) -> Json:
        return self._send(Request.get(path, query))

    def _send(self, request: Request) -> Json:
        return run(self._rules.send(request))


class AsyncClient(BaseClient):
    """`Client` for asyncio, with the same arguments. It can be created outside an event loop.

    A write that is cancelled may still take effect.
    """

    _new_runtime = EventLoop

    version = awaited(Commands.version)
    get = awaited(Commands.get)
    get_many = awaited(Commands.get_many)
    scan = unchanged(Commands.scan)
    page = awaited(Commands.page)
    count = awaited(Commands.count)
    query = unchanged(Commands.query)
    query_page = awaited(Commands.query_page)
    follow = adapted(Commands.follow, AsyncFollowedQuery)
    watch = adapted(Commands.watch, _async_watch)
    put = awaited(Commands.put)
    insert = awaited(Commands.insert)
    merge = awaited(Commands.merge)
    patch = awaited(Commands.patch)
    delete = awaited(Commands.delete)
    delete_range = awaited(Commands.delete_range)
    increment = awaited(Commands.increment)
    touch = awaited(Commands.touch)
    txn = awaited(Commands.txn)
    batch = awaited(Commands.batch)
    take = awaited(Commands.take)
    change_all = awaited(Commands.change_all)
    repeat = awaited(Commands.repeat)
    create_index = awaited(Commands.create_index)
    indexes = awaited(Commands.indexes)
    remove_index = awaited(Commands.remove_index)

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    async def transact(self, function: Callable[[AsyncTransaction], Awaitable[_T]]) -> _T:
        """Awaits `function` with a serializable transaction, as `Client.transact` calls it."""

        def call(attempt: Attempt) -> Awaitable[_T]:
            # A plain function would take the coroutine of each read for an entry.
            if not inspect.isawaitable(result := function(AsyncTransaction(attempt))):
                raise TypeError("transact needs a coroutine function. Define it with async def.")
            return result

        return (await self._rules.transact(call))[0]

    def transaction(self, *, ttl: Seconds = 10, wait: Seconds = 20) -> AsyncOpenTransaction:
        """Returns a transaction for an `async with` statement, as `Client.transaction` does."""
        return AsyncOpenTransaction(Steps(self._rules, ttl, wait))

    def lock(self, key: Data, *, ttl: Seconds = 30, wait: float | timedelta = 60) -> AsyncLock:
        """Returns a lock for an `async with` statement, as `Client.lock` does."""
        return AsyncLock(self._rules, key, ttl, wait)


def _checked_timeout(timeout: float | timedelta) -> float:
    if not 0 < (seconds := to_fraction(timeout)) <= TIMEOUT_SECONDS_MAX:
        raise ValueError(f"timeout must be above 0 and at most {TIMEOUT_SECONDS_MAX} seconds.")
    return seconds
