"""A batch runs the operations on each key in order."""

from open_txns import put


def test_puts_keep_their_order_in_a_busy_turn(start):
    node = start()
    node.succeed("PUT", "/v1/kv/large", "x" * 1_500_000)
    # The touch uses up the work of its turn. The reader threads have no room for so many writes.
    ops = [{"op": "touch", "key": "large", "ttl_seconds": 600}]
    ops += [put(f"k{number}", value) for number in range(900) for value in ("first", "last")]
    node.succeed("POST", "/v1/batch", {"ops": ops})
    entries = node.get("/v1/scan?prefix=k&limit=1000")["entries"]
    assert [each["value"] for each in entries] == ["last"] * 900
