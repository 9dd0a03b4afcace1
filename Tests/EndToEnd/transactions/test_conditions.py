"""Conditions across regions. The folder `indexes` has the thorough tests, which take longer."""

from harness import Cluster
from open_txns import background, ok, put, store, stored

NEW = {
    "columns": [{"name": "state", "type": "text"}],
    "where": [{"column": "state", "op": "eq", "value": "new"}],
}
RANGE = {"start": "a", "end": "zz", "matching": NEW}


def test_one_client_books_and_each_job_is_taken_once(cluster: Cluster) -> None:
    def send_all(bodies: list[dict]) -> list[dict]:
        sent = [background(cluster[n % 3].send, "POST", "/v1/txn", b) for n, b in enumerate(bodies)]
        return [ok(each.result()).json() for each in sent]

    free = RANGE | {"exists": False}
    bookings = send_all([{"compare": [free], "then": [put(k, '{"state":"new"}')]} for k in "akz"])
    assert sum(each["succeeded"] for each in bookings) == len(stored(cluster)) == 1

    store(cluster, **dict.fromkeys("abckz", '{"state":"new"}'))
    take = RANGE | {"op": "merge", "value_json": {"state": "taken"}, "limit": 1}
    jobs = send_all([{"then": [take | {"return_entry": True}]}] * 3)
    assert sorted(each["results"][0]["entries"][0]["key"] for each in jobs) == ["a", "b", "c"]
    (deletion,) = send_all([{"then": [RANGE | {"op": "delete"}]}])
    assert deletion["results"] == [{"ok": True, "count": 2}]
    assert stored(cluster) == dict.fromkeys("abc", '{"state":"taken"}')
