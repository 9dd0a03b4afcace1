"""Writes numbered rows below `r/`, and queries them with the work that this takes."""

import json
import re
from dataclasses import dataclass, field

import pytest


@dataclass
class Answer:
    rows: list = field(default_factory=list)
    indexes: list = field(default_factory=list)
    scanned: int = 0
    work: int = 0


def key(number):
    return f"r/{number:06}"


def write(node, values):
    """Takes pairs of a number and a value. None deletes the key."""
    ops = [
        {"key": key(number)}
        | ({"op": "delete"} if value is None else {"op": "put", "value": json.dumps(value)})
        for number, value in values
    ]
    for first in range(0, len(ops), 2000):
        version = node.succeed("POST", "/v1/txn", {"then": ops[first : first + 2000]})["version"]
    return version


def read_pages(node, body, limit=None):
    """Follows the cursors until it has `limit` rows."""
    answer, body = Answer(), dict(body)
    for _ in range(100):
        if limit:
            body["limit"] = limit - len(answer.rows)
        response = node.send("POST", "/v1/query", body, {"Martlet-Timing": "true"})
        assert response.status == 200, (body, response)
        page = response.json()
        answer.rows += page["rows"]
        answer.indexes.append(page.get("index"))
        answer.scanned += page["scanned"]
        answer.work += int(re.search(r"work;desc=(\d+)", response.headers["Server-Timing"])[1])
        if not page.get("next_cursor") or len(answer.rows) == limit:
            return answer
        body["cursor"] = page["next_cursor"]
    pytest.fail(f"{body} has no last page")
