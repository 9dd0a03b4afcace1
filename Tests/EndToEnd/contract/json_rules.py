"""What the prose of openapi.yaml demands of patches, inserts and comparisons of members."""

from typing import Any

from operation_fields import KEY_BYTES, STEPS
from twins import Wrong

KEY_DIGITS = 20


def judge_patch(op: str, patch: object) -> None:
    if patch is None or (op == "patch" and patch not in ([], STEPS)):
        raise Wrong("a patch is JSON, and its steps are those of RFC 6902")
    if op == "merge" and not isinstance(patch, dict):
        raise Wrong("a merge patch is an object")


def judge_creation(fields: dict[str, Any]) -> None:
    if "ttl_seconds" in fields and not fields.get("create"):
        raise Wrong("a patch gives an expiry only to a key that it creates")


def judge_prefix(prefix: bytes) -> None:
    if not prefix.endswith(b"/") or len(prefix) + KEY_DIGITS > KEY_BYTES:
        raise Wrong("a prefix ends with a slash, and leaves room for the digits")


def judge_member(raw: dict[str, Any]) -> None:
    op, value = raw.get("op"), raw.get("value_json")
    if raw.get("path") not in ("", "/n") or op is None:
        raise Wrong("a member has a JSON Pointer and an op")
    if raw.keys() - {"key", "key_base64", "path", "op", "value_json"}:
        raise Wrong("a member is compared with JSON, and with nothing else")
    if (value is None) != op.endswith("null"):
        raise Wrong("only is_null and not_null have no value")
    if op in ("lt", "le", "gt", "ge") and type(value) not in (int, float, str):
        raise Wrong("only numbers and strings have an order")
