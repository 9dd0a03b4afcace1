"""One connection may use the limits of the whole node, however many cores it has."""

import random
import subprocess

from harness import MIB, WAIT_SECONDS, until

OPTIONS = ["--cores", "63", "--cache-size", "64MiB"]


def test_a_response_may_exceed_the_share_of_its_core(new_cluster):
    node = new_cluster(1, options=OPTIONS)[0]
    for number in range(7):
        node.succeed("PUT", f"/v1/kv/{number}", random.randbytes(4 * MIB))
    gets = [{"op": "get", "key": str(number)} for number in range(7)]
    for ops in gets, [{"op": "put", "key": "a", "value": "1"}, *gets]:
        response = node.send("POST", "/v1/batch", {"ops": ops})
        assert response.status == 200
        assert len(response.body) > 32 * MIB


def test_the_waiting_writes_of_a_connection_may_exceed_the_share_of_its_core(new_cluster, tmp_path):
    node, value = new_cluster(1, options=OPTIONS)[0], tmp_path / "value"
    value.write_bytes(b"x" * 100_000)
    lock = {"ttl_seconds": 60, "ops": [{"op": "get", "key": "a", "lock": True}]}
    holder = node.succeed("POST", "/v1/txns", lock)["txn_id"]
    command = ["h2load", "-n50", "-m50", "-d", value, "-H", ":method: PUT", f"{node.url}/v1/kv/a"]

    def waiters():
        return sum(each["waiter_count"] for each in node.get("/v1/locks")["open_transactions"])

    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as puts:
        until(lambda: waiters() == 50, "all puts to wait")
        node.succeed("POST", f"/v1/txns/{holder}/rollback")
        assert "50 2xx" in puts.communicate(timeout=WAIT_SECONDS)[0]
