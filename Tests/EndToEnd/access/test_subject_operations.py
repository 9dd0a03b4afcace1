"""Every operation with JWTs that the node has not seen before."""

import json
import uuid

import pytest
from admin import right, send
from operations import OPERATIONS, VERSION


@pytest.mark.long
def test_a_subject_reaches_only_its_own_keys_on_every_route(node, admin, issuer):
    rule = issuer.rule(jwks=issuer.jwks())
    admin.create("users", right("kv", "{sub}/"), right("raw", "{sub}/"), jwt=rule)
    cases = [(name, case) for name, cases in OPERATIONS.items() for case in cases]
    for name, case in cases:
        if case.need == "nothing" or "failpoints" in name:
            continue
        for base in ("/v1", "/v1/raw") if ":" in case.need else ():
            admin.send(f"PUT {base}/kv/a/k", b"1")
        body = case.body
        if isinstance(body, dict) and VERSION in body.values():
            version = admin.send("GET /v1/version").json()["version"]
            body = json.loads(json.dumps(body).replace(VERSION, version))
        for subject in ("a/k", "a"):
            jwt = issuer.sign(subject, alg="EdDSA", jti=uuid.uuid4().hex)
            answer = send(node, jwt, f"{name.split()[0]} {case.target}", body, case.headers)
            is_allowed = case.need == "token" or (subject == "a" and ":" in case.need)
            assert answer.status in (case.statuses if is_allowed else (403,)), (subject, case)
