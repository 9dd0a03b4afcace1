"""The writes of many keys that are not atomic: batches, and writes by a condition in steps."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final, Literal

from ._errors import BatchFailed, OutcomeUnknown
from ._indexes import Indexes
from ._network.failures import refused
from ._network.transport import encode_body, write_request
from ._operations import Operation, all_of
from ._request import Request
from ._row_writes import Changed, RowWrite
from ._values import Entry, Json

#: The rows of a step of `change_all` by default. Other writers of the range wait for each step.
STEP_ROWS: Final = 1000


class BulkWrites(Indexes):
    async def batch(self, operations: Iterable[Operation]) -> list[Any]:
        """Runs independent operations in one request and in order, and returns their results.

        If some fail, the others still take effect, and it raises `BatchFailed`. A batch has no
        idempotency key, so a lost response raises an `OutcomeUnknown` that cannot be repeated.
        """
        listed = all_of(operations, Operation, "batch", "Put(key, value)")
        if not listed:
            return []
        body = encode_body({"ops": [operation.fields for operation in listed]})
        writes = any(operation.writes for operation in listed)
        request = Request("POST", "/v1/batch", body, False if writes else None)
        documents = (await self.send(request))["results"]
        results = [_result(request, *pair) for pair in zip(listed, documents, strict=True)]
        if not all(document["ok"] for document in documents):
            raise BatchFailed.of(results)
        return results

    async def take(
        self, write: RowWrite, *, idempotency_key: Literal[False] | None = None
    ) -> list[Entry]:
        """Changes the first matching rows atomically, and returns them, or none if no row matches.

        It takes one row, or up to the `limit` of the write. A deleted row has its last value.
        """
        change = {"limit": 1} | _change_of(write, idempotency_key) | {write.entries_option: True}
        step = Changed(0, [], write.rows)
        while step.next and not step.count:
            step = await self._step(write, change | step.next.fields, idempotency_key)
        return step.entries

    async def change_all(
        self, write: RowWrite, *, idempotency_key: Literal[False] | None = None
    ) -> int:
        """Changes all matching rows, and returns their number.

        It takes atomic steps of up to 1,000 rows, or of the `limit` of the write. After an
        exception the earlier steps remain, so let the conditions exclude the changed rows.
        """
        change = {"limit": STEP_ROWS} | _change_of(write, idempotency_key)
        if write.entries_option in change:
            raise ValueError(f"change_all returns no entries. Leave out {write.entries_option}.")
        step, count = Changed(0, [], write.rows), 0
        while step.next:
            step = await self._step(write, change | step.next.fields, idempotency_key)
            count += step.count
        return count

    async def _step(self, write: RowWrite, fields: Json, key: Literal[False] | None) -> Changed:
        response = await self.send(write_request("POST", "/v1/txn", {"then": [fields]}, key))
        return write.result(response["results"][0])


def _change_of(write: RowWrite, idempotency_key: object) -> Json:
    if not isinstance(write, RowWrite):
        raise TypeError(f"Give DeleteRows, MergeRows or PatchRows, not {type(write).__name__}.")
    if idempotency_key is not None and idempotency_key is not False:
        raise ValueError("Leave out idempotency_key, or give False. Each step gets its own.")
    return write.change


def _result(request: Request, operation: Operation, document: Json) -> object:
    if document["ok"]:
        return operation.result(document)
    failure = refused(request.target, document["error"]["status"], document["error"])
    if not (failure.is_uncertain and operation.writes):
        return failure.error
    error = OutcomeUnknown(
        "This write of the batch may or may not have taken effect. Read its keys.",
        {"code": "outcome_unknown"},
    )
    error.request, error.__cause__ = request, failure.error
    return error
