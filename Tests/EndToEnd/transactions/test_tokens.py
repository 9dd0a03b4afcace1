"""Each step needs the token that began its transaction, and the right to its keys."""

import copy

import pytest
from admin import right
from harness import CORES, Cluster, send, until
from open_txns import Txn, background, ok, problem, put


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(3, tokens=True, folder=tmp_path_factory.mktemp("tokens")) as cluster:
        yield cluster


def create(cluster, name, *rights, **terms):
    secret = cluster.succeed("PUT", f"/v1/tokens/{name}", {"rights": rights, **terms})["secret"]
    until(lambda: all(not send(n.url, "GET", "/v1/token", secret=secret).code for n in cluster))
    return secret


def test_only_the_owner_takes_steps_and_an_operator_may_roll_back(cluster):
    txn = Txn(cluster, put("a/1"), secret=create(cluster, "owner", right("kv", "a/")))
    twin = create(cluster, "twin", right("kv", "a/"))
    operator = create(cluster, "operator", role="operator")
    other = copy.copy(txn)
    for other.secret in (None, twin, cluster.secret, operator):
        responses = [step("a/1") for step in (other.get, other.lock, other.put, other.delete)]
        responses += [other.step("GET", f"/v1/{name}", prefix="a/") for name in ("scan", "count")]
        responses += [other.batch(put("a/2")), other.keepalive(), other.commit()]
        if other.secret in (None, twin):
            responses += [other.rollback(), other.send("POST", f"/v1/txns/{txn.id}")]
        assert {each.status for each in responses} == {403 if other.secret else 401}
    assert other.state == "open"
    ok(other.rollback())
    problem(txn.commit(), 409, "txn_ended")


def test_each_step_needs_the_right_to_its_keys(cluster):
    secret = create(cluster, "narrow", right("kv", "r/", "r"), right("kv", "w/", "w"))
    txn = Txn(cluster, put("w/1"), secret=secret)
    for response in (
        txn.get("w/1"),
        txn.lock("w/1"),
        txn.lock("r/1"),
        txn.put("r/1"),
        txn.batch(put("w/2") | {"must_be_absent": True}),
        txn.step(
            "POST", "/v1/batch", {"ops": [put("w/2")], "compare": [{"key": "w/1", "exists": True}]}
        ),
        txn.step("GET", "/v1/scan"),
        txn.step("POST", "/v1/batch", {"ops": [{"op": "get", "key": "r/1"}]}, lock="true"),
        txn.commit({"ops": [put("r/1")]}),
        txn.commit({"read_version": "1", "read_keys": [{"key": "w/1"}]}),
    ):
        problem(response, 403, "permission_denied")
    ok(txn.commit())


def test_a_deadlock_names_only_readable_keys(cluster):
    one, two = Txn(cluster, put("hidden/1"), put("d/1")), Txn(cluster, put("hidden/2"))
    victim = Txn(cluster, put("d/2"), secret=create(cluster, "victim", right("kv", "d/")))
    steps = [background(two.put, "d/2"), two.blocks(one.put, "hidden/2")]
    chain = problem(victim.put("d/1"), 409, "txn_deadlock")["chain"]
    assert chain == [{"txn_id": victim.id, "key": "d/1"}, {}, {"key": "d/2"}]
    for step, txn in zip(steps, (two, one), strict=True):
        ok(step.result())
        ok(txn.commit())


def test_a_revocation_ends_the_transactions_of_its_token(cluster):
    kept = Txn(cluster, put("v/2"))
    Txn(cluster, put("v/1"), secret=create(cluster, "revoked", right("kv", "v/")))
    cluster.succeed("DELETE", "/v1/tokens/revoked")
    problem(kept.lock("v/1"), 404, "key_not_found")
    ok(kept.commit())


@pytest.mark.long
def test_a_token_gets_half_of_the_memory_of_a_node(new_cluster):
    cluster, txns = new_cluster(1, tokens=True, options=CORES), []

    def fill(name):
        """Returns how many values of 4 MiB the token can add."""
        secret = create(cluster, name, right("kv", ""))
        for count in range(40):
            if count % 15 == 0:
                txns.append(Txn(cluster, secret=secret))
            if (response := txns[-1].put(f"{name}{count}", "x" * (4 << 20))).code:
                problem(response, 429, "overloaded")
                return count

    assert [fill(name) for name in "abc"] == [31, 31, 1]
    for txn in txns:
        ok(txn.rollback())
    assert [cluster[0].metric(f"martlet_open_{name}") for name in ("txns", "txn_bytes")] == [0, 0]
