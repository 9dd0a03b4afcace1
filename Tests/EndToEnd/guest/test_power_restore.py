"""Losses of power during a restore and directly after it, while clients write other keys."""

import contextlib
import subprocess

import pytest
from harness import PROGRAM, clean_environment, guarantee

from guest.load import BORDER, WRITES, Load, scan
from guest.power import PoweredGuest

pytestmark = pytest.mark.long

# A block of a backup has about 1 MiB, so these keys need four.
KEYS, VALUE_BYTES = 2000, 2000
KEYS_PER_REQUEST = 100
RESTORE = ["restore", "--replace", "--timeout", "10m"]


def fill(node, text):
    for first in range(0, KEYS, KEYS_PER_REQUEST):
        puts = [
            {"op": "put", "key": f"shop/{number:04}", "value": text.ljust(VALUE_BYTES, ".")}
            for number in range(first, first + KEYS_PER_REQUEST)
        ]
        node.succeed("POST", "/v1/txn", {"then": puts})


@contextlib.contextmanager
def unfinished_restore(node, backup):
    """Gives the command three quarters of the file, so that it waits in the middle of its work."""
    words = [PROGRAM, *RESTORE, "-", "--url", node.url]
    with subprocess.Popen(words, stdin=subprocess.PIPE, env=clean_environment()) as command:
        try:
            data = backup.read_bytes()
            command.stdin.write(data[: len(data) * 3 // 4])
            command.stdin.flush()
            yield
        finally:
            command.kill()


def restored_keys(node):
    return sum(restore["keys"] for restore in node.get("/v1/restores")["restores"])


def test_a_restore_continues_after_one_loss_and_is_kept_through_another(new_cluster, tmp_path):
    cluster, load, backup = new_cluster(1), Load(), tmp_path / "shop.ndjson"
    (node,) = cluster.nodes
    cluster.split(BORDER, "kv")
    cluster.split("shop/0700", "kv")
    fill(node, "saved")
    saved = scan(node, "shop/")
    cluster.command("backup", backup, "--prefix", "shop/")
    fill(node, "later")
    node.stop()

    with PoweredGuest(tmp_path / "guest", [node]) as guest:
        guest.start(node)
        with load.running([node]), unfinished_restore(node, backup):
            guest.wait_for(lambda: restored_keys(node), "the first block")
            guest.wait_for(load.has_advanced(WRITES // 10), load)
            assert 0 < restored_keys(node) < KEYS
            guest.lose_power()

        guest.boot()
        guest.start(node)
        load.check(node)
        for key in ("shop/0000", f"shop/{KEYS - 1}"):
            response = node.send("GET", f"/v1/kv/{key}")
            guarantee(response.code == "restoring", f"half of a restore is open: {response}")
        with load.running([node]):
            cluster.command(*RESTORE, backup)
            guest.lose_power()
        guest.return_files()

    cluster.start([node])
    load.check(node)
    guarantee(not node.get("/v1/restores")["restores"], "the end of the restore is lost")
    guarantee(scan(node, "shop/") == saved, "the keys differ from the backup")
