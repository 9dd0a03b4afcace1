"""The types of columns, and the exact conversion between them and JSON.

Engines disagree about JSON: as an integer, 1.5 is 2 in one and an error in another. So no engine
converts values. The nodes do, and this file follows their rules for constants, writes and changes.
"""

from __future__ import annotations

import base64
import decimal
import functools
import json
import math
import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import date, datetime, timedelta, timezone
from typing import Any, Final

from .._errors import TypeMismatch
from .._values import show

#: The most digits of a decimal of 128 bits.
PRECISION_MAX: Final = 38
#: A message shows this many characters of a value.
SHOWN_CHARACTERS_MAX: Final = 60
EPOCH: Final = datetime(1970, 1, 1, tzinfo=timezone.utc)
MICROSECOND: Final = timedelta(microseconds=1)

#: What the conversions raise for a value of another type.
MISMATCHES: Final = (ValueError, ArithmeticError, RecursionError)

_DATE: Final = re.compile(r"\d{4}-\d\d-\d\d", re.ASCII)
_TIMESTAMP: Final = re.compile(
    r"(\d{4}-\d\d-\d\d)[Tt](\d\d:\d\d:\d\d)(?:\.(\d{1,6})0*)?([Zz]|[+-]\d\d:[0-5]\d)", re.ASCII
)
_DECIMAL: Final = re.compile(r"decimal\((\d{1,2}), ?(\d{1,2})\)", re.ASCII)
NOT_FINITE: Final = ("NaN", "Infinity", "-Infinity")


class Number(str):
    """A JSON number with all its digits."""

    __slots__ = ()


def _refuse(_constant: str) -> None:
    raise ValueError


#: Returns the value of a JSON text, whose numbers are `Number`. The last of equal members counts.
parse_json: Final = json.JSONDecoder(
    parse_int=Number, parse_float=Number, parse_constant=_refuse
).decode


def write_json(value: object) -> str:
    """The inverse of `parse_json`, without spaces."""
    if type(value) is Number:
        return str(value)
    if isinstance(value, dict):
        members = (f"{write_json(name)}:{write_json(item)}" for name, item in value.items())
        return "{" + ",".join(members) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(write_json, value)) + "]"
    return json.dumps(value, ensure_ascii=False)


def to_json(value: object) -> object:
    """Returns the stored form of a Python value. A time without a zone is in UTC."""
    if value is None or isinstance(value, (str, bool)):
        return value
    if isinstance(value, float) and not math.isfinite(value):
        return json.dumps(value)
    if isinstance(value, (int, float)):
        return Number(value)
    if isinstance(value, decimal.Decimal):
        return Number(f"{value:f}") if value.is_finite() else str(value)
    if isinstance(value, datetime):
        utc = value.astimezone(timezone.utc) if value.tzinfo else value
        return utc.replace(tzinfo=None).isoformat() + "Z"
    if isinstance(value, date):
        return value.isoformat()
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, (list, tuple)):
        return [to_json(item) for item in value]
    if isinstance(value, dict):
        return {name: to_json(item) for name, item in value.items()}
    raise TypeError(f"A {type(value).__name__} has no form in JSON. Convert it to text.")


def _decimal(precision: int, scale: int) -> Callable[[object], decimal.Decimal]:
    context = decimal.Context(precision, traps=[decimal.Inexact, decimal.InvalidOperation])
    unit = decimal.Decimal(f"1e-{scale}")

    def convert(value: object) -> decimal.Decimal:
        if type(value) is not Number:
            raise ValueError
        return context.quantize(decimal.Decimal(value, context), unit)

    return convert


_whole: Final = _decimal(19, 0)


def _int64(value: object) -> int:
    if type(value) is Number and len(value) < 19 and value.isdigit():
        return int(value)
    number = int(_whole(value))
    if not -(2**63) <= number < 2**63:
        raise ValueError
    return number


def _float64(value: object) -> float:
    if type(value) is Number and math.isfinite(number := float(value)):
        return number
    if type(value) is str and value in NOT_FINITE:
        return float(value)
    raise ValueError


def _digits(value: object) -> str:
    if type(value) is Number or value in NOT_FINITE:
        return str(value)
    raise ValueError


def _text(value: object) -> str:
    if type(value) is not str:
        raise ValueError
    if not value.isascii():
        # JSON can spell half of a surrogate pair, which is no text.
        value.encode()
    return value


def _bool(value: object) -> bool:
    if type(value) is not bool:
        raise ValueError
    return value


@functools.lru_cache(maxsize=1 << 14)
def _days(text: str) -> int:
    if not _DATE.fullmatch(text):
        raise ValueError
    return (date.fromisoformat(text) - EPOCH.date()).days


def _timestamp(value: object) -> int:
    match = _TIMESTAMP.fullmatch(_text(value))
    if match is None:
        raise ValueError
    day, time, fraction, zone = match.groups("")
    moment = datetime.fromisoformat(f"{day}T{time}{'+00:00' if zone in 'Zz' else zone}")
    return (moment.astimezone(timezone.utc) - EPOCH) // MICROSECOND + int(fraction.ljust(6, "0"))


def _local_timestamp(value: object) -> int:
    text = _text(value).replace(" ", "T")
    # Version 0.2.0 has stored the TIMESTAMP_NTZ of Spark with a Z.
    if text.endswith(("Z", "z")):
        return _timestamp(text)
    return _timestamp(text + {10: "T00:00:00Z", 16: ":00Z"}.get(len(text), "Z"))


def _bytes(value: object) -> bytes:
    data = base64.b64decode(_text(value), validate=True)
    if base64.b64encode(data).decode() != value:
        raise ValueError
    return data


_CONVERSIONS: Final[dict[str, Callable[[object], Any]]] = {
    "int64": _int64,
    "float64": _float64,
    "decimal": _digits,
    "text": _text,
    # Unlike str, bytes lowers only A to Z.
    "text_lower": lambda value: _text(value).encode().lower().decode(),
    "bool": _bool,
    "date": lambda value: _days(_text(value)),
    "timestamp": _timestamp,
    "timestamp_ntz": _local_timestamp,
    "bytes": _bytes,
    "json": lambda value: _text(write_json(value)),
}


@dataclass(frozen=True)
class Column:
    name: str
    type: str
    #: Whether the dots in the name may lead into nested values.
    is_path: bool = False
    #: Whether a node would take the name for a path into another column, although it is none.
    resembles_path: bool = False

    def __post_init__(self) -> None:
        if self.type not in _CONVERSIONS and self.digits is None:
            raise ValueError(
                f"The column {self.name!r} has the unknown type {self.type!r}. Use one of "
                f"{', '.join(_CONVERSIONS)}, or decimal(p,s) with s <= p <= {PRECISION_MAX}."
            )

    @property
    def fields(self) -> dict[str, str]:
        """The column in a request."""
        pointer = "/" + self.name.replace("~", "~0").replace("/", "~1")
        path = {"path": pointer} if self.resembles_path else {}
        return {"name": self.name, "type": self.type, **path}

    @property
    def is_text(self) -> bool:
        return self.type in ("text", "text_lower")

    @property
    def digits(self) -> tuple[int, int] | None:
        """The precision and the scale of `decimal(p,s)`."""
        match = _DECIMAL.fullmatch(self.type)
        precision, scale = map(int, match.groups()) if match else (0, 0)
        return (precision, scale) if max(scale, 1) <= precision <= PRECISION_MAX else None

    def conversion(self) -> Callable[[object], Any]:
        """Returns the function from a JSON value other than null to a value for Arrow: days or
        microseconds since 1970 for dates and times. It raises one of `MISMATCHES`."""
        digits = self.digits
        return _decimal(*digits) if digits else _CONVERSIONS[self.type]

    def mismatch(self, key: bytes, value: object) -> TypeMismatch:
        shown = "a nested value" if isinstance(value, (list, dict)) else write_json(value)
        shown = shown[:SHOWN_CHARACTERS_MAX].encode(errors="backslashreplace").decode()
        return mismatch(key, f"has {shown} in {self.name!r}, which is no {self.type}")


def mismatch(key: bytes, fact: str) -> TypeMismatch:
    error = TypeMismatch(
        f"The key {show(key)} {fact}. Correct the value or the schema, or read such values as "
        'NULL with invalid="null".',
        {"code": "type_mismatch"},
    )
    error.key = key
    return error
