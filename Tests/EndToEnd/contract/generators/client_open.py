#!/usr/bin/env python3
"""Open transactions with the generated Python client: client_open.py FOLDER URL"""
from concurrent.futures import ThreadPoolExecutor

from client_versioned import fails, kv, op, same, transactions
from harness import until
from martlet_client import models


def begin(key):
    ops = [op("get", key=key, lock_mode="update")]
    begun = transactions.begin_txn(txn_options=models.TxnOptions(ttl_seconds=600, ops=ops))
    same((begun.state, begun.results[0].found), ("open", False))
    return begun.txn_id


older = begin("open/a")
same(kv.put_value("open/a", b"1", txn=older).state, "open")
same(kv.delete_value("open/c", txn=older).state, "open")
same(kv.get_value("open/a", txn=older, lock=True), b"1")
same(kv.get_entry(key="open/a", txn=older).version, None)
same([each.value for each in kv.scan_keys(prefix="open/", txn=older).entries], ["1"])
same(kv.count_keys(prefix="open/", txn=older).count, 1)
same(transactions.keep_txn_alive(older).state, transactions.get_txn(older).state)

younger = begin("open/b")
batch = models.KvBatch(ops=[op("put", key="open/b", value="2")])
same(kv.run_batch(batch, txn=older, wait_seconds=0).results[0].error.code, "lock_timeout")
with ThreadPoolExecutor() as pool:
    step = pool.submit(kv.run_batch, batch, txn=older, wait_seconds=300)
    wait = until(lambda: transactions.list_locks().open_transactions[0].waits_for)
    same((wait.txn_id, wait.key), (younger, "open/b"))
    fails(409, "txn_deadlock", kv.delete_value, "open/a", txn=younger)
same(step.result().failed, 0)
same(transactions.rollback_txn(younger).state, "not_committed")
more = models.TxnCompletion(ops=[op("put", key="open/c", value="3")])
version = transactions.commit_txn(older, txn_completion=more).version
same([each.version for each in kv.scan_keys(prefix="open/").entries], [version] * 3)
same(transactions.commit_txn(transactions.begin_txn().txn_id).state, "committed")
print("open")
