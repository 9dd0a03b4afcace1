"""Runs the files *.test and *.test.xz of sqllogictest in the folder that SQLLOGICTEST names."""

import hashlib
import lzma
import os
import re
from pathlib import Path

import pytest

FOLDER = os.environ.get("SQLLOGICTEST")
MISSING = pytest.mark.skip(reason="set SQLLOGICTEST to a folder with files of sqllogictest")
FILES = sorted(Path(FOLDER).glob("*.test*")) if FOLDER else []


def records(path):
    """The lines of each record that applies to PostgreSQL."""
    data = path.read_bytes()
    text = (lzma.decompress(data) if path.suffix == ".xz" else data).decode()
    for record in re.split(r"\n\n+", text.replace("\r\n", "\n")):
        lines = [line for line in record.splitlines() if line and not line.startswith("#")]
        applies = True
        while lines and lines[0].startswith(("skipif", "onlyif")):
            condition, engine = lines.pop(0).split()[:2]
            applies &= (engine == "postgresql") == (condition == "onlyif")
        if lines and applies:
            yield lines


def render(value, kind):
    if value is None:
        return "NULL"
    if kind == "T":
        return value or "(empty)"
    return f"{float(value):.3f}" if kind == "R" else str(int(float(value)))


def check_query(sql, head, lines):
    _, kinds, order = [*head.split(), "nosort"][:3]
    end = lines.index("----") if "----" in lines else len(lines)
    query, expected = "\n".join(lines[:end]), lines[end + 1 :]
    rows = [list(map(render, row, kinds)) for row in sql.run(query)]
    values = [value for row in (sorted(rows) if order == "rowsort" else rows) for value in row]
    if order == "valuesort":
        values.sort()
    if expected and " values hashing to " in expected[0]:
        digest = hashlib.md5("".join(f"{value}\n" for value in values).encode()).hexdigest()
        values = [f"{len(values)} values hashing to {digest}"]
    assert values == expected, query


@pytest.mark.long
@pytest.mark.parametrize(
    "path", [pytest.param(p, id=p.name) for p in FILES] or [pytest.param(None, marks=MISSING)]
)
def test_expected_results(sql, path):
    queries = 0
    for head, *lines in records(path):
        if head == "halt":
            break
        if head == "statement ok":
            sql.run("\n".join(lines))
        elif head == "statement error":
            sql.error("\n".join(lines))
        elif not head.startswith("hash-threshold"):
            check_query(sql, head, lines)
            queries += 1
    assert queries > 0
