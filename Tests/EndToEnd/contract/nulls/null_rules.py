"""What openapi.yaml promises for a null, empty or absent argument.

The exceptions are read from its introduction, so the test judges by the text that users read.
"""

import enum
import re

from check_exchanges import Contract
from document import DOCUMENT, Json


def listed(beginning: str) -> set[str]:
    """The names in the first sentence of an item of the introduction."""
    (sentence,) = re.findall(rf"(?s)- {beginning} (.*?)\.\s", DOCUMENT["info"]["description"])
    return set(re.findall("`(.*?)`", sentence))


CONDITIONS = listed("Null is refused in")
EMPTY_IS_ABSENT = listed("Empty means absent in")
EMPTY_IS_A_VALUE = listed("Empty is a value of its own in")
EMPTY_MATCHES_NOTHING = listed("Empty matches nothing in")


class Meaning(enum.Enum):
    ABSENT = "mean the same as its absence"
    VALUE = "be a value of its own"
    NO_MATCH = "match nothing"
    REFUSED = "be refused"


def plain(name: str) -> str:
    return name.removesuffix("_base64")


def json_body(operation: Json) -> Json:
    return operation.get("requestBody", {}).get("content", {}).get("application/json", {})


def body_schema(operation: Json) -> Json:
    """It is empty if the body is missing, a value or a patch."""
    return json_body(operation).get("schema", {})


def meaning_of_null(name: str, fields: Json, schema: Json) -> Meaning:
    """A sample has each condition that its operation can have."""
    given = set(map(plain, fields))
    if plain(name) in CONDITIONS and (plain(name) in given or "op" not in fields):
        return Meaning.REFUSED
    deletes = schema["title"] in ("RawRangeDeletion", "Undo") or fields.get("op") == "delete_range"
    selects_rows = schema["title"] == "KvComparison" or "matching" in fields
    if (deletes or selects_rows) and name in fields and plain(name) in ("start", "end"):
        return Meaning.REFUSED
    return Meaning.REFUSED if name in schema.get("required", []) else Meaning.ABSENT


def meaning_of_empty(name: str, empty: object, schema: Json, owner: str) -> Meaning:
    if not Contract.validator(schema).is_valid(empty):
        return Meaning.REFUSED
    if name in EMPTY_MATCHES_NOTHING:
        return Meaning.NO_MATCH
    if EMPTY_IS_A_VALUE & {plain(name), f"{owner}.{plain(name)}"}:
        return Meaning.VALUE
    return Meaning.ABSENT if plain(name) in EMPTY_IS_ABSENT or empty == [] else Meaning.REFUSED
