"""Reads, writes and one-request transactions on a real node."""

import pickle
import uuid
from datetime import datetime, timedelta, timezone
from decimal import Decimal

import martlet
import pytest
from martlet import Compare, Count, Delete, DeleteRange, Get, Increment, Put, Scan, Touch

KEYS = ["a b+c/../d//?#&=%41", "é😀", b"\xff\x00\xfe", b"\x00", b"\xff" * 4096, '"\\\n']


@pytest.mark.parametrize("key", KEYS, ids=range(len(KEYS)))
def test_every_key_and_value_returns_unchanged(db, key):
    raw = key.encode() if isinstance(key, str) else key
    version = db.put(key, key)
    assert db.get(key) == martlet.Entry(raw, raw, version)
    assert list(db.scan(key)) == [db.get(key)]
    db.delete(key)
    assert db.get(key) is None
    assert db.get(key, at=version).value == raw


def test_the_smallest_and_the_largest_value(db):
    for value in (b"", bytes(4 << 20)):
        db.put("a", value)
        assert db.get("a").value == value
        assert [entry.value for entry in db.scan()] == [value]


def test_text_is_never_guessed(db):
    db.put("é", b"\xff")
    assert db.get("é").key_text == "é"
    with pytest.raises(UnicodeDecodeError):
        _ = db.get("é").text


def test_an_expiry_is_set_kept_and_removed(db):
    assert db.increment("n", 5, ttl=1000) == 5
    expiry = db.get("n").expires_at
    assert expiry > datetime.now(timezone.utc)
    assert (db.increment("n"), db.get("n").expires_at) == (6, expiry)
    assert db.touch("n", ttl=None) and db.get("n").expires_at is None
    assert not db.touch("missing", ttl=5)


def test_dictionaries_and_lists_are_json(db):
    value = {"é": [2**70, 0.1, None, True]}
    db.put("a", value)
    db.txn(then=[Put("b", [value])])
    assert db.get("a").text == '{"é":[1180591620717411303424,0.1,null,true]}'
    assert [entry.json() for entry in db.scan()] == [value, [value]]
    assert db.get("a").json(parse_float=Decimal)["é"][1] == Decimal("0.1")
    db.put("c", b"\xff")
    with pytest.raises(ValueError, match="'c' is no JSON"):
        db.get("c").json()


def test_decimals_keep_their_digits_when_a_value_is_written_back(db):
    text = '{"a":[0.12345678901234567890123,-10.50,1E+400],"b":"1.5"}'
    db.put("a", text)
    db.put("a", db.get("a").json(parse_float=Decimal))
    assert db.get("a").text == text


def test_a_period_may_be_a_timedelta(db):
    brief = db.with_timeout(timedelta(minutes=2))
    version = brief.put("a", "1", ttl=timedelta(days=1, milliseconds=1))
    assert round(db.get("a").expires_at.timestamp() - (version >> 18) / 1000) == 86401
    with db.lock("lock", ttl=timedelta(minutes=1), wait=timedelta(0)):
        assert db.watch("idle").poll(timedelta(0)) is None


def test_many_keys_are_read_in_order_at_one_version(db):
    keys = [b"\xff%d" % number for number in range(2100)]
    version = db.txn(then=[Put(key, key) for key in keys[::2]]).version
    db.delete(keys[0])
    expected = [None if n % 2 else martlet.Entry(key, key, version) for n, key in enumerate(keys)]
    assert db.get_many(iter(keys), at=version) == expected
    assert db.get_many([keys[2], keys[0], keys[2]]) == [expected[2], None, expected[2]]
    assert db.get_many([]) == []
    with pytest.raises(martlet.SnapshotExpired):
        db.get_many(keys, at=1 << 58)


def test_many_keys_may_exceed_one_response(db):
    db.put("large", bytes(4 << 20))
    found = db.get_many(["large"] * 6 + ["missing"])
    assert [entry and len(entry.value) for entry in found] == [4 << 20] * 6 + [None]


@pytest.mark.parametrize("reverse", [False, True])
def test_another_client_continues_a_listing(db, reverse):
    db.txn(then=[Put(f"{folder}/{number}", "old") for folder in "ab" for number in range(5)])
    expected = list(db.scan("a/", reverse=reverse))
    first = db.page("a/", limit=3, reverse=reverse)
    db.delete_range("a/")
    second = martlet.Client(db.url).page("a/", limit=3, reverse=reverse, cursor=first.cursor)
    assert (first.entries + second.entries, second.cursor) == (expected, None)
    for other in ({"prefix": "b/"}, {"prefix": ""}, {"start": ""}):
        with pytest.raises(martlet.InvalidRequest, match="cursor_mismatch"):
            db.page(**other, reverse=reverse, cursor=first.cursor)
    assert db.page(reverse=reverse, cursor=first.cursor) == second
    assert db.page("b/", cursor="").entries == db.page("b/").entries != []
    assert len(db.page("", cursor=db.page("", limit=1).cursor).entries) == 4


@pytest.mark.parametrize(
    "write",
    [
        lambda db, **key: db.put("n", {"a": 1}, **key),
        lambda db, **key: db.delete("n", **key),
        lambda db, **key: db.delete_range("n", **key),
        lambda db, **key: db.increment("n", **key),
        lambda db, **key: db.touch("n", ttl=1000, **key),
        lambda db, **key: db.txn(then=[Increment("n")], **key),
    ],
)
def test_a_call_with_the_callers_key_takes_effect_once(db, write):
    db.put("n", "1")
    first = write(db, idempotency_key=(key := str(uuid.uuid4())))
    version = db.put("n", "5")
    assert write(martlet.Client(db.url), idempotency_key=key) == first
    with pytest.raises(martlet.InvalidRequest, match="idempotency_key_reused"):
        db.put("n", "other", idempotency_key=key)
    assert db.get("n") == martlet.Entry(b"n", b"5", version)


def test_a_scan_shows_one_version_on_all_pages(db):
    keys = [b"k/%05d" % number for number in range(2500)]
    db.txn(then=[Put(key, "old") for key in [*keys, "k", "k0"]])
    entries = db.scan("k/")
    first = next(entries)
    db.put(keys[-1], "new")
    assert [(entry.key, entry.text) for entry in [first, *entries]] == [(k, "old") for k in keys]
    for limit in (0, 1, 1000, 1001, 9999):
        found = db.scan("k/", limit=limit, reverse=True, keys_only=True)
        assert [(entry.key, entry.value) for entry in found] == [
            (key, b"") for key in keys[::-1][:limit]
        ]
    assert db.count(start=keys[10], end=keys[20]) == 10
    assert (db.delete_range("k/"), db.count()) == (2500, 2)


def test_a_txn_returns_the_results_of_its_branch(db):
    version = db.put("a", "1")
    then = [Increment("a", 2), Put("b/1", "x"), Put("b/2", "y"), Count("b/"), DeleteRange("b/1")]
    then += [Touch("none", ttl=5), Delete("b/2"), Get("b/2")]
    conditions = [Compare("a", value="1"), Compare("a", version=version)]
    done = db.txn(conditions, then)
    assert done and done.results == [3, None, None, 2, 1, False, None, None]
    again = db.txn([Compare("a", exists=True), *conditions], then, [Get("a"), Scan("a")])
    entry = martlet.Entry(b"a", b"3", done.version)
    assert not again and again.failed_compare == 1
    assert again.results == [entry, ([entry], False)]


def test_the_largest_txn_fits_into_a_recorded_outcome(db):
    assert db.txn(then=[Put(f"k/{number}", "v") for number in range(10_000)])
    assert db.count("k/") == 10_000


def test_a_txn_that_only_reads_may_return_more_than_a_recorded_outcome(db):
    db.put("a", "x" * 100_000)
    assert len(db.txn(then=[Get("a")]).results[0].value) == 100_000
    with pytest.raises(martlet.TooLarge, match="Nothing was written"):
        db.txn(then=[Get("a"), Delete("a")])


MISTAKES = [
    lambda db: db.txn([Compare("a", valeu="2")], [Delete("a")]),
    lambda db: db.txn([Compare("a")], [Delete("a")]),
    lambda db: db.txn([Compare("a", value=None)], [Delete("a")]),
    lambda db: db.txn([Compare("a", exists="false")], [Delete("a")]),
    lambda db: db.txn([Compare("a", exists=True, value="2")], [Delete("a")]),
    lambda db: db.txn([Compare("a", at_least=0.5)], [Delete("a")]),
    lambda db: db.txn([{"key": "a", "valeu": "2"}], [Delete("a")]),
    lambda db: db.txn(None, [Delete("a")]),
    lambda db: db.txn([Delete("a")]),
    lambda db: db.put("a", "2", if_verison=1),
    lambda db: db.put("a", "2", if_version=None),
    lambda db: db.put("a", "2", if_absent=None),
    lambda db: db.put("a", 2),
    lambda db: db.delete("a", if_version=None),
    lambda db: db.delete_range(),
    lambda db: db.delete_range(""),
    lambda db: db.delete_range(start="a"),
    lambda db: db.delete_range(start="", end="b"),
    lambda db: db.delete_range("a", end=""),
    lambda db: db.increment("a", True),
    lambda db: db.scan("a", limit=-1),
    lambda db: db.get_many("a"),
    lambda db: db.put("a", [float("nan")]),
    lambda db: db.put("a", [Decimal("nan")]),
    lambda db: db.put("a", {"a": {1}}),
    lambda db: db.put("a", "2", ttl=1.5),
    lambda db: db.put("a", "2", idempotency_key=""),
    lambda db: db.put("a", "2", idempotency_key="a\r\nIf-Match: 1"),
    lambda db: db.put("a", "2", ttl=martlet.KEEP, idempotency_key="a"),
    lambda db: db.put("a", "2", ttl=martlet.KEEP, idempotency_key=False),
    lambda db: db.txn(then=[Put("a", "2", ttl=martlet.KEEP)]),
]


@pytest.mark.parametrize("mistake", MISTAKES, ids=range(len(MISTAKES)))
def test_a_mistake_is_an_error_and_writes_nothing(db, mistake):
    version = db.put("a", "1")
    with pytest.raises((TypeError, ValueError)):
        mistake(db)
    assert db.get("a").version == version


PROBLEMS = [
    (martlet.PreconditionFailed, lambda db: db.put("a", "", if_absent=True)),
    (martlet.PreconditionFailed, lambda db: db.delete("a", if_version=1)),
    (martlet.NotANumber, lambda db: db.increment("a")),
    (martlet.NumberOverflow, lambda db: db.increment("max")),
    (martlet.InvalidRequest, lambda db: db.put("", "")),
    (martlet.InvalidRequest, lambda db: db.put("a", "", ttl=0)),
    (martlet.TooLarge, lambda db: db.put("k" * 4097, "")),
    (martlet.TooLarge, lambda db: db.put("a", bytes((4 << 20) + 1))),
    (martlet.TooLarge, lambda db: db.put("a", bytes(20 << 20))),
]


@pytest.mark.parametrize("kind, action", PROBLEMS, ids=range(len(PROBLEMS)))
def test_each_kind_of_problem_has_its_exception(db, kind, action):
    db.txn(then=[Put("a", "text"), Put("max", str(2**63 - 1))])
    with pytest.raises(martlet.MartletError) as caught:
        action(db)
    copy = pickle.loads(pickle.dumps(caught.value))
    assert (type(copy), str(copy), copy.code) == (kind, str(caught.value), caught.value.code)
    assert db.get("a").text == "text"


@pytest.mark.parametrize(
    "url", ["", [], "127.0.0.1:7171", "ftp://a", "http://a/v1", "http://a:b", "http://u:secret@a"]
)
def test_a_wrong_address_is_refused_before_any_request(url):
    with pytest.raises(ValueError) as caught:
        martlet.Client(url)
    assert "secret" not in str(caught.value)


def test_comparisons_other_than_equality(db):
    def holds(key, **condition):
        return db.txn([Compare(key, **condition)]).succeeded

    db.txn(then=[Put("n", "30"), Put("text", "thirty")])
    truths = {"less": "001", "at_most": "011", "greater": "100", "at_least": "110"}
    for name, expected in truths.items():
        assert "".join(str(int(holds("n", **{name: n}))) for n in (29, 30, 31)) == expected
        assert not holds("text", **{name: 30})
    assert holds("missing", at_least=0) and holds("missing", not_equal="")
    assert holds("n", not_equal=b"\xff") and not holds("n", not_equal="30")
