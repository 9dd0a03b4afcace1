"""No way of writing, no race and no kill gives two rows the same value in a unique index."""

import contextlib
import http.client
import json
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest
from declared import declare, remove
from harness import SMALL, Cluster, target, until

INDEX = {"prefix": "u/", "columns": [{"name": "mail", "type": "text_lower"}], "unique": True}
MERGE = {"Content-Type": "application/merge-patch+json"}
RACERS = [f"u/{letter}" for letter in "abcdijklwxyz"]


def divide(cluster):
    """Puts u/a, u/i and u/z into three regions."""
    cluster.split("u/h", "kv")
    cluster.split("u/p", "kv")
    return cluster


def put(key, mail):
    return {"op": "put", "key": key, "value": json.dumps({"mail": mail})}


def delete(key):
    return {"op": "delete", "key": key}


def claim(node, key, mail, headers=None):
    return node.send("PUT", f"/v1/kv/{key}", {"mail": mail}, headers)


def write(node, *ops):
    return node.succeed("POST", "/v1/txn", {"then": ops})["version"]


def batch(node, *ops):
    results = node.succeed("POST", "/v1/batch?timeout_ms=60000", {"ops": ops})["results"]
    return [each.get("error", {}).get("code") for each in results]


def mails(node, **options):
    page = node.get(target("/v1/scan", prefix="u/", limit=10_000, **options))
    return {each["key"]: json.loads(each["value"]).get("mail") for each in page["entries"]}


def refused_key(response):
    assert (response.status, response.code) == (409, "unique_violation"), response
    assert response.json()["index"] == "email"
    return response.json()["key"]


@pytest.fixture(scope="module")
def spread(tmp_path_factory):
    with Cluster(3, folder=tmp_path_factory.mktemp("unique")) as cluster:
        for node, key in zip(divide(cluster), ("u/z", "u/a", "u/i"), strict=True):
            cluster.transfer_leader(cluster.region_of(key, "kv")["region_id"], node.id)
        assert declare(cluster[0], INDEX)["state"] == "ready"
        yield cluster


@pytest.fixture
def users(spread):
    spread.succeed("POST", "/v1/delete-range", {"prefix": "u/"})
    return spread[0]


@pytest.mark.parametrize("key", ["u/a", "u/y"])
def test_writes_of_one_key(users, key):
    write(users, put("u/z", "ada"), put(key, "bob"))
    refusal = claim(users, key, "ADA")
    assert refused_key(refusal) == key and "u/z" not in refusal.text
    assert refused_key(users.send("PATCH", f"/v1/kv/{key}", '{"mail":"ada"}', MERGE)) == key
    assert refused_key(users.send("POST", f"/v1/kv/{key}/", {"mail": "ada"})).startswith(key)
    assert claim(users, key, "ada", {"If-None-Match": "*"}).status == 412
    for odd in ("no JSON", {"mail": "x" * 2000}):
        assert users.send("PUT", f"/v1/kv/{key}", odd).code == "type_mismatch"
    users.succeed("POST", "/v1/touch", {"key": key, "ttl_seconds": 600})
    assert mails(users) == {"u/z": "ada", key: "bob"}
    write(users, put("u/z", None), put("u/i", None))
    assert users.send("PATCH", f"/v1/kv/{key}", '{"mail":"ada"}', MERGE).status == 200
    made = users.succeed("POST", "/v1/kv/u/", {"mail": "bob"}, {"Idempotency-Key": key[2]})["key"]
    assert mails(users) == {"u/z": None, "u/i": None, key: "ada", made: "bob"}


def test_a_violation_is_recorded(users):
    write(users, put("u/z", "ada"))
    assert refused_key(claim(users, "u/a", "ada", {"Idempotency-Key": "first"}))
    write(users, delete("u/z"))
    assert refused_key(claim(users, "u/a", "ada", {"Idempotency-Key": "first"}))
    once, again = (claim(users, "u/a", "ada", {"Idempotency-Key": "second"}) for _ in range(2))
    assert once.json()["version"] == again.json()["version"]


@pytest.mark.parametrize("other", ["u/b", "u/z"])
@pytest.mark.parametrize("way", ["txn", "commit", "txns"])
def test_transactions_swap_but_do_not_duplicate(users, way, other):
    def commit(*ops):
        body = {"then" if way == "txn" else "ops": ops}
        if way == "commit":
            body["read_version"] = users.get("/v1/version")["version"]
        if way != "txns":
            return users.send("POST", f"/v1/{way}", body)
        path = f"/v1/txns/{users.succeed('POST', '/v1/txns', body)['txn_id']}"
        response = users.send("POST", f"{path}/commit")
        assert users.send("POST", f"{path}/commit").code == response.code
        assert users.get(path)["state"] == ("not_committed" if response.code else "committed")
        return response

    assert refused_key(commit(put("u/a", "ada"), put(other, "ada"))) == other
    assert commit(put("u/a", "ada"), put(other, "bob")).status == 200
    assert commit(put("u/a", "bob"), put(other, "ada")).status == 200
    assert refused_key(commit(put("u/a", "ada"), put(other, "ada"))) == "u/a"
    assert mails(users) == {"u/a": "bob", other: "ada"}


@pytest.mark.parametrize("other", ["u/b", "u/z"])
def test_a_batch_keeps_its_order(users, other):
    assert batch(users, put(other, "ada"), put("u/a", "ada")) == [None, "unique_violation"]
    assert not any(batch(users, put(other, "bob"), put("u/a", "ada")))
    assert not any(batch(users, delete(other), put("u/a", "bob")))
    claims = put(other, "eve"), put("u/a", "x")
    assert not any(batch(users, *claims, delete(other), put("u/a", "bob")))
    assert mails(users) == {"u/a": "bob"}


def test_the_claims_of_a_batch_share_a_commit(users):
    keys = [f"{RACERS[number % 12]}{number}" for number in range(100)]
    ops = [put(key, f"m{number}") | {"if_absent": True} for number, key in enumerate(keys)]
    results = users.succeed("POST", "/v1/batch?timeout_ms=60000", {"ops": ops})["results"]
    assert len({each["version"] for each in results}) == 1
    shift = [put(key, f"m{number + 1}") for number, key in enumerate(keys)]
    assert batch(users, *shift[:-1]) == ["unique_violation"] * 99
    assert not any(batch(users, *reversed(shift)))
    assert mails(users) == {key: f"m{number + 1}" for number, key in enumerate(keys)}


@pytest.mark.parametrize("is_batch", [False, True])
def test_a_claim_waits_for_an_open_transaction(spread, users, is_batch):
    def waits():
        return sum(node.metric("martlet_txn_lock_waits_total") for node in spread)

    txn = users.succeed("POST", "/v1/txns", {"ops": [put("u/a", "ada")]})["txn_id"]
    ops, before = [put("u/b", "eve")] * is_batch + [put("u/a", "bob")], waits()
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(batch, users, *ops)
        until(lambda: waits() > before, "the wait")
        users.succeed("POST", f"/v1/txns/{txn}/commit")
        assert not any(waiting.result())
    assert mails(users)["u/a"] == "bob"


def test_thousands_of_claims(spread, users, tmp_path):
    ops = [put(f"{RACERS[number % 12]}{number}", f"{number:080}") for number in range(2400)]
    assert refused_key(users.send("POST", "/v1/txn", {"then": [*ops, put("u/zz", "0" * 80)]}))
    write(users, *ops)
    file = tmp_path / "users.csv"
    file.write_text("id,mail\n" + "".join(f"{'az'[n % 2]}-{n},m{n}\n" for n in range(1200)))
    spread.command("kv", "import", file, "--prefix", "u/", "--key-column", "id")
    file.write_text("id,mail\nlate,m7\n")
    result = spread.run("kv", "import", file, "--prefix", "u/new/", "--key-column", "id")
    assert result.returncode != 0 and "unique index email" in result.stderr
    assert len(mails(users)) == 3600


def test_an_undo_claims_what_it_restores(spread, users):
    version = write(users, put("u/a", "ada"), put("u/b", "bob"), put("u/z", "eve"))
    write(users, put("u/a", "bob"), put("u/b", "ada"), delete("u/z"))
    spread.command("kv", "undo", "--prefix", "u/", "--to", version)
    assert mails(users) == mails(users, at=version)
    write(users, delete("u/a"), put("u/z", "ada"))
    result = spread.run("kv", "undo", "--prefix", "u/a", "--to", version)
    assert "unique index email" in result.stderr and "u/a" not in mails(users)


@pytest.mark.parametrize("headers", [{}, {"Idempotency-Key": "swap"}])
def test_an_undo_reverses_a_swap_across_regions(users, headers):
    version = write(users, put("u/a", "ada"), put("u/i", "eve"), put("u/z", "bob"))
    write(users, put("u/a", "eve"), put("u/i", "bob"), put("u/z", "ada"))
    first = users.succeed("POST", "/v1/undo", {"prefix": "u/", "version": version}, headers)
    assert first["restored"] == 3 and mails(users) == mails(users, at=version)
    second = users.succeed("POST", "/v1/undo", first["next"])
    assert (second["restored"], second["kept"]) == (0, 0)


def test_an_expiry_frees_the_value(users):
    users.succeed("PUT", "/v1/kv/u/i?ttl_seconds=600", {"mail": "ada"})
    assert refused_key(claim(users, "u/a", "ada"))
    users.succeed("POST", "/v1/touch", {"key": "u/i", "ttl_seconds": 1})
    until(lambda: users.send("GET", "/v1/kv/u/i").status == 404, "the expiry")
    assert claim(users, "u/a", "ada").status == 200
    assert refused_key(claim(users, "u/i", "ada"))


def test_one_of_twelve_writers_wins(spread, users):
    with ThreadPoolExecutor(12) as pool:
        for mail in "abcde":
            responses = list(pool.map(claim, spread.nodes * 4, RACERS, mail * 12))
            assert sorted(each.status for each in responses) == [200] + [409] * 11
            assert list(mails(users).values()).count(mail) == 1


@pytest.mark.parametrize("way", ["put", "named", "batch", "open"])
def test_one_of_hundreds_wins(spread, users, way):
    count = 240
    together = threading.Barrier(count, timeout=60)

    def race(number):
        node, key = spread[number % 3], f"{RACERS[number % 12]}{number}"
        if way == "open":
            body = {"ops": [put(key, way)], "ttl_seconds": 600}
            txn = node.succeed("POST", "/v1/txns", body)["txn_id"]
        together.wait()
        if way == "open":
            return node.send("POST", f"/v1/txns/{txn}/commit?timeout_ms=60000").code
        if way == "batch":
            return batch(node, put(key, way), put(f"{key}/other", None))[0]
        headers = {"Idempotency-Key": f"racer-{number}"} if way == "named" else None
        return claim(node, f"{key}?timeout_ms=60000", way, headers).code

    with ThreadPoolExecutor(count) as pool:
        assert Counter(pool.map(race, range(count))) == {None: 1, "unique_violation": count - 1}
    assert list(mails(users).values()).count(way) == 1


def test_hot_keys_have_no_duplicate_at_any_version(spread, users):
    def change(number):
        key = ("u/a", "u/z")[number % 2]
        operation = put(key, "ada") if number % 5 else delete(key)
        return spread[number % 3].send("POST", "/v1/txn", {"then": [operation]})

    with ThreadPoolExecutor(12) as pool:
        for response in list(pool.map(change, range(120))):
            if response.code != "unique_violation":
                assert len(mails(users, at=response.json()["version"])) <= 1


def test_log_entries_of_a_put(spread, users):
    def count():
        return spread[1].get("/v1/regions?space=kv&key=u/a")["regions"][0]["commit_index"]

    def entries_per_put(values):
        before = count()
        for mail in values:
            assert claim(users, "u/a", mail).status == 200
        return round((count() - before) / len(values))

    # The listing may lag, and the cleanup adds an entry now and then.
    assert entries_per_put("ab" * 15) == 2
    assert entries_per_put("b" * 30) == 1


def test_existing_duplicates_violate_the_index(new_cluster):
    [node] = divide(new_cluster(1))
    write(node, put("u/a", "ada"), put("u/z", "Ada"), put("u/b", "bob"), put("u/c", None))
    write(node, delete("u/b"), put("u/y", "bob"), put("u/x", None))
    node.succeed("PUT", "/v1/kv/u/i", "no JSON")
    assert declare(node, INDEX)["violations"] == [{"key": key} for key in ("u/a", "u/i", "u/z")]
    assert refused_key(claim(node, "u/j", "ada"))
    write(node, delete("u/i"), put("u/z", "eve"))
    assert declare(node, INDEX)["state"] == "ready"
    remove(node)
    assert claim(node, "u/j", "ada").status == 200


def test_a_claim_of_a_killed_coordinator_is_rolled_back(new_cluster):
    cluster = new_cluster(3, options=(*SMALL, "--enable-failpoints"))
    leader, _, coordinator = divide(cluster)
    for region in cluster.regions():
        cluster.transfer_leader(region["region_id"], leader.id)
    declare(leader, INDEX)
    write(coordinator, put("u/i", "ada"))
    # Probes need a reader thread, and small prewrites do not.
    leader.succeed("PUT", "/v1/debug/failpoints/read.begin", {"actions": "pause"})
    with ThreadPoolExecutor(1) as pool:
        lost = pool.submit(write, coordinator, put("u/a", "ada"), put("u/z", "bob"))
        until(lambda: leader.metric("martlet_txn_locks") == 2, "both locks")
        coordinator.kill()
        assert lost.exception()
    leader.succeed("DELETE", "/v1/debug/failpoints/read.begin")
    write(leader, put("u/b", "bob"))
    assert mails(leader) == {"u/i": "ada", "u/b": "bob"}


def test_races_during_splits_and_kills(cluster):
    def race(key, mail):
        def attempt():
            with contextlib.suppress(OSError, http.client.HTTPException):
                node = cluster[RACERS.index(key) % 3]
                status = claim(node, f"{key}/{mail}", mail, {"Idempotency-Key": mail}).status
                return status in (200, 409) and status

        return until(attempt, "an outcome")

    declare(cluster[0], INDEX)
    won = {}
    with ThreadPoolExecutor(12) as pool:
        for victim, border in zip(cluster, "hpk", strict=True):
            pairs = [(key, f"{border}{number}") for number in range(10) for key in RACERS]
            races = {pair: pool.submit(race, *pair) for pair in pairs}
            cluster.split(f"u/{border}", "kv")
            victim.kill()
            victim.start()
            winners = [pair for pair, end in races.items() if end.result() == 200]
            assert len(winners) == len({mail for _, mail in winners}) == 10
            won |= {f"{key}/{mail}": mail for key, mail in winners}
            assert mails(cluster[0]) == won
