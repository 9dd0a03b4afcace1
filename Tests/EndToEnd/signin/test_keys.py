"""The keys of an issuer: discovery, rotation, and an issuer that fails."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from admin import Admin, await_status, send
from harness import until
from issuer import DISCOVERY, Issuer, new_tls_context

OWN = "GET /v1/token"
FAILING = "martlet_jwt_key_sources_failing"


def put(admin, rule):
    return send(admin.node, admin.secret, "PUT /v1/tokens/users", {"jwt": rule, "rights": []})


def refusal(admin, rule):
    response = put(admin, rule)
    assert response.code == "invalid_argument", response
    assert send(admin.node, admin.secret, "GET /v1/tokens/users").status == 404
    return response.json()["detail"]


def test_a_failed_first_fetch_refuses_the_token_and_quotes_nothing(admin, issuer):
    for path, status, body, reason in [
        (DISCOVERY, 404, "private", "status 404"),
        (DISCOVERY, 200, "<p>private", "not JSON"),
        (DISCOVERY, 200, ["private"], "lacks issuer"),
        (DISCOVERY, 200, issuer.discovery | {"issuer": "private"}, "another issuer"),
        (DISCOVERY, 200, issuer.discovery | {"issuer": issuer.url + "/"}, "final slash"),
        (DISCOVERY, 200, issuer.discovery | {"jwks_uri": "private"}, "needs https"),
        ("/jwks", 302, "private", "redirects are not followed"),
        ("/jwks", 500, issuer.jwks(), "status 500"),
        ("/jwks", 200, {"error": "private"}, "no usable key"),
        ("/jwks", 200, {"keys": []}, "no usable key"),
        ("/jwks", 200, issuer.jwks() | {"more": "x" * (256 << 10)}, "larger than"),
    ]:
        issuer.answer(status, body, {"Location": issuer.url + "/moved"}, path)
        detail = refusal(admin, issuer.rule())
        assert reason in detail and "private" not in detail
        issuer.answer(None, path=path)
    assert "/moved" not in issuer.requests
    assert put(admin, issuer.rule()).status == 201


def test_a_private_issuer_needs_its_authority(node, admin):
    with Issuer(tls=True) as issuer:
        for authority in (None, *new_tls_context()[1:]):
            assert "is not accepted" in refusal(admin, issuer.rule(ca_pem=authority))
        damaged = issuer.ca_pem.replace("\n", "\nAAAA", 1)
        assert "ca_pem" in refusal(admin, issuer.rule(ca_pem=damaged))
        admin.create("users", jwt=issuer.rule(jwks_url=issuer.jwks_url))
        assert send(node, issuer.sign("u"), OWN).status == 200
        assert issuer.requests == ["/jwks"]
        assert put(admin, issuer.rule(ca_pem=issuer.intermediate_pem)).status == 200


def test_keys_of_another_tenant_are_skipped_also_in_a_given_set(node, admin, issuer):
    issuer.published[0]["issuer"] = "https://login.example/other/v2.0"
    for rule in issuer.rule(jwks=issuer.jwks()), issuer.rule():
        admin.create("users", jwt=rule)
        assert send(node, issuer.sign("u", alg="ES256"), OWN).status == 200
        assert send(node, issuer.sign("u", alg="RS256"), OWN).status == 401


def test_a_key_may_be_replaced_under_its_kid(node, admin, issuer):
    admin.create("users", jwt=issuer.rule())
    old = issuer.sign("u")
    issuer.generation -= 1
    issuer.rotate(keep_old=False)
    assert send(node, issuer.sign("u"), OWN).status == 200
    assert send(node, old, OWN).status == 401
    assert issuer.fetches == 2


def test_an_empty_set_ends_the_last_key(node, admin, issuer):
    admin.create("users", jwt=issuer.rule())
    known = issuer.sign("u")
    assert send(node, known, OWN).status == 200
    issuer.published = []
    assert send(node, issuer.sign("u", headers={"kid": "unknown"}), OWN).status == 401
    assert send(node, known, OWN).status == 401
    # Each request has its own connection, so these reach all event loops.
    assert {send(node, issuer.sign(f"new{n}"), OWN).status for n in range(16)} == {401}
    node.secret = admin.secret
    events = until(lambda: node.get("/v1/events?event=key_fetch_failed")["events"], "its event")
    assert "it is empty" in events[0]["reason"]


def test_one_fetch_brings_a_new_key_to_all_nodes(cluster, issuer):
    Admin(cluster[1]).create("users", jwt=issuer.rule())
    issuer.rotate()
    calls = [(node, issuer.sign(f"u{number}"), OWN) for number in range(4) for node in cluster]
    with ThreadPoolExecutor(len(calls)) as pool:
        assert set(pool.map(lambda call: send(*call).status, calls)) == {200}
    assert issuer.fetches == 2


def test_unknown_keys_cause_one_fetch_and_a_new_key_is_never_called_wrong(node, admin, issuer):
    admin.create("users", jwt=issuer.rule())
    unknown = issuer.sign("u", headers={"kid": "unknown"})
    assert send(node, unknown, OWN).status == 401
    issuer.rotate()
    response = send(node, issuer.sign("u"), OWN)
    assert response.status == 503 and response.headers["Retry-After"]
    assert issuer.fetches == 2


def test_stored_keys_outlast_a_failing_issuer_and_a_restart(node, admin, issuer):
    admin.create("users", jwt=issuer.rule())
    issuer.answer(200, "<h1>Maintenance</h1>")
    node.secret = admin.secret
    node.kill()
    node.start()
    until(lambda: node.metric(FAILING) == 1, "the fetch has failed")
    assert node.metric("martlet_jwt_key_fetches_total", "failed") == 1
    events = until(lambda: node.get("/v1/events?event=key_fetch_failed")["events"], "its event")
    assert (events[0]["issuer"], events[0]["reason"]) == (issuer.url, "the key set is not JSON")
    admin.create("users", jwt=issuer.rule(), streams=5)
    assert send(node, issuer.sign("u"), OWN).status == 200
    admin.send("DELETE /v1/tokens/users")
    assert node.metric(FAILING) == 0


def test_a_revocation_overtakes_a_token_that_waits_for_its_issuer(node, admin, issuer):
    admin.create("users", jwt=issuer.rule(jwks=issuer.jwks()))
    issuer.responds.clear()
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(put, admin, issuer.rule())
        until(lambda: issuer.requests or waiting.done(), "the fetch has begun")
        admin.send("DELETE /v1/tokens/users")
        issuer.responds.set()
        assert waiting.result().code == "overloaded"
    assert send(node, issuer.sign("u"), OWN).status == 401


@pytest.mark.long
def test_a_fetch_from_a_silent_issuer_ends(admin, issuer):
    issuer.responds.clear()
    assert "no answer from" in refusal(admin, issuer.rule())


@pytest.mark.long
def test_all_nodes_restart_while_the_issuer_is_down_and_follow_it_later(cluster, issuer):
    admin = Admin(cluster[0])
    admin.create("users", jwt=issuer.rule())
    cluster.use_token(admin.secret)
    old = issuer.sign("u")
    issuer.answer(503, path=DISCOVERY)
    for node in cluster:
        node.kill()
    cluster.start(cluster.nodes)
    for node in cluster:
        await_status(node, old, OWN, 200)
    until(lambda: sum(node.metric(FAILING) for node in cluster) == 1, "the fetch has failed")

    issuer.rotate(keep_old=False)
    issuer.answer(None, path=DISCOVERY)
    new = issuer.sign("u")
    for node in cluster:
        await_status(node, new, OWN, 200)
        assert send(node, old, OWN).status in (401, 503)
    assert sum(node.metric(FAILING) for node in cluster) == 0
