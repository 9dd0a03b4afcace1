"""Turns the name of a table and the user's options into a checked query."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from .._client import Client
from .._errors import AccessDenied, KeyNotFound
from .._values import KeyRange
from .columns import Column
from .conditions import Where, find, parse
from .descriptions import describe, prefix_of
from .members import list_types, warn_of_missing
from .query import KEY, PATH_PARTS_MAX, VERSION, Query


@dataclass(frozen=True)
class Plan:
    name: str
    separator: str
    #: All columns that can be selected or compared.
    known: Mapping[str, Column]
    query: Query

    def narrowed(self, columns: Sequence[str] | None, where: Where = ()) -> Plan:
        query = self.query.restricted(parse(where, self.known))
        if columns is not None:
            if isinstance(columns, str) or len(set(columns)) != len(columns):
                raise ValueError('columns must be a list of different names, such as ["id"].')
            selected = tuple(find(self.known, name) for name in columns)
            query = dataclasses.replace(query, columns=selected)
        return dataclasses.replace(self, query=query)


def plan(
    client: Client, version: int, name: str, separator: str, schema: Mapping[str, str], invalid: str
) -> Plan:
    if invalid not in ("error", "null"):
        raise ValueError(f'invalid must be "error" or "null", not {invalid!r}.')
    prefix = prefix_of(name, separator)
    try:
        description = describe(client, prefix, version).document
    except AccessDenied as error:
        # A token may be allowed to read the rows, but not their description.
        if error.code != "permission_denied":
            raise
        description = None
    described = description["columns"] if description else []
    types = {**{column["name"]: column["type"] for column in described}, **schema}
    if description is None and not schema:
        types = list_types(client, version, prefix)
        if not types:
            raise KeyNotFound(
                f"No key below {prefix!r} has a JSON object with members. Check the name and its "
                'separator, or give the types, as in schema={"id": "int64"}.'
            )
    if any(column["name"] in (KEY, VERSION) for column in described):
        raise ValueError(f"The names {KEY} and {VERSION} are reserved. Rename the SQL column.")
    all_types = {**types, KEY: types.get(KEY, "text"), VERSION: types.get(VERSION, "int64")}
    if all_types[KEY] not in ("text", "bytes") or all_types[VERSION] != "int64":
        raise ValueError(f"{KEY} must be text or bytes, and {VERSION} must be int64.")
    fixed = {KEY, VERSION, *(column["name"] for column in described)}
    known: dict[str, Column] = {}
    for member, kind in all_types.items():
        has_dots = 0 < member.count(".") < PATH_PARTS_MAX
        if has_dots and member in fixed:
            is_below = any(member.startswith(f"{other}.") for other in fixed)
            known[member] = Column(member, kind, resembles_path=is_below)
        else:
            known[member] = Column(member, kind, is_path=has_dots)
    warn_of_missing(client, version, prefix, [known[each] for each in schema if each not in fixed])
    columns = tuple(known[member] for member in types)
    query = Query(KeyRange.of(prefix), version, columns, is_invalid_null=invalid == "null")
    return Plan(name, separator, known, query)
