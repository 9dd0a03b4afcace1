"""Each event loop limits the reads of a token, and the node keeps threads for those of others."""

from concurrent.futures import ThreadPoolExecutor

from harness import LOOPS, SMALL, send, until

POINT = "/v1/debug/failpoints/read.end"
ROWS = 1000


def test_a_token_that_fills_the_places_of_all_loops_stops_no_other_read(new_cluster):
    node = new_cluster(1, tokens=True, options=[*SMALL, "--enable-failpoints"])[0]
    node.finish_first_searches()
    puts = [{"op": "put", "key": f"rows/{n}", "value": "1"} for n in range(ROWS)]
    node.succeed("POST", "/v1/txn", {"then": puts})
    terms = {"rights": [{"space": "kv", "prefix": "", "read": True}], "work_per_second": 10**6}
    secret = node.succeed("PUT", "/v1/tokens/greedy", terms)["secret"]
    query = "POST", "/v1/query?timeout_ms=300000", {"prefix": "rows/", "group_by": ["_key"]}
    count, places = 8 * LOOPS, max(2, LOOPS)

    def have_arrived():
        return len(node.get("/v1/requests?token=greedy")["requests"]) == count

    with ThreadPoolExecutor(count) as pool:
        try:
            earlier = node.succeed("PUT", POINT, {"actions": f"{places}*pause->off"})["hits"]
            queries = [pool.submit(send, node.url, *query, secret=secret) for _ in range(count)]
            until(have_arrived, "all queries")
            until(lambda: node.get(POINT)["hits"] >= earlier + places, "all places of long reads")
            assert node.get("/v1/count?prefix=rows/")["count"] == ROWS
            assert not any(each.done() for each in queries)
        finally:
            node.succeed("DELETE", POINT)
    assert {each.result().status for each in queries} == {200}
