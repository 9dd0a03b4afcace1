"""The operations that change the rows of a `Matching`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ._operations import Operation, merge_fields, patch_fields
from ._queries import Matching
from ._values import Entry, Json, entry_of, to_flag, to_integer


@dataclass(frozen=True)
class Changed:
    """The result of a write by a condition."""

    count: int
    #: The changed rows with `return_entry`, or the deleted ones with `return_previous`.
    entries: list[Entry]
    #: The rest that a write with `limit` has not examined, or None at the end of the range. It may
    #: be there although `count` is 0.
    next: Matching | None


class RowWrite(Operation):
    """The base of `DeleteRows`, `MergeRows` and `PatchRows`. The result is a `Changed`.

    Without `limit` it changes all matching rows atomically. With `limit` it changes at most so many
    in the order of their keys, may return them, and has to be alone in its transaction.
    """

    def __init__(
        self, change: Json, rows: Matching, limit: int | None, returns: bool, option: str
    ) -> None:
        if not isinstance(rows, Matching) or "matching" not in rows.fields:
            raise TypeError(
                "Give a Matching with where or where_any. To delete all keys, use DeleteRange."
            )
        self.rows = rows
        #: The field that asks for the entries.
        self.entries_option = option
        #: All fields except those of `rows`.
        self.change = change | ({option: True} if to_flag(returns, option) else {})
        if limit is not None:
            self.change["limit"] = to_integer(limit, "limit")
        self.fields = self.change | rows.fields

    def result(self, document: Json) -> Changed:
        entries = [entry_of(entry) for entry in document.get("entries", ())]
        rest = self.rows._within(document["next"]) if "next" in document else None
        return Changed(int(document["count"]), entries, rest)


class DeleteRows(RowWrite):
    """Deletes the matching rows."""

    def __init__(
        self, rows: Matching, *, limit: int | None = None, return_previous: bool = False
    ) -> None:
        super().__init__({"op": "delete"}, rows, limit, return_previous, "return_previous")


class MergeRows(RowWrite):
    """Sets members of each matching row, as `Merge` does."""

    def __init__(
        self,
        rows: Matching,
        members: Mapping[str, Any],
        *,
        limit: int | None = None,
        return_entry: bool = False,
    ) -> None:
        super().__init__(merge_fields(members), rows, limit, return_entry, "return_entry")


class PatchRows(RowWrite):
    """Applies the steps to each matching row, as `Patch` does."""

    def __init__(
        self,
        rows: Matching,
        steps: Sequence[Json],
        *,
        limit: int | None = None,
        return_entry: bool = False,
    ) -> None:
        super().__init__(patch_fields(steps), rows, limit, return_entry, "return_entry")
