"""The descriptions of SQL tables, which are stored under `SCHEMA/.tables/NAME`."""

from __future__ import annotations

import json
from dataclasses import dataclass
from typing import Final

from .._client import Client
from .._errors import InvalidRequest, Unavailable
from .._operations import Compare
from .._values import Json

#: The formats that this package understands. Format 2 always has a layout. The later ones only add
#: kinds of indexes and of checks, and the package writes no table with an index or a check.
FORMATS: Final = (1, 3, 4, 5)


@dataclass(frozen=True)
class Description:
    #: None if the table has no description.
    document: Json | None
    #: True as long as the description is the same, or still missing.
    unchanged: tuple[Compare, ...]


def prefix_of(table: str, separator: str) -> str:
    if not table.rstrip("/"):
        raise ValueError('The name of a table is the prefix of its keys, such as "shop/orders".')
    return table.removesuffix(separator) + separator


def describe(client: Client, prefix: str, at: int | None = None) -> Description:
    if not prefix.endswith("/"):
        return Description(None, ())
    table = prefix[:-1]
    schema, _, name = table.rpartition("/")
    key = f"{schema}/.tables/{name}"
    entry = client.get(key, at=at)
    if entry is None:
        return Description(None, (Compare(key, exists=False),))
    try:
        document = json.loads(entry.value)
    except ValueError:
        document = None
    if isinstance(document, dict) and "layout" in document:
        raise InvalidRequest(
            f"Since a migration, the keys or members of {table!r} differ from its definition. "
            "Run VACUUM FULL for this table in PostgreSQL, and take a new snapshot."
        )
    if not isinstance(document, dict) or document.get("format") not in FORMATS:
        raise InvalidRequest(
            f"{key!r} is no table description that this package knows. Upgrade the package "
            "martlet, or delete this key if it does not belong to a SQL table."
        )
    if document["state"] != "ready":
        raise Unavailable(
            f"The table {table!r} is being dropped or truncated. Try again with a new snapshot."
        )
    return Description(document, (Compare(key, version=entry.version),))
