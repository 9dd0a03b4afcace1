"""Key files, the commands for stopped stores, and what a thief would find in a directory."""

import base64
import hashlib
import json
import subprocess

from harness import PROGRAM, WAIT_SECONDS, clean_environment, verdict

FLAG = "--encryption-key-file"
# The key of the frozen store, and another one.
OLD, NEW = bytes(range(32)).hex(), "5a" * 32
# It is a part of every key, value and name of a token.
MARKER = "confidential"
ENTRIES = {f"/v1/{space}/{MARKER}{n}": f"{MARKER} {n}" for space in ("kv", "raw/kv") for n in "123"}
PLAIN = {
    "IDENTITY", "FOUNDED", "CLUSTER", "STORES", "LINEAGE", "MOVED", "LOCK", "OWNER", "SYNCED",
    "RECORD", "RECOVERING",
}  # fmt: skip


def key_id(key):
    return hashlib.sha256(bytes.fromhex(key)).hexdigest()[:16]


def key_option(folder, *keys):
    file = folder / ("-".join(map(key_id, keys)) + ".key")
    file.touch(mode=0o600)
    file.write_text("".join(f"{key}\n" for key in keys))
    return [FLAG, file]


def run(command, data, *words, status=0, variables=None, **options):
    """A status of None accepts any."""
    listen = ["--listen", "127.0.0.1:0"] if command in ("serve", "doctor") else []
    done = subprocess.run(
        [PROGRAM, *command.split(), "--data-dir", data, *listen, *words],
        capture_output=True,
        text=True,
        env=clean_environment() | (variables or {}),
        timeout=WAIT_SECONDS,
        **options,
    )
    done.text = done.stdout + done.stderr
    assert status in (None, done.returncode), done.text
    assert OLD not in done.text and NEW not in done.text
    return done


def contents(data):
    """The files by their names, without those that only hold a lock or space."""
    return {
        str(path.relative_to(data)): path.read_bytes()
        for path in data.rglob("*")
        if path.is_file() and path.name != "LOCK" and path.parent.name != "reserve"
    }


def data_key_ids(data):
    """Requires that a directory reveals nothing, and returns the ids of the keys of its files."""
    ids = set()
    for name, stored in contents(data).items():
        # Compression could hide the marker, but not the name of RocksDB's comparator.
        for word in (MARKER, "BytewiseComparator", '"event"'):
            assert word.encode() not in stored, name
        if name.split("/")[-1].removesuffix(".new") in PLAIN | {"DATA_KEYS"} or not stored:
            continue
        for part in map(base64.b64decode, stored.split()) if "events/" in name else [stored]:
            assert part[:8] in (b"MRTSEAL1", b"MRTCRYP1"), name
            ids.add(part[8:16])
    return ids


def write_entries(node):
    for path, value in ENTRIES.items():
        node.succeed("PUT", path, value.encode())


@verdict()
def check_entries(node):
    assert {path: node.send("GET", path).text for path in ENTRIES} == ENTRIES


def gather(cluster):
    """Moves the only copy of each region from the second store to the first, where it stays."""
    cluster.configure(balance=False)
    cluster.wait_until_settled(copies=1)
    for region in ("1", cluster.region_of(MARKER)["region_id"]):
        cluster.command("region", "move", region, "--from", cluster[1].id, "--to", cluster[0].id)
    cluster.wait_until_settled(copies=1)


def lose_a_store(cluster, key):
    """Stops a cluster of two stores with one copy, of which the second has only an empty region.

    Returns the words with which `recover` lets the first one continue.
    """
    first, second = cluster
    gather(cluster)
    cluster.succeed("PUT", f"/v1/tokens/{MARKER}", {"role": "monitor"})
    write_entries(first)
    for border in ("8", "9"):
        cluster.split(MARKER + border)
    cluster.move(MARKER + "8", first.id, second.id)
    cluster.wait_until_settled(copies=1)
    for node in (second, first):
        node.kill()
    file = cluster.folder / "first.json"
    file.write_text(run("recover", first.data, *key, "--lost", second.id, "--describe").stdout)
    name = json.loads(file.read_text())["cluster_id"]
    return ["--plan", file, "--accept-loss", "--confirm", name]
