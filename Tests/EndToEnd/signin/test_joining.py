"""`martlet serve --join` with a JWT in its token file."""

import pytest
from admin import send
from harness.proxy import Proxy


@pytest.fixture
def file(admin, issuer, tmp_path):
    admin.create("nodes", role="admin", jwt=issuer.rule(claims={"sub": "node"}))
    return tmp_path / "node.jwt"


def test_a_node_joins_with_a_large_jwt(node, admin, issuer, start, file):
    file.write_text(issuer.sign("node", note="x" * 11_000))
    start("--join", node.url, "--token-file", file)
    assert len(admin.send("GET /v1/stores").json()["stores"]) == 2


@pytest.mark.long
def test_a_member_can_ask_for_addresses_after_its_jwt_has_expired(node, issuer, start, file):
    file.write_text(issuer.sign("node"))
    with Proxy(node) as proxy:
        member = start("--join", proxy.url, "--token-file", file)
        member.stop()
        file.write_text(issuer.sign("node", expires_in=-60))
        proxy.is_write = lambda request: request.path.startswith("/v1/stores")
        member.start()
        proxy.shutdown()
    credential = proxy.writes[0][0]["Authorization"].removeprefix("Bearer ")
    assert send(node, credential, "GET /v1/stores").status == 200
