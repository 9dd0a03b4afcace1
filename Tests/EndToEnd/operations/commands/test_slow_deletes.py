"""`delete --prefix` divides a range that is too slow, and no other."""

import json
import re

import pytest
from harness import patience
from harness.proxy import Proxy

KEYS = 900
READS = "/v1/debug/failpoints/read.begin"


@pytest.fixture
def node(start):
    node = start("--enable-failpoints")
    keys = ["p", *(f"p/{number:03}" for number in range(KEYS)), "q"]
    puts = [{"op": "put", "key": key, "value": "1"} for key in keys]
    for space in "/v1", "/v1/raw":
        node.succeed("POST", f"{space}/batch", {"ops": puts})
    return node


@pytest.fixture
def proxy(node, programs):
    """The node's reads hang during the first `slow` deletes."""

    def is_delete(request):
        found = request.path.endswith("/delete-range")
        is_slow = found and len(proxy.writes) < proxy.slow
        node.succeed("PUT", READS, {"actions": "pause" if is_slow else "off"})
        return found

    with Proxy(node) as proxy:
        proxy.slow, proxy.is_write, programs.url = 0, is_delete, proxy.url
        yield proxy
        proxy.shutdown()


@pytest.mark.parametrize(
    "group, space, slow, parts",
    [("kv", "/v1", 1, 1), ("kv", "/v1", 3, 10), ("raw", "/v1/raw", 2, 10)],
)
def test_a_slow_range_is_divided(node, proxy, shell, group, space, slow, parts):
    proxy.slow = slow
    done = shell(f"martlet {group} delete --prefix p/ --yes --timeout {patience(1)}s")
    assert done.text == f"{KEYS} keys removed\n" and len(proxy.writes) == slow + parts
    assert [entry["key"] for entry in node.get(f"{space}/scan")["entries"]] == ["p", "q"]
    if group == "kv":
        before = re.search(r"undo --to (\d+)", done.messages)[1]
        assert node.get(f"/v1/count?prefix=p/&at={before}")["count"] == KEYS


def test_the_division_ends_at_one_key(proxy, shell):
    proxy.slow = 100
    failed = shell(f"martlet raw delete --prefix p/ --yes --timeout {patience(1)}s", 76)
    assert "repeat the command" in failed.messages and len(proxy.writes) <= 6


def test_a_lock_divides_nothing(node, proxy, shell):
    txn = node.succeed("POST", "/v1/txns", {"ttl_seconds": 60})["txn_id"]
    node.succeed("PUT", f"/v1/kv/p/500?txn={txn}", "2")
    failed = shell(f"martlet kv delete --prefix p/ --yes --timeout {patience(1)}s", 76)
    assert "An open transaction" in failed.messages and len(proxy.writes) == 2
    assert failed.messages.startswith("error[outcome_unknown]")
    failed = shell(f"martlet kv delete --prefix p/ --yes --timeout {patience(1)}s --json", 76)
    assert json.loads(failed.text)["code"] == "outcome_unknown"
    assert node.get("/v1/count?prefix=p/")["count"] == KEYS


def test_an_unknown_outcome_divides_nothing(proxy, shell):
    proxy.steps = ["lose"]
    shell("martlet raw delete --prefix p/ --yes", 76)
    assert len(proxy.writes) == 1
