"""What the tests of backups share: commands, the keys of a cluster, and uploads in pieces."""

import base64
import contextlib
import http.client
import json
import subprocess
import zlib

from harness import PROGRAM, WAIT_SECONDS, clean_environment, require, target
from read_backup import member, read_backup

PATHS = {"kv": "/v1", "raw": "/v1/raw"}


def arguments(nodes, *words):
    urls = ["--url", ",".join(node.url for node in nodes)] if nodes else []
    return [PROGRAM, *map(str, words), *urls]


def run(nodes, *words, status=0, given=b""):
    """Runs a command that must end with this status."""
    result = subprocess.run(
        arguments(nodes, *words),
        input=given,
        capture_output=True,
        env=clean_environment(),
        timeout=WAIT_SECONDS * 3,
    )
    require(result.returncode == status, f"{words}: {result.returncode} {result.stderr}")
    return result


def encoded(data):
    return base64.b64encode(data).decode()


def put(node, space, values, **fields):
    ops = [
        {"op": "put", "key_base64": encoded(key), "value_base64": encoded(value), **fields}
        for key, value in values.items()
    ]
    for start in range(0, len(ops), 1000):
        some = ops[start : start + 1000]
        if space == "kv":
            node.succeed("POST", "/v1/txn", {"then": some})
        else:
            results = node.succeed("POST", "/v1/raw/batch", {"ops": some})["results"]
            require(all(result["ok"] for result in results), f"a batch has failed: {results[0]}")


def numbered(prefix, count, size=10):
    return {b"%s%07d" % (prefix, n): (b"%d" % n).ljust(size, b".") for n in range(count)}


def state(node, spaces=("kv", "raw"), **query):
    """All keys by scans, in the form of `read_backup`."""
    values = {}
    for space in spaces:
        page = node.get(target(f"{PATHS[space]}/scan", limit=10000, **query))
        while True:
            for entry in page["entries"]:
                values[space, member(entry, "key")] = member(entry, "value")
            if not (cursor := page.get("next_cursor")):
                break
            page = node.get(target(f"{PATHS[space]}/scan", limit=10000, cursor=cursor))
    return values


def contents(*files):
    values = None
    for data in files:
        values = read_backup(data.splitlines(keepends=True), values)
    return values


def header(data):
    return json.loads(data[: data.index(b"\n")])


def with_header(data, **members):
    """The same file with other members in its first line, and the checksums of that."""
    lines = [json.loads(line) for line in data.splitlines()]
    lines[0] |= members
    result = b""
    for line in lines:
        if "crc32" in line:
            line["crc32"] = f"{zlib.crc32(result):08x}"
        result += json.dumps(line).encode() + b"\n"
    return result


def backup(node, **query):
    response = node.send("GET", target("/v1/backup", **query))
    require(response.status == 200, f"the backup has failed: {response}")
    return response.body


def restore(node, data, **query):
    return node.send("PUT", target("/v1/restore", **query), data)


def unfinished(node):
    return node.get("/v1/restores")["restores"]


def end_of_block(data, number):
    return data.index(b"\n", data.index(b'{"checkpoint":%d,' % number)) + 1


@contextlib.contextmanager
def upload(node, data, headers=None, **query):
    """Yields a connection that has sent the head of a restore, and none of the file."""
    connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=WAIT_SECONDS)
    try:
        connection.putrequest("PUT", target("/v1/restore", **query))
        for name, value in {"Content-Length": str(len(data)), **(headers or {})}.items():
            connection.putheader(name, value)
        connection.endheaders()
        yield connection
    finally:
        connection.close()
