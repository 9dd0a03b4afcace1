"""Backups have the rule of a token, and a restore does not depend on its issuer."""

import pytest
from admin import Admin, await_status, right, send
from backups import header

HOME = right("kv", "users/{sub}/")
RESTORE = "PUT /v1/restore?with_tokens=true&replace=true"
READ = "GET /v1/kv/users/u/draft"


@pytest.fixture
def backup(node, admin, issuer):
    admin.create("users", HOME, jwt=issuer.rule())
    given = issuer.rule(
        issuer="app", claims={'/a"': "\\"}, jwks=issuer.jwks(), audience_claim="azp"
    )
    admin.create("given", HOME, jwt=given, streams=3, write_bytes_per_day=5000)
    assert send(node, issuer.sign("u"), "PUT /v1/kv/users/u/draft", b"one").status == 200
    return admin.send("GET /v1/backup?with_tokens=true").body


def test_a_restore_does_not_bring_back_a_withdrawn_key(backup, start, issuer):
    saved = {"rights": [HOME], "audit": False, "jwt": issuer.rule()}
    assert {"name": "users", "token": saved} in header(backup)["tokens"]
    issuer.rotate(keep_old=False)
    new = Admin(start())
    assert [new.send(RESTORE, backup).json()["added_tokens"] for _ in range(2)] == [2, 0]
    await_status(new.node, issuer.sign("u"), READ, 200)
    fetched = new.send("GET /v1/tokens/users").json()["fetched_jwks"]
    assert {key["kid"] for key in fetched["keys"]} == {key["kid"] for key in issuer.published}


def test_a_restore_succeeds_while_the_issuer_is_down(backup, start, issuer):
    issuer.answer(503)
    new = Admin(start())
    assert new.send(RESTORE, backup).json()["added_tokens"] == 2
    assert send(new.node, issuer.sign("u"), READ).status == 503
    assert send(new.node, issuer.sign("u", iss="app", **{'a"': "\\"}), READ).body == b"one"
    assert new.send("GET /v1/tokens/given").json()["write_bytes_per_day"] == 5000
    again = new.send("GET /v1/backup?with_tokens=true").body
    assert header(again)["tokens"][1:] == header(backup)["tokens"][1:]


@pytest.mark.long
def test_a_restored_token_works_once_its_issuer_is_back(backup, start, issuer):
    issuer.answer(503)
    new = Admin(start())
    new.send(RESTORE, backup)
    assert send(new.node, issuer.sign("u"), READ).status == 503
    issuer.answer(None)
    await_status(new.node, issuer.sign("u"), READ, 200)
