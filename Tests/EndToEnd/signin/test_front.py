"""JWTs in HTTP: long heads, large bodies, proxies, web pages, and what the logs show of them."""

import base64
import json
import socket
import subprocess

import pytest
from admin import Admin, right, send
from harness import SMALL, WAIT_SECONDS, Client, Node, until
from issuer import Issuer
from lockstep import send_groups

JWT_BYTES = 16 << 10
LARGE = b"v" * (1 << 20)
ORIGIN = "https://notes.example"


@pytest.fixture(scope="module")
def issuer():
    with Issuer() as started:
        yield started


@pytest.fixture(scope="module")
def node(tmp_path_factory, issuer):
    options = "--allow-origin", ORIGIN, "--log-level", "debug"
    with Node(tmp_path_factory.mktemp("front"), *SMALL, *options) as node:
        admin = Admin(node)
        node.secret = admin.secret
        admin.create("users", right("kv", "{sub}/"), jwt=issuer.rule())
        admin.create("staff", role="admin", jwt=issuer.rule(claims={"groups": "staff"}))
        yield node


def forge(jwt):
    return jwt[:-20] + "A" * 10 + jwt[-10:]


def curl(node, path, *words, body=None):
    command = ["curl", "--silent", "--noproxy", "*", *words, node.url + path]
    result = subprocess.run(command, input=body, capture_output=True, timeout=WAIT_SECONDS)
    return json.loads(result.stdout)


def announce(link, jwt):
    """Sends only the head of a large PUT, and returns the first status."""
    link.sendall(
        f"PUT /v1/kv/u/large HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {jwt}\r\n"
        f"Content-Length: {len(LARGE)}\r\nExpect: 100-continue\r\n\r\n".encode()
    )
    return int(link.recv(4096).split()[1])


def connect(node):
    return socket.create_connection(("127.0.0.1", node.port), WAIT_SECONDS)


@pytest.mark.parametrize("protocol", ["--http1.1", "--http2", "--http2-prior-knowledge"])
def test_the_longest_jwt_passes_and_a_longer_one_learns_the_limit(node, issuer, protocol):
    room = (JWT_BYTES - len(issuer.sign("u", padding=""))) * 3 // 4
    jwts = [issuer.sign("u", padding="p" * count) for count in range(room - 1, room + 3)]
    longest = [jwt for jwt in jwts if len(jwt) <= JWT_BYTES][-1]
    basic = base64.b64encode(f"name:{longest}".encode()).decode()
    for field in f"Bearer {longest}", f"Basic {basic}":
        assert curl(node, "/v1/token", protocol, "-H", f"Authorization: {field}")["subject"] == "u"
    refusal = curl(node, "/v1/token", protocol, "-H", f"Authorization: Bearer {jwts[-1]}")
    assert refusal["status"] == 401 and str(JWT_BYTES) in refusal["detail"]


def test_one_connection_carries_the_jwts_of_many_users(node, issuer):
    jwts = {name: issuer.sign(name) for name in "abcdefgh"}
    turns = [(name, {"authorization": f"Bearer {jwts[name]}"}) for name in "aabcdefghhga"]
    send_groups(node, [[("PUT", f"/v1/kv/{name}/own", name, head) for name, head in turns]])
    with Client(node.url) as proxy:
        for name, head in turns:
            assert proxy.send("GET", f"/v1/kv/{name}/own", headers=head).text == name
            assert proxy.send("GET", f"/v1/kv/{name}/own").status == 401
            forged = {"authorization": forge(head["authorization"])}
            assert proxy.send("GET", f"/v1/kv/{name}/own", headers=forged).status == 401


def test_the_first_request_of_a_jwt_may_have_a_large_body(node, issuer):
    assert send(node, issuer.sign("one"), "PUT /v1/kv/one/large", LARGE).status == 200
    words = "--http2-prior-knowledge", "--oauth2-bearer", issuer.sign("two"), "-T", "-"
    assert "version" in curl(node, "/v1/kv/two/large", *words, body=LARGE)


def test_the_body_of_an_invalid_jwt_is_not_read(node, issuer):
    wrong = issuer.sign("u", aud="other"), issuer.sign("u", expires_in=-60)
    for jwt in "a.b.c", forge(issuer.sign("u")), *wrong:
        with connect(node) as link:
            assert announce(link, jwt) == 401


def test_a_large_body_waits_for_a_new_key(node, issuer):
    issuer.rotate()
    with connect(node) as link:
        assert announce(link, issuer.sign("u")) == 100
        link.sendall(LARGE)
        assert link.recv(4096).startswith(b"HTTP/1.1 200 ")


def test_a_page_can_send_a_jwt_and_read_its_refusal(node, issuer):
    page = {"Origin": ORIGIN}
    ask = {"Access-Control-Request-Method": "PUT"}
    ask["Access-Control-Request-Headers"] = "authorization"
    preflight = send(node, None, "OPTIONS /v1/kv/u/page", headers=page | ask)
    assert preflight.headers["Access-Control-Allow-Headers"] == "authorization"
    for body in b"small", LARGE:
        for seconds, status in (300, 200), (-60, 401):
            jwt = issuer.sign("u", expires_in=seconds)
            response = send(node, jwt, "PUT /v1/kv/u/page", body, page)
            assert response.status == status
            assert response.headers["Access-Control-Allow-Origin"] == ORIGIN


def test_logs_show_a_verified_subject_and_no_jwt(node, issuer):
    subject = 'ada"\n{"event":"forged"}\x1b[2J'
    jwt, forged = issuer.sign(subject, groups=["staff"]), forge(issuer.sign("unverified"))
    for body in b"small", LARGE:
        assert send(node, forged, "PUT /v1/kv/u/logged", body).status == 401
    assert send(node, jwt, "PUT /v1/tokens/made", {"role": "monitor"}).status == 201

    def lines():
        whole = map(json.loads, node.log.read_text().split("\n")[:-1])
        return {line["event"]: line for line in whole if line.get("subject") == "made"}

    until(lambda: lines().keys() == {"audit", "token_changed"}, "both lines")
    for line in lines().values():
        assert (line["caller"], line["caller_subject"]) == ("staff", subject)
    shown = node.log.read_text() + node.send("GET", "/v1/events").text
    assert not [part for part in ["unverified", *f"{jwt}.{forged}".split(".")] if part in shown]
