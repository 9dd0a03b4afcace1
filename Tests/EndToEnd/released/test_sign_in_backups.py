"""The program of 0.4.0 restores the keys of a backup that has a token with `jwt`, but no token."""

import os

import pytest
from admin import Admin, right, send
from harness import SMALL, Node

EARLIER = os.environ.get("MARTLET_LEVEL_10_PROGRAM")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_10_PROGRAM names no program")


def test_only_the_keys_are_restored(start, issuer, tmp_path_factory):
    new = Admin(start())
    new.create("users", right("kv", "users/{sub}/"), jwt=issuer.rule())
    new.send("PUT /v1/kv/users/u/draft", b"one")
    backup = new.send("GET /v1/backup?with_tokens=true").body
    with Node(tmp_path_factory.mktemp("earlier"), *SMALL, program=EARLIER) as node:
        old = Admin(node)
        refusal = send(node, old.secret, "PUT /v1/restore?with_tokens=true", backup)
        assert refusal.status == 400 and "later version" in refusal.text
        assert old.send("PUT /v1/restore", backup).json()["restored"] == 1
        assert send(node, old.secret, "GET /v1/tokens/users").status == 404
