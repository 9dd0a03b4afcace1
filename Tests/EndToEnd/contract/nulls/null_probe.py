"""Sends each request to the same state of a node, and reports its response and its effect."""

import itertools
import json
import re
from dataclasses import dataclass, field
from urllib.parse import urlencode

from document import Json
from harness import Client, Node, until
from harness.client import Response
from null_rules import json_body
from null_samples import SETTINGS, STORED, Sample

# Versions, times, and members that differ between equal requests.
VARYING = re.compile(
    r',?"(\w+_id|id|\w*cursor|secret|crc32|\w+_index|\w+_ms|\w*version|oldest_time)":("[^"]*"|\d+)'
    r"|\d{17,}|\d{4}-\d\d-\d\dT[\d:.]+Z"
)
SPACES = "/v1", "/v1/raw"


@dataclass(frozen=True)
class Outcome:
    status: int
    code: str | None
    result: str
    stored: str
    detail: str = field(compare=False)


class Probe:
    def __init__(self, node: Node, client: Client) -> None:
        self.node = node
        self.call = client.succeed
        self.client = client
        self.open_transactions: list[str] = []
        self.store()

    def store(self) -> None:
        clear = {"op": "delete_range", "all": True}
        puts = [{"op": "put", "key": key, "value": value} for key, value in STORED.items()]
        self.call("POST", "/v1/raw/batch", {"ops": [clear, *puts]})
        self.before = self.call("POST", "/v1/txn", {"then": [clear]})["version"]
        self.version = self.call("POST", "/v1/txn", {"then": puts})["version"]
        self.entries = self.scan()

    def scan(self) -> list[list[Json]]:
        return [self.call("GET", f"{space}/scan")["entries"] for space in SPACES]

    def begin(self) -> str:
        self.open_transactions.append(self.call("POST", "/v1/txns", {"ttl_seconds": 600})["txn_id"])
        return self.open_transactions[-1]

    def filled(self, text: str) -> str:
        words = {
            "url": lambda: self.node.url,
            "before": lambda: self.before,
            "version": lambda: self.version,
            "txn": self.begin,
            "cursor": lambda: self.call("GET", "/v1/scan?limit=1")["next_cursor"],
            "raw_cursor": lambda: self.call("GET", "/v1/raw/scan?limit=1")["next_cursor"],
            "backup": lambda: self.client.send("GET", "/v1/backup").text,
        }
        return re.sub(r"\$(\w+)", lambda word: words[word[1]](), text)

    def send(self, operation: Json, sample: Sample) -> Response:
        places: Json = {"path": {}, "query": {}, "header": {}}
        for parameter in operation.get("parameters", []):
            name = parameter["name"]
            if name in sample.arguments or parameter.get("required"):
                value = sample.arguments.get(name, parameter.get("example"))
                places[parameter["in"]][name] = self.filled(value)
        if json_body(operation):
            places["header"]["Content-Type"] = "application/json"
        body = json.dumps(sample.body) if isinstance(sample.body, dict) else sample.body
        body = self.filled(body) if isinstance(body, str) else body
        target = f"{operation['path'].format(**places['path'])}?{urlencode(places['query'])}"
        response = self.client.open(operation["method"], target, body, places["header"])
        if not response.headers.get("Content-Type", "").startswith("text/event-stream"):
            return Response(response.status, response.headers, response.read())
        # A watch does not end. Its first changes are those of `store`.
        changes = next(line for line in itertools.islice(response, 20) if b'"key"' in line)
        self.client.close()
        return Response(response.status, response.headers, changes)

    def observe(self, operation: Json, sample: Sample) -> Outcome:
        name = operation["operationId"]
        if name == "changeSettings":
            self.call("PATCH", "/v1/settings", SETTINGS)
        response = self.send(operation, sample)
        if response.status < 300 and name == "beginTxn":
            self.open_transactions.append(response.json()["txn_id"])
        if response.status < 300 and name in ("putToken", "putQuota"):
            self.call("DELETE", operation["path"].format(name=sample.arguments["name"]))
        if response.status < 300 and name == "createIndex":
            path = operation["path"].format(name=sample.arguments["name"])
            until(lambda: self.node.send("DELETE", path).status == 404, "the removal of the index")
        if response.status < 300 and name == "addStore":
            self.call("DELETE", f"/v1/stores/{response.json()['store_id']}")
        while self.open_transactions:
            # The commit shows the writes of a step. A failed step may have ended the transaction.
            ended = self.client.send("POST", f"/v1/txns/{self.open_transactions.pop()}/commit")
            assert ended.status < 500, ended
        entries, stored = self.scan(), "unchanged"
        if entries != self.entries:
            stored = VARYING.sub("", json.dumps(entries))
            self.store()
        if response.code:
            return Outcome(response.status, response.code, "", stored, response.json()["detail"])
        return Outcome(response.status, None, VARYING.sub("", response.text), stored, "")
