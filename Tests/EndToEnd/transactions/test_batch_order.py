"""A batch runs the operations on each key in order."""

from concurrent.futures import ThreadPoolExecutor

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


def test_raw_puts_keep_their_order_beside_range_deletes(start):
    node = start()
    # This key shares the latch of `k`, so each put waits for another log entry.
    others = [{"op": "increment", "key": "x8560"}] * 300
    for first in range(0, 100, 20):
        numbers = range(first, first + 20)
        puts = [put("k", str(number)) | {"return_previous": True} for number in numbers]
        ops = [op for each in puts for op in (*others, each)]
        with ThreadPoolExecutor() as pool:
            batch = pool.submit(node.succeed, "POST", "/v1/raw/batch", {"ops": ops})
            while not batch.done():
                node.succeed("POST", "/v1/raw/delete-range", {"prefix": "k"})
                # The range stays open for some log entries.
                for _ in range(3):
                    node.succeed("PUT", "/v1/raw/kv/other", "")
        results = batch.result()["results"][len(others) :: len(others) + 1]
        for number, result in zip(numbers, results, strict=True):
            assert result["ok"], result
            assert not result.get("previous") or int(result["previous"]["value"]) < number
