"""The responses that name the subject of a JWT keep to openapi.yaml."""

import pytest
from admin import right
from harness import Client, until


@pytest.mark.long
def test_tokens_requests_and_load(recorded, issuer):
    with recorded() as url, Client(url) as stranger:
        secret = stranger.succeed("PUT", "/v1/tokens/admin", {"role": "admin"})["secret"]
        with Client(url, secret) as admin, Client(url, issuer.sign("u17")) as user:
            terms = {"rights": [right("kv", "{sub}/")], "jwt": issuer.rule()}
            assert "fetched_jwks" in admin.succeed("PUT", "/v1/tokens/users", terms)
            assert user.succeed("GET", "/v1/token")["subject"] == "u17"
            # A wait for a lock is slow on any machine.
            admin.succeed("PUT", "/v1/debug/log", {"slow_ms": 1})
            admin.succeed("POST", "/v1/txns", {"ops": [{"op": "delete", "key": "u17/a"}]})

            def is_listed():
                user.send("PUT", "/v1/kv/u17/a?timeout_ms=50", b"x")
                slow = admin.succeed("GET", "/v1/slow-requests")["requests"]
                load = admin.succeed("GET", "/v1/load")
                return "subjects" in load and any(each.get("subject") == "u17" for each in slow)

            until(is_listed, "the subject in both lists", pause=0.2)
