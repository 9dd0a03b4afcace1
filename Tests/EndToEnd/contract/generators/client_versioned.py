#!/usr/bin/env python3
"""Every operation on versioned keys, by the Python client that openapi-generator makes.

    client_versioned.py FOLDER URL

FOLDER holds the generated package `martlet_client`.
"""
import sys

sys.path.insert(0, sys.argv[1])

from martlet_client import ApiClient, ApiException, Configuration  # noqa: E402
from martlet_client import ClusterApi, KVApi, TransactionsApi, models  # noqa: E402

client = ApiClient(Configuration(host=sys.argv[2]))
kv, transactions = KVApi(client), TransactionsApi(client)
KEYS = ["a/../b", "//", " ", "a b", "+", "%2F", "?", "#", "\0", "é", "鍵/値", "🪶", "k" * 4096]


def same(actual, expected):
    assert actual == expected, f"{str(actual)[:300]!r} is not {str(expected)[:300]!r}"


def fails(status, code, operation, *arguments, **named):
    try:
        operation(*arguments, **named)
    except ApiException as error:
        same(error.status, status)
        assert f'"code":"{code}"' in error.body, error.body
        return
    raise AssertionError(f"{operation.__name__} did not fail")


def op(name, **fields):
    return models.KvOp(op=name, **fields)


def values():
    written = kv.put_value("plain", b"one", ttl_seconds=3600)
    same(kv.get_value("plain"), b"one")
    kv.head_value("plain")
    again = kv.put_value("plain", b"two", if_match=f'"{written.version}"')
    same(kv.get_value("plain", at=written.version), b"one")
    fails(412, "precondition_failed", kv.put_value, "plain", b"3", if_match=f'"{written.version}"')
    same(kv.delete_value("plain", return_previous=True).previous.version, again.version)
    fails(404, "key_not_found", kv.get_value, "plain")


def entries():
    for key in KEYS:
        written = kv.put_entry(models.KvWrite(key=key, value=key, if_absent=True))
        entry = kv.get_entry(key=key)
        same((entry.key, entry.value, entry.version), (key, key, written.version))
        fails(412, "precondition_failed", kv.put_entry,
              models.KvWrite(key=key, value="", if_absent=True))
        same(kv.delete_entry(key=key, if_version=written.version, return_previous=True)
             .previous.value, key)


def pages():
    """All pages of a scan show one moment, whatever is written meanwhile."""
    for number in range(5):
        kv.put_entry(models.KvWrite(key=f"page/{number}", value=str(number)))
    page = kv.scan_keys(prefix="page/", limit=2)
    found, version = [], page.version
    kv.delete_range(models.RawRangeDeletion(prefix="page/"))
    while True:
        found += [entry.value for entry in page.entries]
        same(page.version, version)
        if page.next_cursor is None:
            break
        page = kv.scan_keys(cursor=page.next_cursor)
    same(found, ["0", "1", "2", "3", "4"])
    same(kv.count_keys(prefix="page/").count, 0)
    same(kv.count_keys(prefix="page/", at=version).count, 5)


def changes() -> None:
    since = kv.list_changes(prefix="watched/", wait_seconds=0).version
    first = kv.put_entry(models.KvWrite(key="watched/a", value="1", ttl_seconds=3600)).version
    last = transactions.run_txn(models.Txn(then=[
        op("put", key="watched/b", value_base64="/w=="), op("delete", key="watched/a")])).version
    found = kv.list_changes(prefix="watched/", since=since, previous=True)
    same([commit.version for commit in found.commits], [first, last])
    deleted, put = found.commits[1].changes
    same((deleted.kind, deleted.key, deleted.previous.value), ("delete", "watched/a", "1"))
    same((put.kind, put.value_base64, put.previous), ("put", "/w==", None))
    same(kv.list_changes(key="watched/a", since=found.version, wait_seconds=0).commits, [])
    fails(400, "invalid_argument", kv.watch_keys, since=since, initial=True)
    kv.delete_range(models.RawRangeDeletion(prefix="watched/"))


def numbers():
    same(kv.increment_key(models.KvIncrement(key="n", delta=41)).value, "41")
    same(kv.increment_key(models.KvIncrement(key="n")).value, "42")
    touched = kv.touch_key(models.KvTouch(key="n", ttl_seconds=60)).expires_at
    assert touched is not None
    same(kv.get_entry(key="n").expires_at, touched)
    same(kv.increment_key(models.KvIncrement(key="n", ttl_seconds=9)).expires_at, touched)
    kept = kv.run_batch(models.KvBatch(ops=[op("touch", key="n", persist=True), op("count")]))
    same((kept.results[0].expires_at, kept.results[1].count), (None, 1))
    batch = kv.run_batch(models.KvBatch(ops=[
        op("put", key="n", value="x"), op("increment", key="n"), op("get", key="n")]))
    same((batch.failed, batch.results[1].error.code), (1, "not_a_number"))
    same(batch.results[2].entry.value, "x")


def transfers():
    def accounts():
        page = kv.scan_keys(prefix="account/")
        return {entry.key: entry.value for entry in page.entries}

    transactions.run_txn(models.Txn(then=[
        op("put", key="account/ada", value="100"), op("put", key="account/bob", value="100")]))
    transfer = models.Txn(
        compare=[models.KvComparison(key="account/ada", value="100")],
        then=[op("increment", key="account/ada", delta=-30),
              op("increment", key="account/bob", delta=30)],
        otherwise=[op("get", key="account/ada")])
    before = transactions.get_version().version
    done = transactions.run_txn(transfer)
    same((done.succeeded, [each.value for each in done.results]), (True, ["70", "130"]))
    missed = transactions.run_txn(transfer)
    same((missed.succeeded, missed.failed_compare), (False, 0))
    same(missed.results[0].entry.value, "70")
    same(accounts(), {"account/ada": "70", "account/bob": "130"})
    same(kv.get_entry(key="account/bob", at=before).value, "100")
    checked = transactions.run_txn(models.Txn(compare=[
        models.KvComparison(key="account/ada", **condition) for condition in [
            {"not_equal": "100"}, {"at_least": 70}, {"at_most": 70},
            {"less": 71}, {"greater": 70}]]))
    same((checked.succeeded, checked.failed_compare), (False, 4))


def settings():
    """The length of the history is changed, seen, and set back."""
    cluster = ClusterApi(client)
    before = cluster.get_settings().history_seconds
    changed = cluster.change_settings(models.SettingsChange(history_seconds=before + 60))
    same(changed.history_seconds, before + 60)
    same(cluster.get_settings().history_seconds, before + 60)
    cluster.change_settings(models.SettingsChange(history_seconds=before))


def undo():
    before = transactions.get_version(age_seconds=0).version
    kv.delete_range(models.RawRangeDeletion(prefix="account/"))
    wanted = models.Undo(prefix="account/", version=before, dry_run=True)
    plan = transactions.undo_changes(wanted)
    same([(each.kind, each.key) for each in plan.changes],
         [("put", "account/ada"), ("put", "account/bob")])
    same(kv.count_keys(prefix="account/").count, 0)
    wanted.dry_run, wanted.until = None, plan.version
    done = transactions.undo_changes(wanted)
    same((done.restored, done.deleted, done.kept, done.next), (2, 0, 0, None))
    same(transactions.undo_changes(wanted).restored, 0)
    same(kv.get_entry(key="account/bob").value, "130")


def optimism():
    """Reads at a version, then one commit; a change in between is refused."""
    kv.put_entry(models.KvWrite(key="seat/1", value="free"))
    version = transactions.get_version().version
    same(kv.get_entry(key="seat/1", at=version).value, "free")

    def take(name, **read):
        ops = [op("put", key="seat/1", value=name)]
        return models.Commit(read_version=version, ops=ops, **read)

    taken = transactions.commit_writes(take("ada"))
    same(kv.get_entry(key="seat/1").version, taken.version)
    fails(409, "txn_conflict", transactions.commit_writes, take("bob"))
    fails(409, "txn_conflict", transactions.commit_writes, models.Commit(
        read_version=version, ops=[op("put", key="note", value="free seat")],
        read_keys=[models.KvKey(key="other")], read_ranges=[models.KvRange(prefix="seat/")]))


def repetition():
    """A request that is sent twice takes effect once."""
    kv.put_entry(models.KvWrite(key="balance", value="100"))
    payment = models.KvIncrement(key="balance", delta=-30)
    for _ in range(3):
        same(kv.increment_key(payment, idempotency_key="payment-1").value, "70")
    fails(422, "idempotency_key_reused", kv.increment_key,
          models.KvIncrement(key="balance", delta=-31), idempotency_key="payment-1")
    # As a response with outcome_unknown would name them: one that was carried out, and one that
    # never arrived.
    same(transactions.get_txn("B2JhbGFuY2UJcGF5bWVudC0xJAshSZa2cSU").state, "committed")
    same(transactions.resolve_txn("BGxhdGUEbGF0ZaoYKxw6L_M8").state, "not_committed")
    fails(409, "txn_aborted", kv.put_entry, models.KvWrite(key="late", value="1"),
          idempotency_key="late")


def diagnostics():
    """The stored versions of a key include its deletion. Small transactions leave no locks."""
    written = kv.put_value("inspected", b"abc", ttl_seconds=3600)
    deleted = kv.delete_value("inspected")
    found = transactions.list_versions(key="inspected")
    same([(each.version, each.change, each.value_bytes) for each in found.versions],
         [(deleted.version, "delete", None), (written.version, "put", 3)])
    same((found.pending_write, found.locks, found.truncated), (False, [], False))
    same(transactions.list_versions(key="inspected", limit=1).truncated, True)
    same(transactions.list_locks(limit=10).locks, [])


def replays():
    """Every write is replayed once, so that its recorded response is checked too."""
    version = transactions.get_version().version
    put = [op("put", key="r/1", value="1")]
    for write, *arguments in [
            (transactions.commit_writes, models.Commit(read_version=version, ops=put)),
            (transactions.run_txn, models.Txn(then=put)),
            (kv.put_value, "r/1", b"2"),
            (kv.put_entry, models.KvWrite(key="r/2", value="1", if_absent=True)),
            (kv.touch_key, models.KvTouch(key="r/1", ttl_seconds=600)),
            (kv.increment_key, models.KvIncrement(key="r/1")),
            (transactions.undo_changes, models.Undo(prefix="r/", version=version)),
            (kv.delete_value, "r/1"),
            (kv.delete_entry, "r/2"),
            (kv.delete_range, models.RawRangeDeletion(prefix="r/")),
            (ClusterApi(client).change_settings, models.SettingsChange(history_seconds=600))]:
        send = getattr(write.__self__, f"{write.__name__}_with_http_info")
        first, second = (send(*arguments, idempotency_key=write.__name__) for _ in range(2))
        same((second.status_code, second.raw_data), (first.status_code, first.raw_data))
        same([each.headers.get("martlet-replayed") for each in (first, second)], [None, "true"])


def json_values():
    key = kv.insert_value("posts/", b'{"title":"Hi","draft":true}').key
    kv.patch_value(key, {"draft": None})
    like = [{"op": "increment", "path": "/likes", "value": 10**29}]
    patched = kv.patch_value(key, like, return_entry=True, encoding="json")
    same(patched.entry.value_json, {"title": "Hi", "likes": 10**29})
    is_liked = models.KvComparison(key=key, path="/likes", op="gt", value_json=0)
    copy = op("insert", prefix="posts/", value_json=[1])
    made = transactions.run_txn(models.Txn(compare=[is_liked], then=[copy])).results[0].key
    same(kv.get_value(made, type="bytes", range="bytes=1-"), b"1]")
    fails(409, "patch_failed", kv.patch_value, made, like)


if __name__ == "__main__":
    for part in [
            values, entries, pages, changes, numbers, optimism, repetition, replays, diagnostics,
            transfers, json_values, settings, undo]:
        part()
        print(part.__name__, flush=True)
