"""`martlet serve --join` with a JWT in its token file."""

from hashlib import sha256

import pytest
from admin import send
from harness.proxy import Proxy

LIKE_A_JWT = "eyebright.meadowsweet.yarrow"


@pytest.fixture
def file(admin, issuer, tmp_path):
    admin.create("nodes", role="admin", jwt=issuer.rule(claims={"sub": "node"}))
    return tmp_path / "node.jwt"


def test_a_node_joins_with_a_large_jwt(node, admin, issuer, start, file):
    file.write_text(issuer.sign("node", note="x" * 11_000))
    start("--join", node.url, "--token-file", file)
    assert len(admin.send("GET /v1/stores").json()["stores"]) == 2


@pytest.mark.long
@pytest.mark.parametrize("kind", ["expired JWT", "unknown secret", "secret like a JWT"])
def test_a_member_shows_its_token_and_then_the_peer_secret(node, admin, issuer, start, file, kind):
    later, statuses = {
        "expired JWT": (issuer.sign("node", expires_in=-60), [401, 200]),
        "unknown secret": ("revoked-long-ago", [401, 200]),
        "secret like a JWT": (LIKE_A_JWT, [200]),
    }[kind]
    terms = {"role": "admin", "secret_sha256": sha256(LIKE_A_JWT.encode()).hexdigest()}
    assert admin.send("PUT /v1/tokens/own", terms).status == 201
    file.write_text(issuer.sign("node"))
    with Proxy(node) as proxy:
        member = start("--join", proxy.url, "--token-file", file)
        member.stop()
        file.write_text(later)
        proxy.is_write = lambda request: request.path.startswith("/v1/stores")
        member.start()
        proxy.shutdown()
    fields = dict.fromkeys(write[0]["Authorization"] for write in proxy.writes)
    shown = [field.removeprefix("Bearer ") for field in fields]
    assert shown[0] == later
    assert [send(node, each, "GET /v1/stores").status for each in shown] == statuses
