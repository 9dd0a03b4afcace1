"""This program serves the data that five stores of the release 98d7a4e6 have left.

The stores have three copies of 15 regions, and were killed with SIGKILL. Failpoints had stopped
transactions under `half/` and raw range deletes under `gone/` and `stays/` half way.
expected.ndjson.xz has each acknowledged write, the one correct outcome of each stopped one, and the
secrets of tokens that exist only in this data. Nothing here reads old versions, because they age.
"""

import base64
import collections
import contextlib
import hashlib
import json
import lzma
import socket
import tarfile
from pathlib import Path

import pytest
from harness import Client, is_system, target, until, verdict, voters

STORED = Path(__file__).parent / "98d7a4e6"
# The stores call each other at these addresses until they learn the new ones.
FORMER = [(f"127.0.79.{number}", 17171) for number in range(1, 6)]
COPIES = 3
PATHS = {"kv": "/v1", "raw": "/v1/raw"}


def member(entry, name):
    """The bytes of a member that is text or base64, or None."""
    if name in entry:
        return entry[name].encode()
    return base64.b64decode(entry[f"{name}_base64"]) if f"{name}_base64" in entry else None


def summary(entry):
    """What must be equal in an expected and a served entry. None stands for no value."""
    value = member(entry, "value")
    digest = entry.get("value_sha256") if value is None else hashlib.sha256(value).hexdigest()
    # Each value of the data expires in 2026, within seconds, or in 2126.
    if not digest or entry.get("expires_at", "2126") < "2126":
        return None
    return digest, entry.get("version"), entry.get("etag"), entry.get("expires_at")


class Expected:
    def __init__(self):
        self.lines = collections.defaultdict(list)
        with lzma.open(STORED / "expected.ndjson.xz") as file:
            for line in map(json.loads, file):
                self.lines[line["is"]].append(line)
        self.entries = {"kv": {}, "raw": {}}
        self.apply("kv", self.lines["change"])
        self.apply("raw", self.lines["raw"])

    def apply(self, space, changes):
        self.entries[space] |= {member(change, "key"): summary(change) for change in changes}

    @verdict()
    def check_entries(self, node):
        for space, entries in self.entries.items():
            found, query = [], {}
            while query is not None:
                page = node.get(target(f"{PATHS[space]}/scan", limit=300, **query))
                found += [(member(entry, "key"), entry) for entry in page["entries"]]
                query = {"cursor": page["next_cursor"]} if "next_cursor" in page else None
            if space == "raw":
                # Only a get returns the etag.
                ops = [{"op": "get", "key_base64": base64.b64encode(k).decode()} for k, _ in found]
                results = node.succeed("POST", "/v1/raw/batch", {"ops": ops})["results"]
                found = [(member(each["entry"], "key"), each["entry"]) for each in results]
            wanted = sorted(pair for pair in entries.items() if pair[1])
            assert [(key, summary(entry)) for key, entry in found] == wanted, f"{space} at {node}"

    def check_tokens(self, node):
        def status(secret, path):
            with Client(node.url, secret) as client:
                return until(lambda: (found := client.send("GET", path).status) != 503 and found)

        for token in self.lines["token"]:
            assert (
                token["shown"].items() <= node.get(f"/v1/tokens/{token['shown']['name']}").items()
            )
            # Backups contain the tokens, so their role may list them.
            is_backup = token["shown"].get("role") == "backup"
            gets = token["gets"] | ({"/v1/tokens": 200} if is_backup else {})
            assert {path: status(token.get("secret"), path) for path in gets} == gets
        for ended in self.lines["ended"]:
            assert status(ended["secret"], "/v1/version") == 401, ended["why"]

    def check_cluster(self, cluster):
        (settings,) = self.lines["settings"]
        for node in cluster:
            assert settings["shown"].items() <= node.get("/v1/settings").items()
            assert node.get("/v1/stores")["cluster_id"] == settings["stores"]["cluster_id"]
            self.check_tokens(node)
        assert sorted(cluster.stores()) == [node.id for node in cluster] == list("12345")
        borders = {(each["space"], member(each, "key")) for each in self.lines["border"]}
        starts = {(each.get("start_space"), member(each, "start")) for each in cluster.regions()}
        assert borders <= starts

    def check_each_copy(self, cluster):
        """A store serves its own copy for certain only when it leads."""
        regions = [region for region in cluster.regions() if not is_system(region)]
        for turn in range(COPIES):
            for region in regions:
                cluster.transfer_leader(region["region_id"], sorted(voters(region))[turn])
            self.check_entries(cluster[turn])

    def write(self, node):
        """Writes keys that were locked, deleted or closed, above every earlier version."""
        (rolled_back,) = self.lines["unanswered"]
        keys = (
            "a/text",
            "b/ttl/1",
            "half/a/partly",
            "half/n/async",
            "half/n/committed/gone",
            "new",
        )
        ops = [{"op": "put", "key": key, "value": "new"} for key in keys]
        ops += [{"op": "delete", "key": key} for key in ("b/busy", "c/text", "half/a/async")]
        newest = max(int(change["version"]) for change in self.lines["change"])
        for name, body in (rolled_back["name"], rolled_back["body"]), ("new", {"then": ops}):
            answer = node.succeed("POST", "/v1/txn", body, {"Idempotency-Key": name})
            assert answer["succeeded"] and int(answer["version"]) > newest
            self.apply("kv", [op | {"version": answer["version"]} for op in body["then"]])
        for key in ("gone/a/new", "gone/q/new", "stays/a/new"):
            entry = {"key": key, "value": "new"}
            self.apply(
                "raw", [entry | {"etag": node.succeed("PUT", "/v1/raw/entry", entry)["etag"]}]
            )


@pytest.fixture
def former_addresses():
    """They are bound but refuse connections, so that the stores reach no other program there."""
    with contextlib.ExitStack() as sockets:
        for address in FORMER:
            held = sockets.enter_context(socket.socket())
            # Two runs of this test can hold the same address.
            held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            held.bind(address)
        yield


def test_each_copy_is_served_and_again_after_writes_and_a_restart(former_addresses, new_cluster):
    expected, cluster = Expected(), new_cluster(0)
    (admin,) = (token for token in expected.lines["token"] if token["shown"]["name"] == "admin")
    cluster.use_token(admin["secret"])
    with tarfile.open(STORED / "five.tar.xz") as archive:
        # The archive is part of this test, so its files need no filter.
        archive.extraction_filter = lambda file, _: file
        archive.extractall(cluster.folder / "stored")
    for _ in FORMER:
        # Each further store joins those that run, and so they learn its new address.
        node = cluster.new_node()
        (cluster.folder / "stored" / node.name).rename(node.data)
        node.start()
    cluster.admit(cluster)
    cluster.wait_until_settled(COPIES)
    expected.check_cluster(cluster)
    expected.check_each_copy(cluster)
    cluster.until(lambda: not cluster.succeed("GET", "/v1/locks")["locks"], "no lock is left")

    expected.write(cluster[-1])
    for node in cluster:
        node.stop()
    cluster.start(cluster)
    cluster.wait_until_settled(COPIES)
    expected.check_cluster(cluster)
    expected.check_each_copy(cluster)
