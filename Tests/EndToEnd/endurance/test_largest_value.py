"""One value of the largest size stalls no event loop, although JSON makes it six times as long."""

import pytest
from harness import MIB
from harness.busy import require_bounded_steps
from open_txns import ok

pytestmark = pytest.mark.long

ZEROS = bytes(4 * MIB)
READS = {
    "page": ("GET", "/v1/scan"),
    "raw page": ("GET", "/v1/raw/scan"),
    "stream": ("GET", "/v1/scan", None, {"Accept": "application/x-ndjson"}),
    "transaction": ("POST", "/v1/txn", {"then": [{"op": "get", "key": "k"}]}),
    "open transaction": ("POST", "/v1/txns", {"ops": [{"op": "get", "key": "k"}]}),
    "batch": ("POST", "/v1/batch", {"ops": [{"op": "get", "key": "k"}]}),
}


@pytest.mark.parametrize("name", READS)
def test_control_characters_in_json(name, start):
    node = start()
    for base in ("/v1", "/v1/raw"):
        ok(node.send("PUT", f"{base}/kv/k", ZEROS))
    assert ok(node.send(*READS[name])).text.count("\\u0000") == len(ZEROS)
    require_bounded_steps(node)
