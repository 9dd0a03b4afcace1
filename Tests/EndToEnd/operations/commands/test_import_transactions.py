"""An import writes new keys by transactions, and everything else by batches."""

import json
import re

import pytest
from harness.proxy import Proxy, problem

ROWS = 2500
TXN, BATCH = "/v1/txn", "/v1/batch"


@pytest.fixture
def proxy(node, programs, tmp_path):
    """Commands go through it. `paths` has those of their POSTs, and f.csv has three batches."""

    def note(request):
        if request.command == "POST":
            started.paths.append(request.path.split("?")[0])
        return request.path == TXN

    (tmp_path / "f.csv").write_text("id,name\n" + "".join(f"r{n},mine\n" for n in range(ROWS)))
    with Proxy(node) as started:
        started.paths, started.is_write = [], note
        programs.url = started.url
        yield started
        started.shutdown()


def count(node):
    return node.get("/v1/count?prefix=f/")["count"]


def test_a_new_table_takes_one_request_for_each_batch(proxy, node, shell):
    done = shell("martlet kv import f.csv --json")
    assert (json.loads(done.text)["keys"], count(node)) == (ROWS, ROWS)
    assert proxy.paths == [TXN] * 3


def test_a_batch_whose_response_is_lost_finds_its_own_rows(proxy, node, shell):
    proxy.steps = ["lose"]
    done = shell("martlet kv import f.csv --json")
    assert (json.loads(done.text)["imported"], count(node)) == (ROWS, ROWS)
    assert proxy.paths == [TXN, BATCH, BATCH, TXN, TXN]


def test_no_transaction_follows_a_refusal(proxy, node, shell):
    proxy.steps = [problem(413, "too_large")]
    shell("martlet kv import f.csv")
    assert count(node) == ROWS
    assert proxy.paths == [TXN] + [BATCH] * 3


def test_the_advice_takes_back_the_transactions_before_a_replacement(proxy, node, shell):
    node.succeed("PUT", f"/v1/kv/f/r{ROWS - 1}", b"old")
    done = shell("martlet kv import f.csv --prefix f/ --key-column id --replace")
    assert "1 value replaced" in done.text
    assert proxy.paths == [BATCH, BATCH, TXN, TXN, BATCH, BATCH]
    shell(re.search(r"undo: (martlet kv undo .*?) --dry-run", done.text)[1])
    assert (count(node), shell(f"martlet kv get f/r{ROWS - 1}").text) == (1, "old")


def test_expiries_go_into_a_batch(proxy, node, shell):
    shell("""echo '{"key":"f/short","value":"1","ttl_seconds":600}' | martlet kv import""")
    assert "Martlet-Expires-At" in node.send("GET", "/v1/kv/f/short").headers
    assert proxy.paths == [BATCH]
