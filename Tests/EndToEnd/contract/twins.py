# Decodes the pairs `X` and `X_base64` of a request, and its nulls, for schemathesis_hooks.py.
import base64
import binascii
import json
import re

from operation_fields import TWINS


class Wrong(Exception):
    """The rule that a request breaks."""


def decoded(fields):
    """The fields with each pair of twins as one, in bytes."""
    result = dict(fields)
    if (embedded := result.pop("value_json", None)) is not None:
        if result.get("value") is not None:
            raise Wrong("a value has one form")
        result["value"] = json.dumps(embedded)
    for name in TWINS:
        encoded = result.pop(f"{name}_base64", None)
        text = result.pop(name, None)
        if encoded is not None and text is not None:
            raise Wrong("of a pair of twins a request gives one")
        if text is not None:
            try:
                result[name] = str(text).encode()
            except UnicodeEncodeError:
                raise Wrong("a lone surrogate is no text") from None
        elif encoded is not None:
            result[name] = from_base64(str(encoded))
    return result


def from_base64(text):
    standard = text.replace("-", "+").replace("_", "/")
    stripped = standard.rstrip("=")
    if re.search(r"[^A-Za-z0-9+/]", stripped) or len(stripped) % 4 == 1:
        raise Wrong("X_base64 is base64")
    if stripped != standard and len(standard) % 4:
        raise Wrong("padding is whole or absent")
    try:
        data = base64.b64decode(stripped + "=" * (-len(stripped) % 4))
    except binascii.Error:
        raise Wrong("X_base64 is base64") from None
    if base64.b64encode(data).decode().rstrip("=") != stripped:
        raise Wrong("the unused bits of base64 are zero")
    return data


def without_nulls(data):
    if isinstance(data, dict):
        return {name: without_nulls(value) for name, value in data.items() if value is not None}
    return [without_nulls(value) for value in data] if isinstance(data, list) else data
