"""What the tests of a stage report about themselves, and which failures may be tried again.

They write lines of JSON into the folder MARTLET_TEST_RECORDS. Swift Testing has a file for its
events. The other one comes from Tests/EndToEnd/stage_record.py or StageRecord.swift.
"""

import json
import os
import re
import signal
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

FILES = ("harness.ndjson", "swift.ndjson")
CRASH_STATUSES = {
    -signal.SIGILL, -signal.SIGTRAP, -signal.SIGABRT, -signal.SIGBUS, -signal.SIGFPE,
    -signal.SIGSEGV, os.EX_DATAERR, os.EX_SOFTWARE, os.EX_IOERR,
}  # fmt: skip
#: A node needs seconds to print its stack, and its test may kill it meanwhile.
CRASH = re.compile(r"Fatal error|\*\*\* Signal|Program crashed")
#: The lines that a report shows of a node's log, and of each end of a test's messages.
LOG_LINES, MESSAGE_LINES = 8, 25


@dataclass
class Node:
    name: str
    #: Negative for a signal; None if it has not ended by itself.
    status: int | None
    log: str

    @property
    def has_crashed(self) -> bool:
        return self.status in CRASH_STATUSES or bool(CRASH.search(self.log))

    def report(self) -> list[str]:
        lines = self.log.splitlines()
        first = next((place for place, line in enumerate(lines) if CRASH.search(line)), -LOG_LINES)
        end = "has not ended by itself" if self.status is None else f"has status {self.status}"
        return [f"node {self.name} {end}", *(f"  {line}" for line in lines[first:][:LOG_LINES])]


@dataclass
class Test:
    name: str
    #: The value of MARTLET_ONLY_TEST with which its stage runs no other test.
    selector: str
    is_running: bool = False
    #: Empty unless it has failed.
    messages: list[str] = field(default_factory=list)
    nodes: list[Node] = field(default_factory=list)
    #: A reason of its harness against a second attempt.
    objection: str | None = None
    first_kill: float = float("inf")
    #: When it has last found a wrong value, as opposed to waiting in vain.
    last_mismatch: float = 0
    #: The longest CPU time of an event loop of its nodes between two polls.
    busy_seconds: float = 0

    @property
    def finality(self) -> str | None:
        """Why its failure gets no second attempt."""
        if any(node.has_crashed for node in self.nodes):
            return "a node has crashed"
        if any("VIOLATION: " in message for message in self.messages):
            return "a guarantee is violated"
        if self.first_kill < self.last_mismatch:
            return "a wrong result after kill -9 may be a lost write"
        return self.objection

    def report(self) -> list[str]:
        lines = "\n".join(self.messages).splitlines()
        if len(lines) > 2 * MESSAGE_LINES:
            lines[MESSAGE_LINES:-MESSAGE_LINES] = ["…"]
        last = {node.name: node for node in self.nodes}
        for node in self.nodes:
            if node.has_crashed or node is last[node.name]:
                lines += node.report()
        reason = f" (no second attempt: {self.finality})" if self.finality else ""
        return [f"-- {self.name}{reason}", *(f"   {line}" for line in lines)]


class Records:
    """Creates the files, and reads what has been added to them."""

    def __init__(self, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self.offsets = {folder / name: 0 for name in FILES}
        for path in self.offsets:
            path.write_bytes(b"")
        self.tests: dict[str, Test] = {}
        #: The number of times that a test has begun or ended.
        self.progress = 0
        #: Whether all tests have run, and each failure belongs to one of them.
        self.is_complete = False
        self.has_stray_failure = False

    def read(self) -> None:
        for path, offset in self.offsets.items():
            with path.open("rb") as file:
                file.seek(offset)
                lines = [line for line in file if line.endswith(b"\n")]
            self.offsets[path] += sum(map(len, lines))
            for record in map(json.loads, lines):
                if record["kind"] == "event":
                    self.take_swift_event(record["payload"])
                elif "payload" not in record:
                    self.take(record)

    def test(self, identifier: str) -> Test:
        name, is_swift = re.subn(r"/[^/]+\.swift:\d+:\d+$", "", identifier)
        selector = f"^{re.escape(name)}" if is_swift else name
        return self.tests.setdefault(name, Test(name, selector))

    def take(self, record: dict[str, Any]) -> None:
        kind = record["kind"]
        if kind == "complete":
            self.is_complete = not self.has_stray_failure
        if not record.get("test"):
            self.has_stray_failure |= kind == "failed"
            return
        test = self.test(record["test"])
        if kind in ("began", "ended"):
            test.is_running = kind == "began"
            self.progress += 1
        elif kind == "killed":
            test.first_kill = min(test.first_kill, record["at"])
        elif kind == "busy":
            test.busy_seconds = max(test.busy_seconds, record["seconds"])
        elif kind == "node":
            test.nodes.append(Node(record["name"], record.get("status"), record["log"]))
        elif kind == "failed":
            test.messages.append(record["text"])
            test.objection = test.objection or record.get("objection")
            if record["is_mismatch"]:
                test.last_mismatch = record["at"]

    def take_swift_event(self, event: dict[str, Any]) -> None:
        kind, identifier = event["kind"], event.get("testID", "")
        # A suite has events too, but no parentheses in its name.
        record = {"test": identifier if "(" in identifier else None}
        if kind == "issueRecorded" and not event["issue"]["isKnown"]:
            text = "\n".join(message["text"] for message in event["messages"])
            place = event["issue"].get("sourceLocation", {})
            record |= {
                "kind": "failed",
                "text": f"{place.get('fileID')}:{place.get('line')}: {text}",
                "is_mismatch": bool(re.match(r"Expectation failed: .* == ", text, re.DOTALL)),
                "at": event["instant"]["since1970"],
            }
        else:
            kinds = {"testStarted": "began", "testEnded": "ended", "runEnded": "complete"}
            record["kind"] = kinds.get(kind)
        if record["kind"]:
            self.take(record)
