"""Keys, values and ranges, and their form in requests and responses."""

from __future__ import annotations

import base64
import enum
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

#: A key or a value. Text is stored as UTF-8.
Data = str | bytes | bytearray | memoryview
Json = dict[str, Any]

#: The largest key, in bytes.
KEY_BYTES_MAX: Final = 4096


class Unset(enum.Enum):
    """The default of a condition. It is not None, because a condition that is None by mistake
    must not turn into an unconditional write."""

    UNSET = enum.auto()


UNSET: Final = Unset.UNSET


def to_bytes(data: Data, name: str) -> bytes:
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, (bytes, bytearray, memoryview)):
        return bytes(data)
    raise TypeError(
        f"{name} must be str or bytes, not {type(data).__name__}. "
        "Convert it first, for example with str() or json.dumps()."
    )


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


def decode(document: Json, name: str) -> bytes:
    """Returns the bytes of `NAME` or `NAME_base64`, or no bytes if both are missing."""
    text: str | None = document.get(name)
    if text is None:
        return base64.b64decode(document.get(f"{name}_base64", ""))
    return text.encode()


def expiry(ttl: int | None) -> Json:
    return {} if ttl is None else {"ttl_seconds": to_integer(ttl, "ttl")}


def show(key: bytes) -> str:
    """Returns a key in quotes, for a message."""
    return repr(key.decode(errors="backslashreplace"))


@dataclass(frozen=True)
class Entry:
    """A key with its value. After a scan with `keys_only` the value is empty."""

    key: bytes
    value: bytes
    #: The version of the write. It is 0 for a write of the running transaction.
    version: int
    #: None if the value never expires, and for a write of the running transaction.
    expires_at: datetime | None = None

    @property
    def text(self) -> str:
        """The value as text. Raises `UnicodeDecodeError` if it is not UTF-8."""
        return self.value.decode()

    @property
    def key_text(self) -> str:
        """The key as text. Raises `UnicodeDecodeError` if it is not UTF-8."""
        return self.key.decode()


def entry_of(document: Json) -> Entry:
    time = document.get("expires_at")
    return Entry(
        decode(document, "key"),
        decode(document, "value"),
        int(document["version"]),
        datetime.fromisoformat(time.replace("Z", "+00:00")) if time else None,
    )


@dataclass(frozen=True)
class KeyRange:
    """The keys from `start` up to, but without `end`. An empty `end` means that there is none."""

    start: bytes = b""
    end: bytes = b""

    @staticmethod
    def of(prefix: Data | None, start: Data | None = None, end: Data | None = None) -> KeyRange:
        if prefix is None:
            first = b"" if start is None else to_bytes(start, "start")
            return KeyRange(first, b"" if end is None else to_bytes(end, "end"))
        if start is not None or end is not None:
            raise ValueError("Give a prefix, or start and end, but not both.")
        first = to_bytes(prefix, "prefix")
        stem = first.rstrip(b"\xff")
        return KeyRange(first, stem[:-1] + bytes([stem[-1] + 1]) if stem else b"")

    def __contains__(self, key: bytes) -> bool:
        return self.start <= key and (not self.end or key < self.end)

    @property
    def fields(self) -> Json:
        fields = encode("start", self.start) if self.start else {}
        return {**fields, **encode("end", self.end)} if self.end else fields
