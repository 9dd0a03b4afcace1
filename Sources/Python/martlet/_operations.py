"""The conditions and operations of `Client.txn` and `Client.batch`.

They are classes with keyword arguments instead of dictionaries, so that a misspelt name is an
error before anything is sent.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, NamedTuple, TypeVar, cast

from ._json import to_json_text
from ._queries import Matching
from ._values import (
    UNSET,
    Data,
    Entry,
    Json,
    KeyRange,
    Seconds,
    Unset,
    Value,
    decode,
    encode,
    entry_of,
    expiry,
    preconditions,
    to_flag,
    to_integer,
    to_value,
)

_T = TypeVar("_T")


class Compare:
    """One condition on one key, such as `Compare("seat/12", exists=False)`.

    `not_equal` is true for a missing key. The four comparisons of integers count a missing key as
    0, and are false for a value that is no integer.

    With `path`, a JSON Pointer, it compares a member: `Compare(key, path="/left", op="ge",
    value=1)`. The value is then any JSON, and a `str` is a string. `is_null` and `not_null` take
    none.

    `Compare(Matching(...), exists=False)` is true if no row matches.
    """

    def __init__(
        self,
        key: Data | Matching,
        *,
        exists: bool | Unset = UNSET,
        version: int | Unset = UNSET,
        value: object = UNSET,
        not_equal: Data | Unset = UNSET,
        less: int | Unset = UNSET,
        at_most: int | Unset = UNSET,
        greater: int | Unset = UNSET,
        at_least: int | Unset = UNSET,
        path: str | Unset = UNSET,
        op: str | Unset = UNSET,
    ) -> None:
        conditions: Json = {}
        member: Json = {}
        if path is not UNSET or op is not UNSET:
            if not isinstance(path, str) or not isinstance(op, str):
                raise TypeError('Give both path and op, such as path="/left" and op="ge".')
            conditions["path"], member["op"] = path, op
            if value is not UNSET:
                member["value"], value = to_json_text(value).decode(), UNSET
        if exists is not UNSET:
            conditions["exists"] = to_flag(exists, "exists")
        if version is not UNSET:
            conditions["version"] = str(to_integer(version, "version"))
        for name, data in {"value": value, "not_equal": not_equal}.items():
            if data is not UNSET:
                conditions.update(encode(name, cast(Data, data)))
        bounds = {"less": less, "at_most": at_most, "greater": greater, "at_least": at_least}
        for name, bound in bounds.items():
            if bound is not UNSET:
                conditions[name] = to_integer(bound, name)
        if len(conditions) != 1:
            raise TypeError(
                "Compare needs exactly one condition, such as exists=False. "
                "Use one Compare for each condition."
            )
        if isinstance(key, Matching) and conditions != {"exists": False}:
            raise TypeError(
                "Matching is compared only with exists=False. For the opposite, swap then and "
                "otherwise."
            )
        subject = key.fields if isinstance(key, Matching) else encode("key", key)
        self.fields: Json = {**subject, **conditions, **member}


class Operation:
    """The base of all operations."""

    writes: ClassVar[bool] = True
    fields: Json

    def result(self, document: Json) -> object:
        """Converts the node's result of this operation."""
        return None


class Get(Operation):
    """Reads a key. The result is its `Entry`, or None."""

    writes = False

    def __init__(self, key: Data) -> None:
        self.fields = {"op": "get", **encode("key", key)}

    def result(self, document: Json) -> Entry | None:
        return entry_of(document["entry"]) if document["found"] else None


class Scan(Operation):
    """Reads the first page of a range. The result is a pair: the entries, and whether there may
    be more."""

    writes = False

    def __init__(
        self,
        prefix: Data | None = None,
        *,
        start: Data | None = None,
        end: Data | None = None,
        limit: int = 1000,
        reverse: bool = False,
        keys_only: bool = False,
    ) -> None:
        options = {"limit": limit, "reverse": reverse, "keys_only": keys_only}
        self.fields = {"op": "scan", **KeyRange.of(prefix, start, end).fields, **options}

    def result(self, document: Json) -> tuple[list[Entry], bool]:
        return [entry_of(entry) for entry in document["entries"]], "next_cursor" in document


class Count(Operation):
    """Counts the keys of a range."""

    writes = False

    def __init__(
        self, prefix: Data | None = None, *, start: Data | None = None, end: Data | None = None
    ) -> None:
        self.fields = {"op": "count", **KeyRange.of(prefix, start, end).fields}

    def result(self, document: Json) -> int:
        return int(document["count"])


class Put(Operation):
    """Writes a value, which expires after `ttl` seconds if that is given.

    Only a batch takes `if_version` and `if_absent`. A transaction has `Compare` instead.
    """

    def __init__(
        self,
        key: Data,
        value: Value,
        *,
        ttl: Seconds | None = None,
        if_version: int | Unset = UNSET,
        if_absent: bool = False,
    ) -> None:
        data = encode("value", to_value(value)) | preconditions(if_version, if_absent)
        self.fields = {"op": "put", **encode("key", key), **data, **expiry(ttl)}


class Insert(Operation):
    """Stores a value under a new key, which is the result. The prefix ends with a slash."""

    def __init__(self, prefix: Data, value: Value, *, ttl: Seconds | None = None) -> None:
        data = encode("value", to_value(value))
        self.fields = {"op": "insert", **encode("prefix", prefix), **data, **expiry(ttl)}

    def result(self, document: Json) -> bytes:
        return decode(document, "key")


class _Change(Operation):
    """The common part of `Merge` and `Patch`."""

    def __init__(
        self, change: Json, key: Data, create: bool, ttl: Seconds | None, returns: bool
    ) -> None:
        flags = {"create": create, "return_entry": returns}
        options = {name: True for name, flag in flags.items() if to_flag(flag, name)} | expiry(ttl)
        if ttl is not None and not create:
            raise ValueError(
                "A patch keeps the expiry, so ttl applies only to a key that it creates. Add "
                "create=True, or change the expiry with touch."
            )
        self.fields = {**change, **encode("key", key), **options}

    def result(self, document: Json) -> Entry | None:
        return entry_of(document["entry"]) if "entry" in document else None


class Merge(_Change):
    """Sets members of a JSON value, and removes those that are None (RFC 7396).

    The key keeps its expiry. With `create`, a missing one starts as `{}` and gets `ttl`. With
    `return_entry`, the result is the new `Entry`. Only a batch takes `if_version`.
    """

    def __init__(
        self,
        key: Data,
        members: Mapping[str, Any],
        *,
        create: bool = False,
        ttl: Seconds | None = None,
        if_version: int | Unset = UNSET,
        return_entry: bool = False,
    ) -> None:
        change = merge_fields(members) | preconditions(if_version)
        super().__init__(change, key, create, ttl, return_entry)


class Patch(_Change):
    """Applies all steps to a JSON value, or none (RFC 6902). The options are those of `Merge`."""

    def __init__(
        self,
        key: Data,
        steps: Sequence[Json],
        *,
        create: bool = False,
        ttl: Seconds | None = None,
        if_version: int | Unset = UNSET,
        return_entry: bool = False,
    ) -> None:
        change = patch_fields(steps) | preconditions(if_version)
        super().__init__(change, key, create, ttl, return_entry)


class Delete(Operation):
    """Deletes a key, if it has a value. Only a batch takes `if_version`."""

    def __init__(self, key: Data, *, if_version: int | Unset = UNSET) -> None:
        self.fields = {"op": "delete", **encode("key", key), **preconditions(if_version)}


class DeleteRange(Operation):
    """Deletes the keys of a range. The result is their number."""

    def __init__(
        self, prefix: Data | None = None, *, start: Data | None = None, end: Data | None = None
    ) -> None:
        self.range = KeyRange.bounded(prefix, start, end)
        self.fields = {"op": "delete_range", **self.range.fields}

    def result(self, document: Json) -> int:
        return int(document["count"])


class Increment(Operation):
    """Adds to an integer. A missing key counts as 0, and gets `ttl`. The result is the sum."""

    def __init__(self, key: Data, delta: int = 1, *, ttl: Seconds | None = None) -> None:
        delta = to_integer(delta, "delta")
        self.fields = {"op": "increment", **encode("key", key), "delta": delta, **expiry(ttl)}

    def result(self, document: Json) -> int:
        return int(document["value"])


class Touch(Operation):
    """Lets a value expire in `ttl` seconds, or never with None. The result is whether it exists."""

    def __init__(self, key: Data, *, ttl: Seconds | None) -> None:
        self.fields = {"op": "touch", **encode("key", key), **(expiry(ttl) or {"persist": True})}

    def result(self, document: Json) -> bool:
        return bool(document.get("found", True))


class Inserted(NamedTuple):
    """The outcome of `Client.insert`."""

    key: bytes
    version: int

    @property
    def key_text(self) -> str:
        """The key as text. Raises `UnicodeDecodeError` if it is not UTF-8."""
        return self.key.decode()


class _VersionAndEntry(NamedTuple):
    version: int
    #: With `return_entry`, the new entry.
    entry: Entry | None


class Patched(_VersionAndEntry):
    """The outcome of `Client.merge` and `Client.patch`. It unpacks as `version` and `entry`."""

    #: Always None, because a node refuses a mistaken patch.
    hint: str | None = None


@dataclass(frozen=True)
class TxnResult:
    """The outcome of `Client.txn`. It is true if all conditions were true."""

    succeeded: bool
    #: One result for each operation of the branch that ran.
    results: list[Any]
    version: int
    #: The index of the first false condition.
    failed_compare: int | None

    def __bool__(self) -> bool:
        return self.succeeded


def merge_fields(members: Mapping[str, Any]) -> Json:
    # By the RFC, any other value would replace the whole document.
    if not isinstance(members, Mapping):
        raise TypeError("A merge needs a dict. Give a list of steps to a patch.")
    return {"op": "merge", **encode("value", to_value(dict(members)))}


def patch_fields(steps: Sequence[Json]) -> Json:
    if not isinstance(steps, (list, tuple)):
        raise TypeError("A patch needs a list of steps. Give a dict to a merge.")
    return {"op": "patch", **encode("value", to_value(list(steps)))}


def all_of(items: Iterable[_T], kind: type[_T], name: str, example: str) -> list[_T]:
    listed = list(items)
    for item in listed:
        if not isinstance(item, kind):
            raise TypeError(f"{name} takes objects such as {example}, not {type(item).__name__}.")
    return listed
