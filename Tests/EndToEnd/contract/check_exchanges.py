#!/usr/bin/env python3
"""Holds every recorded answer against openapi.yaml.

    check_exchanges.py OPENAPI RECORD [--every-operation] [--quiet]

For each answer: the status is documented (or `default` is), the media type is the documented one,
the header fields and the body keep to their schemas, and no field or member is there that the
document does not declare. An answer to a path or method that the document does not have must be a
problem. With --every-operation each operation must also have succeeded once.

What the document says only in prose is checked here by hand: `application/x-ndjson` pages and
streams, OpenMetrics, JSON that ends in a newline, a problem's `status` equal to the status line's.
"""
import base64
import gzip
import json
import sys
from collections import Counter
from collections.abc import Iterator
from urllib.parse import parse_qs

import yaml
from openapi_schema_validator import OAS30Validator, oas30_format_checker

from messages import exchanges

PROBLEM = "application/problem+json"
OPENMETRICS = "application/openmetrics-text"

# Any answer may have them: HTTP says what they mean, or the document's introduction does.
COMMON = {
    "access-control-allow-origin", "access-control-expose-headers", "cache-control", "connection",
    "content-encoding", "content-length", "content-type", "date", "martlet-request-id", "vary",
    "x-content-type-options", "server-timing", "timing-allow-origin"}
# A streamed answer has these too.
STREAMED = {"transfer-encoding", "x-accel-buffering"}


def resolve(document, node):
    """The node without references, its objects closed: what is not declared must not be there."""
    if isinstance(node, list):
        return [resolve(document, item) for item in node]
    if not isinstance(node, dict):
        return node
    if "$ref" in node:
        target = document
        for step in node["$ref"].removeprefix("#/").split("/"):
            target = target[step]
        return resolve(document, target)
    result = {name: resolve(document, value) for name, value in node.items()}
    if result.get("type") == "object" and isinstance(result.get("properties"), dict):
        result.setdefault("additionalProperties", False)
    return result


class Contract:
    def __init__(self, document):
        document = resolve(document, document)
        self.operations = {
            (method.upper(), path): operation["responses"]
            for path, methods in document["paths"].items() for method, operation in methods.items()}
        schemas = document["components"]["schemas"]
        self.problem = self.validator(schemas["Problem"])
        self.entries = {
            "/v1/raw/scan": self.validator(schemas["RawEntry"]),
            "/v1/scan": self.validator(schemas["KvEntry"])}
        self.prefix = self.validator(schemas["RawPrefix"])
        self.validators = {}

    @staticmethod
    def validator(schema):
        return OAS30Validator(schema, format_checker=oas30_format_checker)

    def template(self, target):
        """The template whose path it is; a key is everything after its prefix."""
        path = target.split("?")[0]
        for prefix, suffix, template in (
                ("/v1/txns/", "/commit", "/v1/txns/{txn_id}/commit"),
                ("/v1/txns/", "/rollback", "/v1/txns/{txn_id}/rollback"),
                ("/v1/txns/", "/keepalive", "/v1/txns/{txn_id}/keepalive"),
                ("/v1/stores/", "/drain", "/v1/stores/{store_id}/drain"),
                ("/v1/regions/", "/move", "/v1/regions/{region_id}/move"),
                ("/v1/regions/", "/split", "/v1/regions/{region_id}/split"),
                ("/v1/regions/", "/transfer-leader", "/v1/regions/{region_id}/transfer-leader")):
            if path.startswith(prefix) and path.endswith(suffix):
                return template
        for prefix, template in (
                ("/v1/raw/kv/", "/v1/raw/kv/{key}"), ("/v1/kv/", "/v1/kv/{key}"),
                ("/v1/txns/", "/v1/txns/{txn_id}"),
                ("/v1/tokens/", "/v1/tokens/{name}"),
                ("/v1/requests/", "/v1/requests/{id}"),
                ("/v1/indexes/", "/v1/indexes/{name}"),
                ("/v1/quotas/", "/v1/quotas/{name}"),
                ("/v1/restores/", "/v1/restores/{restore_id}"),
                ("/problems/", "/problems/{code}"),
                ("/v1/stores/", "/v1/stores/{store_id}"),
                ("/v1/regions/merge", "/v1/regions/merge"),
                ("/v1/regions/", "/v1/regions/{region_id}"),
                ("/v1/debug/failpoints/", "/v1/debug/failpoints/{name}")):
            if path.startswith(prefix):
                return template
        return path

    def operation(self, exchange):
        """Method and template, GET standing for a HEAD that is not described by itself."""
        if exchange["method"] is None:
            return None
        template = self.template(exchange["target"])
        method = exchange["method"]
        if method == "HEAD" and ("HEAD", template) not in self.operations:
            method = "GET"
        name = (method, template)
        return name if name in self.operations else None

    def mistakes(self, exchange):
        fields = {}
        for name, value in exchange["fields"]:
            fields.setdefault(name, value)
        kind = fields.get("content-type", "").split(";")[0].strip()
        body = base64.b64decode(exchange["body"])
        name = self.operation(exchange)
        status = exchange["status"]
        if coding := fields.get("content-encoding"):
            yield from self.coding_mistakes(coding, fields, kind, exchange["accept_encoding"])
            if body:
                # Raises if it is not whole.
                body = gzip.decompress(body)
        if "martlet-request-id" not in fields:
            yield "there is no Martlet-Request-Id"
        are_rows = name == ("GET", "/v1/query") and status == 200
        is_empty = exchange["method"] == "HEAD" or are_rows and not body
        # The client has chosen the media type of a value, which may be any bytes.
        is_value = name and name[1].endswith("/kv/{key}") and status in (200, 206)
        if is_value and "type" in parse_qs(exchange["target"].partition("?")[2]):
            kind = "application/octet-stream"
            if fields.get("content-security-policy") != "sandbox":
                yield "a value with a type is not sandboxed"
        if kind.endswith("json") and not is_empty and not body.endswith(b"\n"):
            yield "the JSON does not end in a newline"
        if status >= 400:
            yield from self.problem_mistakes(exchange, fields, kind, body)
        if name is None:
            # The page is for browsers, so the document leaves it out.
            path = (exchange["target"] or "").partition("?")[0]
            if status < 400 and not f"{path}/".startswith("/ui/"):
                yield f"{status} for an operation that the document does not have"
            return
        responses = self.operations[name]
        response = responses.get(str(status)) or responses.get("default")
        if response is None:
            yield f"status {status} is not documented"
            return
        if status < 400 and str(status) not in responses:
            yield f"status {status} is no error and only `default` covers it"
        declared = response.get("headers", {})
        query = parse_qs(exchange["target"].partition("?")[2])
        is_stream = status == 200 and query.get("stream") == ["true"]
        common = COMMON | STREAMED if is_stream or are_rows else COMMON
        is_backup = status == 200 and name[1] == "/v1/backup"
        if is_backup:
            common = COMMON | STREAMED
        # An answer without a body is described without its fields.
        if "content" in response and exchange["method"] != "HEAD":
            for header in fields.keys() - common - {header.lower() for header in declared}:
                yield f"the field {header} is not declared"
        for header, described in declared.items():
            value = fields.get(header.lower())
            if value is not None:
                for error in self.validator(described["schema"]).iter_errors(value):
                    yield f"{header}: {error.message}"
        if exchange["method"] == "HEAD" or status == 304:
            if body:
                yield "a body where there must be none"
            return
        if is_backup:
            lines = [json.loads(line) for line in body.splitlines()]
            if kind not in response["content"] or not lines or not lines[-1].get("complete"):
                yield "a backup without its last line"
            return
        if are_rows:
            if kind not in response["content"] or any(
                    type(json.loads(line)) is not dict for line in body.splitlines()):
                yield "the stream has something else than rows"
            return
        if status == 200 and name[1] == "/v1/watch" and not body:
            # Only the head was recorded, in either of its two media types.
            return
        if is_stream:
            yield from self.stream_mistakes(self.entries[name[1]], kind, body, fields)
            return
        yield from self.content_mistakes(name, status, response, kind, body, exchange["accept"])

    @staticmethod
    def coding_mistakes(coding, fields, kind, accepted):
        if coding != "gzip" or "gzip" not in accepted.lower() and "*" not in accepted:
            yield f"the coding {coding} for a client that takes {accepted or 'none'}"
        if "accept-encoding" not in fields.get("vary", ""):
            yield "a coded answer whose Vary does not say so"
        if "etag" in fields or kind == "application/octet-stream":
            yield "a value, or what has a tag, in a coding"

    def problem_mistakes(self, exchange, fields, kind, body):
        if exchange["method"] == "HEAD":
            return
        if kind != PROBLEM:
            yield f"{exchange['status']} as {kind or 'nothing'}, not as {PROBLEM}"
            return
        problem = json.loads(body)
        for error in self.problem.iter_errors(problem):
            yield f"problem: {error.message}"
        if problem.get("status") != exchange["status"]:
            yield f"the problem says {problem.get('status')}"
        if problem.get("request_id") != fields.get("martlet-request-id"):
            yield f"request_id is {problem.get('request_id')}, not what the header field says"

    def content_mistakes(self, name, status, response, kind, body, accept):
        content = response.get("content", {})
        if kind == "application/x-ndjson" and name[1] in self.entries:
            yield from self.line_mistakes(self.entries[name[1]], body, kind in accept.lower())
        elif kind == OPENMETRICS and name == ("GET", "/metrics"):
            if OPENMETRICS not in accept.lower() or not body.endswith(b"# EOF\n"):
                yield "OpenMetrics unasked or unfinished"
        elif kind not in content:
            yield f"the media type is {kind or 'missing'}, documented are {list(content)}"
        elif kind.endswith("json"):
            key = (name, str(status) in self.operations[name], status, kind)
            validator = self.validators.get(key)
            if validator is None:
                validator = self.validators[key] = self.validator(content[kind]["schema"])
            for error in validator.iter_errors(json.loads(body)):
                yield f"{'/'.join(map(str, error.path))}: {error.message}"

    def stream_mistakes(
            self, entry: OAS30Validator, kind: str, body: bytes, fields: dict[str, str]
    ) -> Iterator[str]:
        """Only complete answers are recorded, so the last line is the summary."""
        if kind != "application/x-ndjson" or not body:
            yield f"a stream of {len(body)} bytes as {kind}"
            return
        *lines, last = body.splitlines()
        if json.loads(last) != {"version": fields.get("martlet-read-version"), "count": len(lines)}:
            yield "the last line does not have the version and the count of the stream"
        for line in lines:
            yield from self.line_mistakes(entry, line, is_asked=True)

    def line_mistakes(self, entry, body, is_asked):
        if not is_asked:
            yield "lines that were not requested"
        rank = 0
        for line in map(bytes.decode, body.splitlines()):
            value = json.loads(line)
            if list(value) == ["common_prefix"]:
                kind, errors = 1, list(self.prefix.iter_errors(value["common_prefix"]))
            elif list(value) == ["next_cursor"]:
                kind, errors = 2, []
            else:
                kind, errors = 0, list(entry.iter_errors(value))
            if kind < rank or (kind == rank == 2):
                yield "lines out of order"
            rank = kind
            for error in errors:
                yield f"line {line[:80]}: {error.message}"


def recorded(path):
    """Exchanges, one a line. A line may also be the two streams of a connection to a front that has
    no node behind it: then only its refusals are answers of the contract."""
    with open(path, encoding="utf-8") as file:
        for line in file:
            exchange = json.loads(line)
            if "sent" not in exchange:
                yield exchange
                continue
            streams = [base64.b64decode(exchange[side]) for side in ("sent", "answered")]
            for cut in exchanges(*streams):
                if cut["status"] >= 400:
                    yield cut | {"body": base64.b64encode(cut["body"]).decode()}


def main():
    with open(sys.argv[1], encoding="utf-8") as file:
        contract = Contract(yaml.safe_load(file))
    seen, wrong, succeeded = 0, Counter(), set()
    examples = {}
    for exchange in recorded(sys.argv[2]):
        seen += 1
        name = contract.operation(exchange)
        if name and exchange["status"] < 400:
            succeeded.add((exchange["method"], name[1]))
        for mistake in contract.mistakes(exchange):
            what = f"{exchange['method']} {name and name[1]} {exchange['status']}: {mistake}"
            wrong[what] += 1
            examples.setdefault(what, (exchange["target"] or "(no request)")[:200])
    for what, count in wrong.most_common(40):
        print(f"{count}x {what}\n    first for {examples[what]}")
    if "--every-operation" in sys.argv:
        # Only complete answers are recorded, and that of a watch never ends.
        for missing in sorted(set(contract.operations) - succeeded - {("GET", "/v1/watch")}):
            wrong[missing] += 1
            print("never succeeded:", *missing)
    if wrong or "--quiet" not in sys.argv:
        print(f"{seen} answers, {sum(wrong.values())} mistakes")
    sys.exit(1 if wrong or not seen else 0)


if __name__ == "__main__":
    main()
