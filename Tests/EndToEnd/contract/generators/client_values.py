#!/usr/bin/env python3
"""The steps of test_generated_values.py in Python: client_values.py FOLDER URL"""
import copy
from decimal import Decimal

import pytest
from client_versioned import fails, kv, op, same, transactions
from martlet_client import models
from urllib3.exceptions import ProtocolError

rows = kv.run_query(models.TableQuery(prefix="in/document", select=["_value"])).rows
write = models.KvWrite(key="out/row", value_json=rows[0]["_value"])
kv.put_entry(write)
entry = kv.get_entry(key="in/document", encoding="json")
value = copy.deepcopy(entry.value_json)
same((value["price"], value["long"][2]["n"] + 0.1), (19.99, 0))
transactions.run_txn(models.Txn(then=[op("put", key="out/entry", value_json=value)]))
text = models.KvWrite.from_json(write.to_json()).to_json()
assert '"price": 19.99' in text and '"n": -0.10000000000000000001' in text
with pytest.raises(ValueError, match="JSON has no NaN"):
    kv.patch_value("out/row", {"price": Decimal("NaN")})
for name in "bytes", "empty":
    kv.put_value(f"out/{name}", kv.get_value(f"in/{name}"))

txn = transactions.begin_txn().txn_id
kv.patch_value("out/merged", {"a": None}, txn=txn)
kv.delete_value("out/deleted", txn=txn)
transactions.commit_txn(txn)

for bounds in {"start": "a", "end": None}, {"start_base64": None, "end": "z"}:
    fails(400, "invalid_range", kv.delete_range, models.RawRangeDeletion(**bounds))
    undo = models.Undo(version=entry.version, **bounds)
    fails(400, "invalid_range", transactions.undo_changes, undo)
    fails(400, "invalid_range", kv.run_batch, models.KvBatch(ops=[op("delete_range", **bounds)]))
    rows = {"matching": {"where": [{"column": "_key", "op": "not_null"}]}, **bounds}
    fails(400, "invalid_range", transactions.run_txn, models.Txn(then=[op("delete", **rows)]))
    none = models.KvComparison(exists=False, **bounds)
    fails(400, "invalid_range", transactions.run_txn, models.Txn(compare=[none]))
for bounds in {"start": "z"}, {"prefix": "z", "start": None, "end": None}:
    kv.delete_range(models.RawRangeDeletion(**bounds))
transactions.undo_changes(models.Undo(key="z", start=None, end=None, version=entry.version))

lost = {"key": "out/row", "value": "", "if_version": None}
fails(400, "invalid_argument", kv.put_entry, models.KvWrite(**lost))
fails(400, "invalid_argument", kv.run_batch, models.KvBatch(ops=[op("put", **lost)]))
txn = models.Txn(compare=None, then=[op("delete", key="out/row")])
fails(400, "invalid_argument", transactions.run_txn, txn)
pytest.raises(ValueError, kv.delete_entry, key="out/row", if_version=None).match("leave it out")
pytest.raises(ValueError, kv.put_value, "out/row", b"", if_match=None).match("leave it out")
same(kv.get_value("in/empty", if_none_match=None), b"")

commits = kv.list_changes(prefix="in/e", or_prefix=[], since=entry.version).commits
print("changes:", *(change.key for commit in commits for change in commit.changes))
with pytest.raises(ValueError, match="empty list"):
    kv.list_changes(or_prefix=[], since=entry.version)
print("no prefix: refused")
with pytest.raises(ValueError, match="empty list"):
    kv.stream_query(prefix="in/document", where_any=[])
print("no alternative: refused")
print("first page:", len(kv.scan_keys(prefix="in/", cursor="").entries))
pytest.raises(ProtocolError, kv.put_value, "lost", b"1", if_none_match="*")
print("lost put: unknown")
pytest.raises(ProtocolError, kv.delete_value, "lost", if_match="*")
print("lost delete: unknown")
