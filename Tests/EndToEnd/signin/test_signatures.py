"""A node accepts what PyJWT signs, and no JWT chooses its own check (J1)."""

import hmac
import json
import time

import jwt
import pytest
from admin import right, send
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, padding
from jwt.utils import base64url_decode, base64url_encode
from signin.issuer import ALGORITHMS, Issuer


def resigned(text, sign, header=None):
    """The JWT with the signature that `sign` returns for its message."""
    first, payload, _ = text.encode().split(b".")
    message = (base64url_encode(header.encode()) if header else first) + b"." + payload
    return (message + b"." + base64url_encode(sign(message))).decode()


@pytest.fixture
def refusal(node, admin, issuer):
    """Returns the reason of a 401. Nothing may be written, although `anonymous` could."""
    admin.create("anonymous", right("kv", ""))
    admin.create("users", right("kv", ""), jwt=issuer.rule(jwks=issuer.jwks()))

    def refuse(text):
        answer = send(node, text, "PUT /v1/kv/k", b"1")
        assert (answer.status, answer.json()["code"]) == (401, "unauthenticated"), answer.text
        assert text.split(".")[1] not in answer.text
        assert send(node, None, "GET /v1/kv/k").status == 404
        return answer.json()["detail"]

    return refuse


def test_each_algorithm_has_one_form_of_signature(node, issuer, refusal):
    for alg in ALGORITHMS:
        text = issuer.sign(alg, alg=alg)
        for valid in (text, issuer.sign(alg, alg=alg, headers={"kid": None})):
            assert send(node, valid, "GET /v1/token").json()["subject"] == alg
        message, _, last = text.rpartition(".")
        signature = base64url_decode(last)
        other = base64url_decode(issuer.sign("other", alg=alg).split(".")[2])
        zeros = bytes(len(signature))
        for wrong in (other, zeros, b"", signature[:-1], signature + b"\0", b"\0" + signature):
            assert "signature is wrong" in refusal(f"{message}.{base64url_encode(wrong).decode()}")
    sha = hashes.SHA256()
    unsalted = padding.PSS(padding.MGF1(sha), 0)
    for alg, sign in (
        ("ES256", lambda message: issuer.key("ES256").sign(message, ec.ECDSA(sha))),
        ("PS256", lambda message: issuer.key().sign(message, unsalted, sha)),
        ("PS256", lambda message: issuer.key().sign(message, padding.PKCS1v15(), sha)),
    ):
        assert "signature is wrong" in refusal(resigned(issuer.sign("u", alg=alg), sign))


def test_a_jwt_does_not_choose_its_check(admin, issuer, refusal):
    text = issuer.sign("u")
    for alg in ("none", "None", "rs256", "ES512"):
        assert f'"{alg}"' in refusal(resigned(text, lambda _: b"", json.dumps({"alg": alg})))
    public = issuer.public_pem().encode()
    keyed = resigned(
        text, lambda message: hmac.digest(public, message, "sha256"), '{"alg":"HS256"}'
    )
    assert "store its secret" in refusal(keyed)
    assert "signature" in refusal(issuer.sign("u", alg="ES256", headers={"kid": issuer.kid()}))
    with Issuer() as stranger:
        # The keys of another accepted issuer count as little as those in the header.
        admin.create("others", right("kv", ""), jwt=stranger.rule(jwks=stranger.jwks()))
        own = {"jwk": stranger.jwks()["keys"][0], "jku": stranger.jwks_url, "x5u": stranger.url}
        for kid in (issuer.kid(), None, stranger.jwks_url):
            forged = stranger.sign("u", iss=issuer.url, headers=own | {"kid": kid})
            assert "signature" in refusal(forged)
        assert stranger.requests == []


def test_a_right_signature_does_not_excuse_a_wrong_form(node, issuer, refusal):
    def sign(message):
        return issuer.key().sign(message, padding.PKCS1v15(), hashes.SHA256())

    text = issuer.sign("u", exp=time.time() + 300.5, aud=["x", "notes"], iat=time.time() + 999)
    assert send(node, resigned(text, sign, '{"alg":"RS256"}'), "GET /v1/token").status == 200
    assert "crit" in refusal(resigned(text, sign, '{"alg":"RS256","crit":["x"],"x":1}'))
    assert "twice" in refusal(resigned(text, sign, '{"alg":"RS256","alg":"RS256"}'))
    twice = base64url_decode(text.split(".")[1])[:-1] + rb',"s\u0075b":"root"}'
    assert '"sub" occurs twice' in refusal(jwt.api_jws.encode(twice, issuer.key(), "RS256"))
    assert "padding" in refusal(text + "==")
    assert "needs exp" in refusal(issuer.sign("u", exp=None))
    for subject in (None, 7, "", "u" * 1025):
        assert "needs sub" in refusal(issuer.sign(subject))


def test_eddsa_has_two_names(node, issuer, refusal):
    text = resigned(issuer.sign("u"), issuer.key("EdDSA").sign, '{"alg":"Ed25519"}')
    assert send(node, text, "GET /v1/token").status == 200


def test_a_jwt_of_another_kind_is_told_so(issuer, refusal):
    assert "logout" in refusal(issuer.sign("u", headers={"typ": "logout+jwt"}))
    assert "encrypted" in refusal(".".join(["A" * 80] * 5))
    assert "expired" in refusal(issuer.sign("u", exp=round(1000 * (time.time() - 60))))
