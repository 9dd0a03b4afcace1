"""The writes, transactions and watches of both clients."""

from __future__ import annotations

import dataclasses
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from typing import Any, Final, Literal, TypeVar

from ._bulk import BulkWrites
from ._errors import OutcomeUnknown, PreconditionFailed, TooLarge
from ._follow import Runs
from ._network.transport import encode_body, write_request
from ._operations import (
    Compare,
    DeleteRange,
    Increment,
    Insert,
    Inserted,
    Merge,
    Operation,
    Patch,
    Patched,
    Touch,
    TxnResult,
    all_of,
)
from ._queries import Condition, Query, query_fields
from ._reads import checked_limit, flags
from ._request import IdempotencyKey, Request
from ._transactions.attempts import Attempts
from ._transactions.transaction import Attempt
from ._values import (
    KEEP,
    UNSET,
    Data,
    Json,
    Keep,
    KeyRange,
    Seconds,
    Unset,
    Value,
    encode,
    expiry,
    preconditions,
    show,
    to_bytes,
    to_flag,
    to_integer,
    to_value,
)
from ._watch import Follower

#: The cluster keeps an outcome for 24 hours. One hour is left for clocks that differ.
REPEAT_SECONDS_MAX: Final = 23 * 3600
#: The keys of a part of a range: the largest page, and a tenth of the largest deletion.
PART_KEYS: Final = 10_000

_T = TypeVar("_T")


@dataclasses.dataclass(frozen=True)
class Commands(BulkWrites):
    #: The client to which the watches belong.
    client: object

    async def watch(
        self,
        prefix: Data | None = None,
        *,
        key: Data | None = None,
        start: Data | None = None,
        end: Data | None = None,
        since: int | None = None,
        initial: bool = False,
        previous: bool = False,
        keys_only: bool = False,
    ) -> Follower:
        """Returns the transactions that change a key or a range after the version `since`, or
        after this call: in order, each once and whole. With `initial`, the present entries come
        first, as one commit."""
        if key is None:
            keys = KeyRange.of(prefix, start, end)
            query = keys.fields
        elif prefix is None and start is None and end is None:
            first = to_bytes(key, "key")
            keys, query = KeyRange(first).through(first, reverse=False), encode("key", first)
        else:
            raise ValueError("Give a key or a range, but not both.")
        query |= flags(previous=previous, keys_only=keys_only)
        if to_flag(initial, "initial"):
            if since is not None:
                raise ValueError("Give since or initial, but not both.")
            return Follower(self, query, 0, self.client, initial=keys)
        since = await self.version() if since is None else to_integer(since, "since")
        return Follower(self, query, since, self.client)

    def follow(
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
    ) -> Runs:
        """Yields all rows of a `query`, and again whenever they differ. It may skip states."""
        if checked_limit(limit) == 0:
            raise ValueError("limit must be 1 or more. Use None for all rows.")
        keys, columns = KeyRange.of(prefix, start, end), columns or {}
        clauses = query_fields(columns, select, where, where_any, group_by, aggregates, order_by)
        query = Query.of(keys, clauses, invalid, dates, index)
        return Runs(self, keys, query, limit, self.client)

    async def put(
        self,
        key: Data,
        value: Value,
        *,
        ttl: Seconds | Keep | None = None,
        if_version: int | Unset = UNSET,
        if_absent: bool = False,
        idempotency_key: IdempotencyKey = None,
    ) -> int:
        """Writes a value, and returns its version. It expires after `ttl`, or as before with KEEP.

        A dictionary or a list is stored as JSON.
        """
        data, conditions = to_value(value), preconditions(if_version, if_absent)
        if ttl is KEEP:
            if idempotency_key is not None:
                raise ValueError(
                    "KEEP runs a transaction, whose requests get idempotency keys of their own. "
                    "Leave out idempotency_key. To write at most once, give if_version."
                )
            return await self._replace(to_bytes(key, "key"), data, if_version, if_absent)
        body = {**encode("key", key), **encode("value", data), **expiry(ttl), **conditions}
        response = await self.send(write_request("PUT", "/v1/entry", body, idempotency_key))
        return int(response["version"])

    async def insert(
        self,
        prefix: Data,
        value: Value,
        *,
        ttl: Seconds | None = None,
        idempotency_key: IdempotencyKey = None,
    ) -> Inserted:
        """Stores a value under a new key, which is greater than those of earlier inserts."""
        insert = Insert(prefix, value, ttl=ttl)
        outcome = await self.txn(then=[insert], idempotency_key=idempotency_key)
        return Inserted(outcome.results[0], outcome.version)

    async def merge(
        self,
        key: Data,
        members: Mapping[str, Any],
        *,
        create: bool = False,
        ttl: Seconds | None = None,
        if_version: int | Unset = UNSET,
        return_entry: bool = False,
        idempotency_key: IdempotencyKey = None,
    ) -> Patched:
        """Sets members of a JSON value, and removes those that are None, as `Merge` does."""
        merge = Merge(key, members, create=create, ttl=ttl, return_entry=return_entry)
        return await self._patch(key, merge, if_version, idempotency_key)

    async def patch(
        self,
        key: Data,
        steps: Sequence[Json],
        *,
        create: bool = False,
        ttl: Seconds | None = None,
        if_version: int | Unset = UNSET,
        return_entry: bool = False,
        idempotency_key: IdempotencyKey = None,
    ) -> Patched:
        """Applies all steps to a JSON value, or none, as `Patch` does."""
        patch = Patch(key, steps, create=create, ttl=ttl, return_entry=return_entry)
        return await self._patch(key, patch, if_version, idempotency_key)

    async def delete(
        self, key: Data, *, if_version: int | Unset = UNSET, idempotency_key: IdempotencyKey = None
    ) -> int:
        """Deletes a key if it has a value, and returns the version."""
        query = {**encode("key", key), **preconditions(if_version)}
        request = write_request("DELETE", "/v1/entry", None, idempotency_key, query)
        return int((await self.send(request))["version"])

    async def delete_range(
        self,
        prefix: Data | None = None,
        *,
        start: Data | None = None,
        end: Data | None = None,
        atomic: bool = True,
        idempotency_key: IdempotencyKey = None,
    ) -> int:
        """Deletes the keys of a range, and returns their number.

        With `atomic=False`, a range that is too large for one transaction goes in parts. After an
        exception some parts may be gone, and another call deletes the rest.
        """
        whole = DeleteRange(prefix, start=start, end=end)
        if not to_flag(atomic, "atomic") and idempotency_key:
            raise ValueError("With atomic=False, leave out idempotency_key. Each part gets one.")
        try:
            return int(await self._alone(whole, idempotency_key))
        except TooLarge as error:
            if error.code != "request_too_large":
                raise
            if atomic:
                advice = "With atomic=False, delete_range divides the range itself."
                raise TooLarge(f"{error} {advice}", error.problem) from None
        return await self._delete_in_parts(whole.range, idempotency_key)

    async def increment(
        self,
        key: Data,
        delta: int = 1,
        *,
        ttl: Seconds | None = None,
        idempotency_key: IdempotencyKey = None,
    ) -> int:
        """Adds to an integer, and returns the sum. A missing key counts as 0, and gets `ttl`."""
        return int(await self._alone(Increment(key, delta, ttl=ttl), idempotency_key))

    async def touch(
        self, key: Data, *, ttl: Seconds | None, idempotency_key: IdempotencyKey = None
    ) -> bool:
        """Lets a value expire in `ttl` seconds, or never with None. Returns whether it exists."""
        return bool(await self._alone(Touch(key, ttl=ttl), idempotency_key))

    async def txn(
        self,
        compare: Iterable[Compare] = (),
        then: Iterable[Operation] = (),
        otherwise: Iterable[Operation] = (),
        *,
        idempotency_key: IdempotencyKey = None,
    ) -> TxnResult:
        """Runs `then` if all conditions are true, or else `otherwise`, in one atomic request."""
        conditions = all_of(compare, Compare, "compare", "Compare(key, exists=False)")
        first = all_of(then, Operation, "then", "Put(key, value)")
        second = all_of(otherwise, Operation, "otherwise", "Get(key)")
        body = {
            "compare": [condition.fields for condition in conditions],
            "then": [operation.fields for operation in first],
            "otherwise": [operation.fields for operation in second],
        }
        if any(operation.writes for operation in first + second):
            response = await self.send(write_request("POST", "/v1/txn", body, idempotency_key))
        else:
            response = await self.send(Request("POST", "/v1/txn", encode_body(body)))
        ran = first if response["succeeded"] else second
        return TxnResult(
            response["succeeded"],
            [each.result(result) for each, result in zip(ran, response["results"], strict=True)],
            int(response["version"]),
            response.get("failed_compare"),
        )

    async def transact(self, function: Callable[[Attempt], Awaitable[_T]]) -> tuple[_T, int]:
        """Returns the result of the function, and the version of its writes or else its reads."""
        return await Attempts(self).run(function)

    async def repeat(self, error: OutcomeUnknown) -> dict[str, Any]:
        """Sends the write of an `OutcomeUnknown` again, and returns the node's JSON response.

        The write has taken effect once if this returns. It raises what the write would have
        raised, such as `Conflict`, or `OutcomeUnknown` again.
        """
        if time.time() - error.request.created > REPEAT_SECONDS_MAX:
            raise ValueError(
                "The write is too old to be repeated, because the cluster keeps outcomes for one "
                "day. Read its keys to find out whether it took effect."
            )
        response = await self.transport.repeat(self.runtime, error, self.timeout)
        return _checked(error.request, response)

    async def _patch(
        self, key: Data, patch: Merge | Patch, version: int | Unset, idempotency_key: IdempotencyKey
    ) -> Patched:
        versions = preconditions(version).values()
        compare = [{**encode("key", key), "version": each} for each in versions]
        body = {"compare": compare, "then": [patch.fields]}
        request = write_request("POST", "/v1/txn", body, idempotency_key)
        request = dataclasses.replace(request, has_precondition=True)
        response = _checked(request, await self.send(request))
        return Patched(int(response["version"]), patch.result(response["results"][0]))

    async def _delete_in_parts(self, keys: KeyRange, idempotency_key: IdempotencyKey) -> int:
        """Each part ends at the last key of a page. The pages show one version, so writers cannot
        prolong the work."""
        start, cursor, count = keys.start, None, 0
        while True:
            page = await self.page(
                start=keys.start, end=keys.end, limit=PART_KEYS, keys_only=True, cursor=cursor
            )
            if (cursor := page.cursor) and not page.entries:
                continue
            end = page.entries[-1].key if cursor else keys.end
            body = {"then": [{"op": "delete_range", **KeyRange(start, end).fields}]}
            response = await self.send(write_request("POST", "/v1/txn", body, idempotency_key))
            start, count = end, count + int(response["results"][0]["count"])
            if not cursor:
                return count

    async def _alone(self, operation: Operation, idempotency_key: IdempotencyKey) -> Any:
        return (await self.txn(then=[operation], idempotency_key=idempotency_key)).results[0]

    async def _replace(
        self, key: bytes, value: bytes, if_version: int | Unset, if_absent: bool
    ) -> int:
        """Writes a value with the expiry that its key has."""

        async def replace(transaction: Attempt) -> None:
            entry = await transaction.get(key)
            version = entry.version if entry else 0
            if (entry and if_absent) or if_version not in (UNSET, version):
                state = f"the version {version}" if entry else "no value"
                raise PreconditionFailed(
                    f"precondition_failed: {show(key)} has {state}. Read the key again.",
                    {"code": "precondition_failed"},
                )
            transaction.put(key, value, ttl=KEEP)

        return (await self.transact(replace))[1]


def _checked(request: Request, response: Json) -> Json:
    if request.has_precondition and not response["succeeded"]:
        raise PreconditionFailed(
            "precondition_failed: The key does not have the version in if_version. Read it again.",
            {"code": "precondition_failed"},
        )
    return response
