"""Tokens for JWTs beside the program of 0.4.0, which would misread them."""

import os
import subprocess

import pytest
from admin import Admin, await_status, right, send
from harness import PROGRAM, WAIT_SECONDS, Cluster, until

EARLIER = os.environ.get("MARTLET_LEVEL_10_PROGRAM")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_10_PROGRAM names no program")


def has_format(node):
    return "jwt" in (node.data / "IDENTITY").read_text().split()


def restart(cluster, node, program):
    node.stop()
    node.program = program
    cluster.start([node])
    cluster.wait_until_settled()


def refusal_of_earlier_program(node):
    command = [EARLIER, *node.command()[1:]]
    result = subprocess.run(command, capture_output=True, text=True, timeout=WAIT_SECONDS)
    assert result.returncode > 0
    return result.stderr


def test_earlier_programs_and_such_tokens_exclude_each_other(tmp_path, issuer):
    terms = {"rights": [right("kv", "users/{sub}/")], "jwt": issuer.rule()}
    with Cluster(replicas=3, tokens=True, folder=tmp_path) as cluster:
        cluster.program = EARLIER
        cluster.create(3)
        cluster.configure(balance=False)
        new, other, old = cluster
        for node in new, other:
            restart(cluster, node, PROGRAM)
        for leader in old, other:
            cluster.transfer_leader("1", leader.id)
            assert new.send("PUT", "/v1/tokens/users", terms).status == 409
        assert old.send("PUT", "/v1/tokens/users", terms).status == 400
        old.stop()
        assert new.send("PUT", "/v1/tokens/users", terms).status == 409
        assert not any(map(has_format, cluster))

        restart(cluster, old, PROGRAM)
        until(lambda: new.send("PUT", "/v1/tokens/users", terms).status == 201, "the token")
        await_status(old, issuer.sign("u"), "GET /v1/token", 200)
        until(lambda: all(map(has_format, cluster)), "the format of all stores")
        old.stop()
        assert "data_newer_format" in refusal_of_earlier_program(old)
        restart(cluster, old, PROGRAM)
        joining = cluster.new_node()
        joining.launch()
        until(lambda: "sign-in" in joining.log_tail(), "the refusal of a new store")
        assert not joining.is_ready()

        new.succeed("DELETE", "/v1/tokens/users")
        until(lambda: not any(map(has_format, [new, other, old])), "the earlier format")
        until(joining.is_ready, "the admission of the new store")
        cluster.admit([joining])
        restart(cluster, old, EARLIER)
        cluster.transfer_leader("1", old.id)
        secret = new.succeed("PUT", "/v1/tokens/app", {"role": "monitor"})["secret"]
        await_status(joining, secret, "GET /v1/token", 200)
        assert send(old, None, "GET /v1/kv/users/u/draft").status == 401


def test_a_format_that_lags_behind_the_tokens_opens_nothing(start, issuer):
    node = start()
    admin, identity = Admin(node), node.data / "IDENTITY"
    lower = identity.read_bytes()
    admin.create("users", right("kv", ""), jwt=issuer.rule())
    higher = identity.read_bytes()
    node.stop()
    identity.write_bytes(lower)
    assert "TOKENS" in refusal_of_earlier_program(node)

    node.start()
    until(lambda: has_format(node), "the higher format")
    node.secret = admin.secret
    node.succeed("DELETE", "/v1/tokens/users")
    node.stop()
    # As after a crash between the two files.
    identity.write_bytes(higher)
    node.start()
    until(lambda: not has_format(node), "the lower format")
