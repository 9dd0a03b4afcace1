"""What ends with a JWT, its key or its token, and what a JWT never falls back to."""

import hashlib
import time

import pytest
from admin import await_status, right, send
from harness import until
from signin.issuer import TOLERANCE

OWN = "GET /v1/count?prefix=users/ann/"


def create_users(admin, issuer, prefix="users/{sub}/"):
    admin.create("users", right("kv", prefix), jwt=issuer.rule(jwks=issuer.jwks()))


@pytest.mark.parametrize(
    "cause",
    ["expiry", "key", *(pytest.param(name, marks=pytest.mark.long) for name in ("token", "right"))],
)
def test_watches_and_known_jwts_end(node, admin, issuer, programs, cause):
    """A watch must not outlive its JWT, so the earliest expiry of a stream is a deadline of its
    gateway."""
    create_users(admin, issuer)
    admin.create("anonymous", right("kv", ""))
    jwt = issuer.sign("ann", expires_in=3 - TOLERANCE if cause == "expiry" else 300)
    curl = ["curl", "-sSN", "-H", f"Authorization: Bearer {jwt}"]
    stream = programs.start(*curl, f"{node.url}/v1/watch?prefix=users/ann/")
    poll = programs.start(*curl, f"{node.url}/v1/changes?prefix=users/ann/&wait_seconds=600")
    node.secret = admin.secret
    until(lambda: node.metric("martlet_watches_open") == 2, "both wait")
    if cause == "expiry":
        await_status(node, jwt, OWN, 401)
    elif cause == "key":
        issuer.rotate(keep_old=False)
        create_users(admin, issuer)
    elif cause == "token":
        admin.send("DELETE /v1/tokens/users")
    else:
        create_users(admin, issuer, "others/{sub}/")
    admin.send("PUT /v1/kv/users/ann/k", b"too late")
    assert (stream.wait(), poll.wait()) == (0, 0)
    code = "permission_denied" if cause == "right" else "unauthenticated"
    for text in (stream.text, poll.text, send(node, jwt, OWN).text):
        assert code in text and "too late" not in text


def test_a_credential_with_two_dots_is_a_secret_a_jwt_or_refused(node, admin, issuer):
    create_users(admin, issuer)
    admin.create("anonymous", right("kv", ""))
    valid = issuer.sign("ann")
    forged = issuer.sign("bob").rsplit(".", 1)[0] + "." + valid.rsplit(".", 1)[1]
    for jwt in ("a.b.c", forged, issuer.sign("ann", aud="x"), issuer.sign("ann", expires_in=-99)):
        assert send(node, jwt, "PUT /v1/kv/users/ann/k", b"1").status == 401
        assert send(node, jwt, "GET /livez").status == 200
    assert send(node, valid, OWN).json()["count"] == 0
    admin.create("dotted", role="monitor", secret_sha256=hashlib.sha256(b"a.b.c").hexdigest())
    assert send(node, "a.b.c", "GET /v1/token").json()["name"] == "dotted"


def reaches_history(answer):
    """The cleanup may have passed the version."""
    return answer.status in (200, 410) and "no role" not in answer.text


def test_only_a_role_reads_versions_older_than_an_hour(node, admin, issuer):
    create_users(admin, issuer)
    rule = issuer.rule(jwks=issuer.jwks(), claims={"sub": "eva"})
    admin.create("staff", right("kv", ""), role="monitor", jwt=rule)
    ann, eva = issuer.sign("ann"), issuer.sign("eva")
    assert send(node, eva, "GET /readyz?verbose=true").status == 200
    # A version has milliseconds above its 18 lowest bits.
    old = str(int(send(node, ann, "GET /v1/version").json()["version"]) - (3_700_000 << 18))
    then = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - 3700))
    for request, body in [
        ("GET /v1/version?age_seconds=3700", None),
        (f"GET /v1/version?time={then}", None),
        (f"{OWN}&at={old}", None),
        (f"GET /v1/scan?prefix=users/ann/&stream=true&at={old}", None),
        ("POST /v1/undo", {"prefix": "users/ann/", "version": old}),
    ]:
        refusal = send(node, ann, request, body).json()
        assert refusal["code"] == "snapshot_expired" and "no role" in refusal["detail"]
        assert reaches_history(send(node, eva, request, body))
    assert reaches_history(send(node, ann, f"{OWN}&at={refusal['oldest_version']}"))
