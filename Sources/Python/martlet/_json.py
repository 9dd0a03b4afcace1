"""Reads and writes the JSON of values, so that a number that is only passed on keeps its digits."""

from __future__ import annotations

import contextlib
import json
import marshal
import sys
import uuid
from datetime import date, datetime, timezone
from decimal import Decimal, InvalidOperation
from typing import Any, Final

_ENCODER: Final = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=False)


class LongFloat(float):
    """A number of JSON that a `float` would round.

    It calculates and compares as the nearest `float`, and is shown and stored with its `text`.
    """

    #: Empty if a library has made this number from the type of another one.
    text = ""

    def __repr__(self) -> str:
        return self.text or super().__repr__()


def _read_fraction(text: str) -> float:
    nearest = float(text)
    is_short = len(text) <= sys.float_info.dig and "e" not in text and "E" not in text
    if is_short or repr(nearest) == text:
        return nearest
    # An exponent that even `Decimal` refuses is beyond the range of a `float`.
    with contextlib.suppress(InvalidOperation):
        if Decimal(repr(nearest)) == Decimal(text):
            return nearest
    number = LongFloat(text)
    number.text = text
    return number


_DECODER: Final = json.JSONDecoder(parse_float=_read_fraction)


def from_json_text(text: str, options: dict[str, Any]) -> Any:
    """`options` are those of `json.loads`."""
    if not options:
        return _DECODER.decode(text)
    return json.loads(text, **{"parse_float": _read_fraction, **options})


def to_json_text(value: object) -> bytes:
    try:
        text = _ENCODER.encode(value) if _is_plain(value) else _encode_with_digits(value)
    except RecursionError:
        raise ValueError("The value has a cycle, or too many levels. Flatten it.") from None
    except (TypeError, ValueError) as error:
        raise type(error)(f"The value is no JSON: {error}. Convert this part first.") from None
    # Half of a surrogate pair has no UTF-8. This gives it the escape from which it was read.
    return text.encode(errors="backslashreplace")


def _is_plain(value: object) -> bool:
    """Whether a value has only built-in types, and no subclass of them.

    `json` has no hook for a subclass of `float`, and a search in Python would take longer than the
    encoding. `marshal` refuses all other types in a fraction of that time.
    """
    try:
        marshal.dumps(value)  # type: ignore[arg-type]
    except ValueError:
        return False
    return True


def _encode_with_digits(value: object) -> str:
    # `json` cannot write given digits, so they pass as a string between marks that no value has.
    mark = uuid.uuid4().hex

    def convert(part: object) -> object:
        if isinstance(part, dict):
            return {name: convert(member) for name, member in part.items()}
        if isinstance(part, (list, tuple)):
            return [convert(element) for element in part]
        if isinstance(part, Decimal) and not part.is_finite():
            raise TypeError(f"it contains {part!r}")
        if isinstance(part, Decimal) or (isinstance(part, LongFloat) and part.text):
            return f"{mark}{part}{mark}"
        return _time_text(part) if isinstance(part, date) else part

    return _ENCODER.encode(convert(value)).replace(f'"{mark}', "").replace(f'{mark}"', "")


def _time_text(time: date) -> str:
    """Times are in UTC and have six digits after the second, so that they sort as text."""
    if not isinstance(time, datetime):
        return time.isoformat()
    if time.utcoffset() is None:
        raise TypeError("it contains a datetime without a zone, to which astimezone() adds one")
    return time.astimezone(timezone.utc).isoformat(timespec="microseconds").replace("+00:00", "Z")
