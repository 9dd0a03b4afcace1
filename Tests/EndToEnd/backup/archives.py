"""What the tests of archives share: the commands, and objects that are made without Martlet."""

import gzip
import json
import subprocess
import zlib
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from backups import arguments, run
from harness import Node, Programs, without_overridden
from harness.programs import Running

SECOND = 1000 << 18


class Archive:
    def __init__(self, programs: Programs, location: object, *options: object) -> None:
        self.programs = programs
        self.words = [location, *options]

    def command(self, verb: str, *options: object, status: int = 0) -> subprocess.CompletedProcess:
        return run([], "archive", verb, *without_overridden([*self.words, *options]), status=status)

    def start(self, nodes: Sequence[Node], *options: object) -> Running:
        given = without_overridden([*self.words, "--flush-every", "1s", *options])
        words = arguments(nodes, "archive", "run", *given)
        writer = self.programs.start(*words)
        await_event(writer, "archive_started")
        return writer

    def ranges(self) -> list[tuple[int, int]]:
        found = json.loads(self.command("list", "--json").stdout)["ranges"]
        return [(int(each["from"]), int(each["to"])) for each in found]

    def catch_up(self, writer: Running, node: Node) -> None:
        version = present(node)
        writer.await_that(lambda: any(to >= version for _, to in self.ranges()), "the archive")

    def export(self, *options: object) -> bytes:
        return self.command("export", *options).stdout

    def restore(self, node: Node, *options: object, status: int = 0) -> str:
        given = without_overridden([*self.words, *options])
        result = run([node], "restore", "--archive", *given, status=status)
        return (result.stdout + result.stderr).decode()


def await_event(writer: Running, event: str, count: int = 1) -> None:
    writer.await_that(lambda: writer.messages.count(f"event={event}") >= count, event)


def stop(writer: Running) -> None:
    writer.process.terminate()
    assert writer.wait() == 0, writer.messages


def present(node: Node) -> int:
    return int(node.get("/v1/backup/changes")["version"])


def versioned_lines(data: bytes) -> list[bytes]:
    """The lines of the versioned keys in a backup, with their versions and expiry times."""
    return [line for line in data.split(b'"space":"raw"')[0].split(b"\n") if line[:5] == b'{"key']


def line(members: dict[str, Any]) -> bytes:
    return json.dumps(members, separators=(",", ":")).encode() + b"\n"


class Timeline:
    """Objects as in docs/reference/backup-format.md. At each second, `n` becomes its number."""

    def __init__(self, cluster: str = "c1", origin: int = 1_700_000_000 * SECOND) -> None:
        self.cluster, self.origin = cluster, origin
        self.objects: dict[str, bytes] = {}

    def at(self, second: int) -> int:
        return self.origin + second * SECOND

    def add(self, name: str, content: bytes) -> str:
        name = f"{self.cluster}/{self.origin:020}/{name}"
        self.objects[name] = gzip.compress(content)
        return name

    def segment(self, after: int, to: int) -> str:
        commits = [
            {"version": str(self.at(n)), "changes": [{"kind": "put", "key": "n", "value": str(n)}]}
            for n in range(after + 1, to + 1)
        ]
        body = {"commits": commits, "cursor": f"{self.at(to)}_0_{self.cluster}"}
        return self.add(f"log/{self.at(after):020}-{self.at(to):020}", line(body))

    def backup(self, space: str, second: int, lasts: int = 0) -> str:
        """Returns the folder, which has two parts."""
        version = {"version": str(self.at(second))}
        data = line({"martlet_backup": 1, "cluster": self.cluster, **version, "spaces": [space]})
        data += line({"block": 0, "space": space})
        data += line({"key": "n", "value": str(second), **(version if space == "kv" else {})})
        for frame in {"checkpoint": 0}, {"complete": True, "blocks": 1}:
            data += line({**frame, "entries": 1, "crc32": f"{zlib.crc32(data):08x}"})
        folder = f"{space}/{self.at(second):020}-ab"
        self.add(f"{folder}/0", data[:70])
        self.add(f"{folder}/1", data[70:])
        end = line({"parts": 2, "version": str(self.at(second + lasts))})
        return self.add(f"{folder}/end", end).removesuffix("/end")

    def fill(self, seconds: int, backups: Sequence[int] = (0,)) -> "Timeline":
        for second in range(seconds):
            self.segment(second, second + 1)
        for second in backups:
            self.backup("kv", second)
            self.backup("raw", second)
        return self


def save(objects: dict[str, bytes], folder: Path) -> Path:
    for name, content in objects.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
    return folder
