#!/usr/bin/env python3
"""Conditions on rows with the generated Python client: client_matching.py FOLDER URL"""
from client_versioned import fails, kv, op, same, transactions
from martlet_client import models


def in_state(state: str, kind: str = "text") -> models.RowFilter:
    return models.RowFilter(
        columns=[models.QueryColumn(name="state", type=kind)],
        where=[models.QueryCondition(column="state", op="eq", value=state)],
    )


def run(*then: models.KvOp, **members: object) -> models.TxnResult:
    return transactions.run_txn(models.Txn(then=list(then), **members), encoding="json")


none_new = models.KvComparison(prefix="jobs/", exists=False, matching=in_state("new"))
puts = [op("put", key=f"jobs/{number}", value_json={"state": "new"}) for number in range(3)]
same([run(*puts, compare=[none_new]).failed_compare for _ in range(2)], [None, 0])

page = kv.scan_keys(prefix="jobs/", limit=1)
query = {"prefix": "jobs/", "select": ["_key"], "limit": 1}
rows = kv.run_query(models.TableQuery(**query))

take = {"matching": in_state("new"), "value_json": {"state": "taken"}, "return_entry": True}
(first,) = run(op("merge", prefix="jobs/", limit=1, **take)).results
same([(each.key, each.value_json) for each in first.entries], [("jobs/0", {"state": "taken"})])
(rest,) = run(op("merge", **first.next.to_dict(), limit=5, **take)).results
same((first.count, first.next.end, rest.count, rest.next), (1, "jobs0", 2, None))

fails(400, "invalid_argument", run, op("delete", prefix="jobs/", matching=None))
fails(422, "type_mismatch", run, op("delete", prefix="jobs/", matching=in_state("1", "int64")))
deletion = op("delete", start="jobs/", end="jobs/2", matching=in_state("taken"))
same(kv.run_batch(models.KvBatch(ops=[deletion])).results[0].count, 2)

for at, key in (None, "jobs/1"), ("latest", "jobs/2"):
    same(kv.scan_keys(cursor=page.next_cursor, at=at).entries[0].key, key)
    later = models.TableQuery(**query, cursor=rows.next_cursor, at=at)
    same(kv.run_query(later).rows, [{"_key": key}])
print("matching")
