"""Which reads yield the processor to other requests."""

import contextlib
import os

import pytest
from harness import Client

RIGHTS = [{"space": "kv", "prefix": "", "read": True}]


def lowered_threads(node):
    count = 0
    for thread in os.listdir(f"/proc/{node.process.pid}/task"):
        # A thread of the start may end meanwhile.
        with contextlib.suppress(ProcessLookupError):
            count += os.getpriority(os.PRIO_PROCESS, int(thread)) > os.nice(0)
    return count


@pytest.mark.skipif(os.nice(0) == 19, reason="no priority is lower")
def test_only_the_counts_of_a_limited_token_have_a_lower_priority(new_cluster):
    node = new_cluster(1, tokens=True)[0]
    rows = [{"op": "put", "key": f"rows/{number}", "value": "1"} for number in range(1000)]
    node.succeed("POST", "/v1/txn", {"then": rows})
    # Writes can wait for compactions and snapshots, whose threads exist from the start.
    assert lowered_threads(node) == 0
    for name, limits in {"free": {}, "limited": {"work_per_second": 10**6}}.items():
        secret = node.succeed("PUT", f"/v1/tokens/{name}", {"rights": RIGHTS, **limits})["secret"]
        with Client(node.url, secret) as client:
            assert client.succeed("GET", "/v1/count?prefix=rows/")["count"] == len(rows)
        assert (lowered_threads(node) > 0) == bool(limits)
