"""Generates the manual's pages on routes and error codes, for make/openapi-json.

The routes come from openapi.yaml. That file has no closed list of codes, because a new code would
break generated clients. So the codes come from the switches with which a node explains them. A test
of the contract compares the page with a running node.
"""

import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Node = dict[str, Any]
PROBLEMS = Path("Sources/Node/API/Problems")

ROUTES_HEAD = """\
<!-- Generated from openapi.yaml by `make openapi`. Do not edit. -->
# Routes

This page lists every request of the HTTP API. The types, defaults and responses are in
[openapi.yaml](../../openapi.yaml), which each node also serves. Failures have an
[error code](errors.md), and [some rules](#rules-for-all-requests) apply to all requests."""

ERRORS_HEAD = """\
<!-- Generated from openapi.yaml and Sources/Node/API/Problems by `make openapi`. Do not edit. -->
# Error codes

Every error is a JSON document. Its `code` is stable, and its `detail` is a text for people.

```json
{example}
```

`retry` says what a program should do next:

- `same_request`: Send the request again after the seconds in `Retry-After`.
- `new_transaction`: Read again, and begin a new transaction.
- `no`: Do not repeat the request automatically.

The table has the usual value, but the one in the response counts. For example, `outcome_unknown`
[can be repeated](../applications/transactions.md#outcomes-and-retries)
if the request had an `Idempotency-Key`.
Later releases may add codes. A node explains each of its own at `/problems/CODE`."""


def table(titles: list[str], rows: list[list[str]]) -> str:
    def line(cells: list[str]) -> str:
        texts = (" ".join(cell.split()).replace("|", r"\|") for cell in cells)
        return f"| {' | '.join(texts)} |"

    return "\n".join([line(titles), "|" + "---|" * len(titles), *map(line, rows)])


def resolve(document: Node, node: Node) -> Node:
    if "$ref" not in node:
        return node
    kind, name = node["$ref"].split("/")[-2:]
    return resolve(document, document["components"][kind][name])


def listing(title: str, is_required: dict[str, bool]) -> Iterator[str]:
    names = [f"`{name}`" + (" (required)" if is_required[name] else "") for name in is_required]
    if names:
        yield f"- {title}: {', '.join(names)}"


def inputs(document: Node, operation: Node) -> Iterator[str]:
    parameters = [resolve(document, each) for each in operation.get("parameters", [])]
    for place, title in ("query", "Parameters"), ("header", "Headers"):
        found = [each for each in parameters if each["in"] == place]
        yield from listing(title, {each["name"]: each.get("required", False) for each in found})
    for media_type, body in operation.get("requestBody", {}).get("content", {}).items():
        schema = resolve(document, body["schema"])
        if "properties" not in schema:
            yield f"- Body: `{media_type}`"
            continue
        required = schema.get("required", [])
        yield from listing("JSON body", {name: name in required for name in schema["properties"]})
        example = body.get("example", schema["example"])
        yield f"- Example: `{json.dumps(example, ensure_ascii=False, separators=(',', ':'))}`"


def link(heading: str) -> str:
    anchor = re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-")
    return f"[{heading}](#{anchor})"


def routes(document: Node) -> Iterator[str]:
    operations = {
        f"`{method.upper()} {path}`": operation
        for tag in document["tags"]
        for path, methods in document["paths"].items()
        for method, operation in methods.items()
        if tag["name"] in operation["tags"]
    }
    links = {operation["operationId"]: link(name) for name, operation in operations.items()}

    def link_operation(word: re.Match[str]) -> str:
        """A description names other operations by their ids, which this page does not show."""
        return links.get(word[0], word[0])

    yield ROUTES_HEAD
    for tag in document["tags"]:
        names = [name for name in operations if tag["name"] in operations[name]["tags"]]
        yield f"## {tag['name']}"
        yield tag["description"]
        rows = [[link(name), operations[name]["summary"]] for name in names]
        yield table(["request", "purpose"], rows)
    yield "## Rules for all requests"
    yield document["info"]["description"]
    yield "## The requests in detail"
    for name, operation in operations.items():
        yield f"### {name}"
        yield f"{operation['summary']}."
        yield re.sub(r"\b[a-z]+[A-Z]\w+", link_operation, operation.get("description", ""))
        yield "\n".join(inputs(document, operation))


def switch(source: str, variable: str, cases: list[str]) -> dict[str, str]:
    """The result of a property of ProblemCode for each case: a number, or joined strings."""
    body = source.partition(f"package var {variable}:")[2].partition("\n    }")[0]
    string = r'"(?:[^"\\]|\\["\\])*"'
    branch = rf"case ([.\w,\s]+):\s*(\d+|{string}(?:\s*\+ {string})*)\s*(?=case |//|}})"
    results: dict[str, str] = {}
    for names, value in re.findall(branch, body):
        text = "".join(map(json.loads, re.findall(string, value))) or value
        results |= dict.fromkeys(re.findall(r"\w+", names), text)
    if missing := [case for case in cases if case not in results]:
        sys.exit(f"{PROBLEMS}: write the {variable} of {', '.join(missing)} with literals only")
    return results


def errors(document: Node) -> Iterator[str]:
    files = PROBLEMS / "Problem.swift", PROBLEMS / "ProblemAdvice.swift"
    source = "".join(file.read_text("utf-8") for file in files)
    declared = re.findall(r'(?m)^    case `?(\w+)`?(?: = "(\w+)")?$', source)
    codes = {case: code or case for case, code in declared}
    status, retry, advice = (
        switch(source, variable, list(codes)) for variable in ("status", "retry", "advice"))
    problem = document["components"]["schemas"]["Problem"]
    yield ERRORS_HEAD.format(example=json.dumps(problem["example"], indent=2))
    yield table(["status", "code", "retry", "meaning"], sorted(
        [status[case], f"`{code}`", f"`{retry[case]}`", advice[case].replace("*", r"\*")]
        for case, code in codes.items()))
    yield "## Further fields"
    yield table(["field", "content"], [
        [f"`{name}`", field["description"]]
        for name, field in problem["properties"].items()
        if name not in problem["required"] and "description" in field])


def pages(document: Node) -> dict[str, str]:
    """The text of each page by its path."""
    parts = {
        "docs/reference/routes.md": routes(document),
        "docs/reference/errors.md": errors(document),
    }
    return {
        path: "\n\n".join(each.strip() for each in paragraphs if each) + "\n"
        for path, paragraphs in parts.items()
    }
