"""Each later field of tokens beside the last program that would misread it."""

import os
import subprocess
from dataclasses import dataclass

import pytest
from admin import Admin, await_status, right, send
from harness import PROGRAM, WAIT_SECONDS, Cluster, until


@dataclass
class Feature:
    name: str
    earlier_program: str
    # The words by which a refused store learns what it lacks.
    title: str
    terms: dict[str, object]

    def is_on(self, node):
        return self.name in (node.data / "IDENTITY").read_text().split()

    def refusal_of_earlier_program(self, node):
        command = [self.earlier_program, *node.command()[1:]]
        result = subprocess.run(command, capture_output=True, text=True, timeout=WAIT_SECONDS)
        assert result.returncode > 0
        return result.stderr


@pytest.fixture(params=["jwt", "audience_claim", "write_bytes_per_day"])
def feature(request, issuer):
    level, title, terms = {
        "jwt": (10, "sign-in", {"jwt": issuer.rule()}),
        "audience_claim": (11, "audience_claim", {"jwt": issuer.rule(audience_claim="azp")}),
        "write_bytes_per_day": (11, "write_bytes_per_day", {"write_bytes_per_day": 5000}),
    }[request.param]
    variable = f"MARTLET_LEVEL_{level}_PROGRAM"
    if not os.environ.get(variable):
        pytest.skip(f"{variable} names no program")
    rights = [right("kv", "users/")]
    return Feature(request.param, os.environ[variable], title, terms | {"rights": rights})


def test_earlier_programs_and_such_tokens_exclude_each_other(tmp_path, issuer, feature):
    with Cluster(replicas=3, tokens=True, folder=tmp_path) as cluster:
        cluster.program = feature.earlier_program
        cluster.create(3)
        cluster.configure(balance=False)
        new, other, old = cluster

        def put(node):
            return node.send("PUT", "/v1/tokens/users", feature.terms)

        for node in new, other:
            cluster.restart(node, PROGRAM)
        for leader in old, other:
            cluster.transfer_leader("1", leader.id)
            refusal = put(new)
            assert refusal.status == 409 and feature.name in refusal.text
        assert put(old).status == 400
        old.stop()
        assert put(new).status == 409
        assert not any(map(feature.is_on, cluster))

        cluster.restart(old, PROGRAM)
        created = until(lambda: (answer := put(new)).status == 201 and answer.json(), "the token")
        await_status(old, created.get("secret") or issuer.sign("u"), "GET /v1/token", 200)
        until(lambda: all(map(feature.is_on, cluster)), "the format of all stores")
        old.stop()
        assert "data_newer_format" in feature.refusal_of_earlier_program(old)
        cluster.restart(old, PROGRAM)
        joining = cluster.new_node()
        joining.launch()
        until(lambda: feature.title in joining.log_tail(), "the refusal of a new store")
        assert not joining.is_ready()

        new.succeed("DELETE", "/v1/tokens/users")
        until(lambda: not any(map(feature.is_on, [new, other, old])), "the earlier format")
        until(joining.is_ready, "the admission of the new store")
        cluster.admit([joining])
        cluster.restart(old, feature.earlier_program)
        cluster.transfer_leader("1", old.id)
        secret = new.succeed("PUT", "/v1/tokens/app", {"role": "monitor"})["secret"]
        await_status(joining, secret, "GET /v1/token", 200)
        assert send(old, None, "GET /v1/kv/users/u/draft").status == 401


def test_a_format_that_lags_behind_the_tokens_opens_nothing(start, feature):
    node = start()
    admin, identity, copy = Admin(node), node.data / "IDENTITY", node.data / "TOKENS"
    lower = identity.read_bytes()
    assert admin.send("PUT /v1/tokens/users", feature.terms).status == 201
    higher = identity.read_bytes()
    node.stop()
    identity.write_bytes(lower)
    assert str(copy) in feature.refusal_of_earlier_program(node)

    node.start()
    until(lambda: feature.is_on(node), "the higher format")
    node.secret = admin.secret
    node.succeed("DELETE", "/v1/tokens/users")
    node.stop()
    # As after a crash between the two files.
    identity.write_bytes(higher)
    node.start()
    until(lambda: not feature.is_on(node), "the lower format")


def test_a_token_that_only_region_1_has_opens_nothing(start, feature):
    node = start()
    admin = Admin(node)
    before = {name: (node.data / name).read_bytes() for name in ("IDENTITY", "TOKENS")}
    assert admin.send("PUT /v1/tokens/users", feature.terms).status == 201
    node.stop()
    # As after a crash between the log entry and the two files.
    for name, contents in before.items():
        (node.data / name).write_bytes(contents)
    assert "token" in feature.refusal_of_earlier_program(node)

    node.start()
    until(lambda: feature.is_on(node), "the higher format")
    await_status(node, admin.secret, "GET /v1/tokens/users", 200)
    assert feature.name in admin.send("GET /v1/tokens/users").text
