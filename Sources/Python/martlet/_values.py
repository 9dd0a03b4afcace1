"""Keys, values and ranges, and their form in requests and responses."""

from __future__ import annotations

import base64
import enum
import math
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Final

from ._json import from_json_text, to_json_text

#: A key or a value. Text is stored as UTF-8.
Data = str | bytes | bytearray | memoryview
#: A value. A dictionary or a list is stored as JSON.
Value = Data | dict[str, Any] | list[Any]
#: A period in whole seconds. A `timedelta` is rounded up.
Seconds = int | timedelta
Json = dict[str, Any]

#: The largest key, in bytes.
KEY_BYTES_MAX: Final = 4096
#: A version is the cluster's time in milliseconds, followed by a counter of so many bits.
COUNTER_BITS: Final = 18


class Unset(enum.Enum):
    """The default of a condition or a secret. It is not None, because one that is None by mistake
    must not turn into an unconditional write, or into the secret of the process."""

    UNSET = enum.auto()


class Keep(enum.Enum):
    """The `ttl` of a write that keeps the expiry of the key."""

    KEEP = enum.auto()


UNSET: Final = Unset.UNSET
KEEP: Final = Keep.KEEP


def to_bytes(data: Data, name: str) -> bytes:
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, (bytes, bytearray, memoryview)):
        return bytes(data)
    raise TypeError(
        f"{name} must be str or bytes, not {type(data).__name__}. "
        "Convert it first, for example with str() or json.dumps()."
    )


def to_value(value: Value) -> bytes:
    return to_json_text(value) if isinstance(value, (dict, list)) else to_bytes(value, "value")


def to_seconds(period: object, name: str) -> int:
    if isinstance(period, timedelta):
        return math.ceil(period.total_seconds())
    if period is KEEP:
        raise TypeError("Only the method put of a client or of a transaction takes KEEP. Use that.")
    if not isinstance(period, int) or isinstance(period, bool):
        raise TypeError(f"{name} must be an int or a timedelta, not {type(period).__name__}.")
    return period


def to_fraction(period: float | timedelta) -> float:
    return period.total_seconds() if isinstance(period, timedelta) else period


def time_of(version: int) -> float:
    """Returns the cluster's time at a version, in seconds since 1970."""
    return (version >> COUNTER_BITS) / 1000


def to_integer(number: object, name: str) -> int:
    if not isinstance(number, int) or isinstance(number, bool):
        raise TypeError(f"{name} must be an int, not {type(number).__name__}.")
    return number


def to_flag(flag: object, name: str) -> bool:
    if not isinstance(flag, bool):
        raise TypeError(f"{name} must be True or False, not {type(flag).__name__}.")
    return flag


def encode(name: str, data: Data) -> Json:
    """Returns the field `NAME_base64`, which is valid for all bytes, in a body and in a URL."""
    return {f"{name}_base64": base64.urlsafe_b64encode(to_bytes(data, name)).decode().rstrip("=")}


def encode_prefix(prefix: Data) -> Json:
    """Returns the prefix of a definition. A node refuses a `{variable}` only if it gets text."""
    return {"prefix": prefix} if isinstance(prefix, str) else encode("prefix", prefix)


def decode(document: Json, name: str) -> bytes:
    """Returns the bytes of `NAME` or `NAME_base64`, or no bytes if both are missing."""
    text: str | None = document.get(name)
    if text is None:
        return base64.b64decode(document.get(f"{name}_base64", ""))
    return text.encode()


def expiry(ttl: Seconds | None) -> Json:
    return {} if ttl is None else {"ttl_seconds": to_seconds(ttl, "ttl")}


def preconditions(if_version: int | Unset, if_absent: bool = False) -> Json:
    fields: Json = {"if_absent": True} if to_flag(if_absent, "if_absent") else {}
    if if_version is not UNSET:
        fields["if_version"] = str(to_integer(if_version, "if_version"))
    return fields


def show(key: bytes) -> str:
    """Returns a key in quotes, for a message."""
    return repr(key.decode(errors="backslashreplace"))


class Decoding:
    """The forms of a key and its value other than bytes."""

    key: bytes
    value: bytes

    @property
    def text(self) -> str:
        """The value as text. Raises `UnicodeDecodeError` if it is not UTF-8."""
        return self.value.decode()

    @property
    def key_text(self) -> str:
        """The key as text. Raises `UnicodeDecodeError` if it is not UTF-8."""
        return self.key.decode()

    def json(self, **options: Any) -> Any:
        """Parses the value with the options of `json.loads`, or raises `ValueError`.

        A number that a `float` would round is a `LongFloat`, which is written back unchanged.
        """
        try:
            return from_json_text(self.text, options)
        except ValueError as error:
            raise ValueError(
                f"The value of {show(self.key)} is no JSON: {error}. Read it as text or value."
            ) from error


@dataclass(frozen=True)
class Entry(Decoding):
    """A key with its value. After a scan with `keys_only` the value is empty."""

    key: bytes
    value: bytes
    #: The version of the write. It is 0 for a write of the running transaction.
    version: int
    #: None if the value never expires, and for a write of the running transaction.
    expires_at: datetime | None = None


@dataclass(frozen=True)
class Page:
    """A part of a listing. All its pages show one version, unless `at` is `"latest"`."""

    entries: list[Entry]
    #: Continues the listing, also in another process. It is None on the last page.
    cursor: str | None
    version: int


def entry_of(document: Json) -> Entry:
    time = document.get("expires_at")
    return Entry(
        decode(document, "key"),
        decode(document, "value"),
        int(document.get("version", 0)),
        datetime.fromisoformat(time.replace("Z", "+00:00")) if time else None,
    )


@dataclass(frozen=True)
class KeyRange:
    """The keys from `start` up to, but without `end`. An empty `end` means that there is none."""

    start: bytes = b""
    end: bytes = b""

    @staticmethod
    def of(prefix: Data | None, start: Data | None = None, end: Data | None = None) -> KeyRange:
        """With a prefix, `start` and `end` select a part of its keys."""
        first = b"" if start is None else to_bytes(start, "start")
        last = b"" if end is None else to_bytes(end, "end")
        if prefix is None:
            return KeyRange(first, last)
        least = to_bytes(prefix, "prefix")
        stem = least.rstrip(b"\xff")
        border = stem[:-1] + bytes([stem[-1] + 1]) if stem else b""
        first, last = max(first, least), min(last or border, border or last)
        # A node refuses an end before the start.
        return KeyRange(min(first, last or first), last)

    @staticmethod
    def bounded(prefix: Data | None, start: Data | None, end: Data | None) -> KeyRange:
        """The range of a write. An empty variable must not widen it to the first or the last of
        all keys."""
        keys = KeyRange.of(prefix, start, end)
        has_empty_bound = any(bound is not None and not bound for bound in (prefix, start, end))
        if has_empty_bound or not (prefix or (start and end)):
            raise ValueError("Give a prefix, or both start and end. They must not be empty.")
        return keys

    def through(self, key: bytes, reverse: bool) -> KeyRange:
        """Returns the part that a scan has passed when it reaches one of the keys."""
        if reverse:
            return KeyRange(key, self.end)
        # A bound is no longer than a key, and no key begins with one of the greatest length.
        following = key + b"\0" if len(key) < KEY_BYTES_MAX else KeyRange.of(key).end
        return KeyRange(self.start, following)

    def __contains__(self, key: bytes) -> bool:
        return self.start <= key and (not self.end or key < self.end)

    @property
    def fields(self) -> Json:
        fields = encode("start", self.start) if self.start else {}
        return {**fields, **encode("end", self.end)} if self.end else fields
