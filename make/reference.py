"""Generates the manual's pages on routes and error codes, for make/openapi-json.

The routes come from openapi.yaml. That file has no closed list of codes, because a new code would
break generated clients. So the codes come from the switches with which a node explains them. A test
of the contract compares the page with a running node.
"""

import json
import re
import sys
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

Node = dict[str, Any]
PROBLEMS = Path("Sources/Node/API/Problems")
# Applications use these requests. The responses of the others are long, or resemble theirs.
TAGS_WITH_RESPONSES = ("KV", "Transactions")

ROUTES_HEAD = """\
<!-- Generated from openapi.yaml by `make openapi`. Do not edit. -->
# Routes

A parameter or header is explained at its request, or else [below](#common-parameters). Switches are
false by default. [The general rules](#rules-for-all-requests) cover HEAD, `pretty`, `timeout_ms`
and base64. See also the [error codes](errors.md), and [openapi.yaml](../../openapi.yaml)
for all fields."""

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


def link(heading: str, text: str = "") -> str:
    anchor = re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-")
    return f"[{text or heading}](#{anchor})"


def is_listed(name: str, names: Iterable[str]) -> bool:
    """The rules for all requests explain the others."""
    return name not in ("pretty", "timeout_ms", *(f"{each}_base64" for each in names))


def label(name: str, is_required: bool) -> str:
    return f"`{name}`" + (" (required)" if is_required else "")


class Routes:
    """The page explains each meaning of a parameter once."""

    def __init__(self, document: Node) -> None:
        self.document = document
        self.operations = {
            f"`{method.upper()} {path}`": operation
            for path, methods in document["paths"].items()
            for method, operation in methods.items()
            if method != "head"
        }
        self.links = {each["operationId"]: link(name) for name, each in self.operations.items()}
        uses = Counter(pair for each in self.operations.values() for pair in self.parameters(each))
        # The most frequent meaning of each name that several requests share.
        self.common = dict(pair for pair, count in reversed(uses.most_common()) if count > 1)
        # The request that explains each of the other meanings.
        self.places: dict[tuple[str, str], str] = {}

    def linked(self, text: str) -> str:
        """A description names other operations by their ids, which this page does not show."""
        return re.sub(r"(`?)\b([a-z]+[A-Z]\w+)\1", lambda it: self.links.get(it[2], it[0]), text)

    def parameters(self, operation: Node) -> Iterator[tuple[str, str]]:
        """The label and the meaning of each parameter of the query, and of each header."""
        found = [resolve(self.document, each) for each in operation.get("parameters", [])]
        names = [each["name"] for each in found]
        for each in found:
            if each["in"] == "path" or not is_listed(each["name"], names):
                continue
            if "description" not in each:
                sys.exit(f"openapi.yaml: describe {each['name']} of {operation['operationId']}")
            meaning = " ".join(each["description"].split()).replace("; false by default", "")
            yield label(each["name"], each.get("required", False)), self.linked(meaning)

    def inputs(self, request: str) -> Iterator[str]:
        known: list[str] = []
        own: list[str] = []
        for name, meaning in self.parameters(self.operations[request]):
            if self.common.get(name) == meaning:
                known.append(name)
            elif (place := self.places.setdefault((name, meaning), request)) != request:
                known.append(link(place, name))
            else:
                own.append(f"- {name}: {meaning}")
        if known:
            yield f"Parameters: {', '.join(known)}\n"
        yield from own

    def bodies(self, request: str) -> Iterator[str]:
        operation = self.operations[request]
        for media_type, body in operation.get("requestBody", {}).get("content", {}).items():
            schema = resolve(self.document, body["schema"])
            if "properties" not in schema:
                yield f"- Body: `{media_type}`"
                continue
            names, required = schema["properties"], schema.get("required", [])
            fields = (label(name, name in required) for name in names if is_listed(name, names))
            example = compact(body.get("example", schema["example"]))
            yield f"- Body: {', '.join(fields)}. Example: {example}"
        response = resolve(self.document, operation["responses"].get("200", {}))
        body = response.get("content", {}).get("application/json")
        # A commit and a rollback share a schema, whose example fits neither.
        if body and operation["tags"][0] in TAGS_WITH_RESPONSES and "{txn_id}" not in request:
            schema = resolve(self.document, body["schema"])
            if example := body.get("example", schema.get("example")):
                yield f"- Response: {compact(example)}"

    def paragraphs(self) -> Iterator[str]:
        yield ROUTES_HEAD
        yield ", ".join(link(tag["name"]) for tag in self.document["tags"])
        for tag in self.document["tags"]:
            yield f"## {tag['name']}"
            yield tag["description"]
            for request, operation in self.operations.items():
                if tag["name"] == operation["tags"][0]:
                    yield f"### {request}"
                    yield f"{operation['summary']}."
                    yield self.linked(operation.get("description", ""))
                    yield "\n".join([*self.inputs(request), *self.bodies(request)])
        yield "## Common parameters"
        yield table(["name", "meaning"], sorted(map(list, self.common.items())))
        yield "## Rules for all requests"
        yield self.document["info"]["description"]


def compact(example: object) -> str:
    return f"`{json.dumps(example, ensure_ascii=False, separators=(',', ':'))}`"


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
        "docs/reference/routes.md": Routes(document).paragraphs(),
        "docs/reference/errors.md": errors(document),
    }
    return {
        path: "\n\n".join(each.strip() for each in paragraphs if each) + "\n"
        for path, paragraphs in parts.items()
    }
