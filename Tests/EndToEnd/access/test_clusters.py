"""Tokens in a cluster: revocation, restarts, joins, and a node that is cut off."""

import pytest
from admin import Admin, await_status, right, send
from harness import free_port, patience, until

READ = "GET /v1/kv/a/k"


def shop_of(admin):
    admin.send("PUT /v1/kv/a/k", b"1")
    return admin.create("shop", right("kv", "a/"))


def test_a_change_holds_on_every_node_when_it_is_answered(cluster):
    admin = Admin(cluster[1])
    assert [send(node, None, READ).status for node in cluster] == [401] * 3
    old = shop_of(admin)
    assert [send(node, old, READ).status for node in cluster] == [200] * 3
    new = admin.send("PUT /v1/tokens/shop", {"rotate": True}).json()["secret"]
    assert [send(node, each, READ).status for node in cluster for each in (old, new)] == [
        401,
        200,
    ] * 3
    assert admin.send("DELETE /v1/tokens/shop").json()["pending_stores"] == []
    assert [send(node, new, READ).status for node in cluster] == [401] * 3


@pytest.mark.parametrize("change", ["revoke", "narrow"])
def test_open_watches_end_with_their_right(cluster, programs, change):
    admin = Admin(cluster[0])
    secret = shop_of(admin)
    (programs.folder / "shop").write_text(secret)
    programs.url = cluster[2].url
    curl = ["curl", "-sSN", "-u", f":{secret}"]
    stream = programs.start(*curl, f"{programs.url}/v1/watch?prefix=a/")
    poll = programs.start(*curl, f"{programs.url}/v1/changes?prefix=a/&wait_seconds=600")
    command = programs.start("martlet", "kv", "watch", "a/", "--token-file", "shop")
    cluster[2].secret = admin.secret
    until(lambda: cluster[2].metric("martlet_watches_open") == 3, "all of them wait")
    if change == "revoke":
        admin.send("DELETE /v1/tokens/shop")
    else:
        admin.create("shop", right("kv", "b/"))
    admin.send("PUT /v1/kv/a/k", b"after the change")
    assert (stream.wait(), poll.wait(), command.wait()) == (0, 0, 77)
    assert stream.events()[-1]["event"] == "problem"
    assert "after the change" not in stream.text + poll.text + command.text


@pytest.mark.long
def test_advice_after_a_recovery_names_the_new_token(cluster, programs):
    Admin(cluster[0])
    cluster[2].kill()
    programs.url = cluster[0].url
    run = programs.run("martlet", "token", "recover", "--data-dir", cluster[0].data, "--file", "t")
    assert "try: martlet stores --token-file t " in run.messages


@pytest.mark.long
def test_a_node_that_was_down_never_accepts_a_token_that_was_revoked_meanwhile(cluster, programs):
    admin = Admin(cluster[0])
    secret = shop_of(admin)
    cluster[2].kill()
    programs.url = cluster[0].url
    revoked = programs.run("martlet", "token", "revoke", "shop", "--token-file", admin.file)
    assert "warning[stores_pending]" in revoked.messages
    cluster[2].start()

    def is_refused():
        status = send(cluster[2], secret, READ).status
        assert status in (401, 503)
        return status == 401

    until(is_refused, "it knows of the revocation")
    await_status(cluster[2], admin.secret, READ, 200)


def test_a_restart_opens_nothing_even_without_a_majority(cluster):
    admin = Admin(cluster[0])
    secret = shop_of(admin)
    for node in cluster:
        node.kill()
    cluster[1].start()
    for request in (READ, f"{READ}?consistency=stale", "GET /v1/raw/scan", "GET /metrics"):
        assert send(cluster[1], None, request).status in (401, 503)
    assert send(cluster[1], admin.secret, "GET /v1/status").status == 200
    cluster[0].start()
    for node in cluster[:2]:
        await_status(node, secret, READ, 200)
        assert send(node, None, READ).status == 401


def test_a_node_joins_only_with_an_admin_token(node, admin, start, programs):
    secret = shop_of(admin)
    (programs.folder / "operator").write_text(admin.create("operator", role="operator"))
    address = f"127.0.0.1:{free_port()}"
    serve = ["martlet", "serve", "--listen", address, "--join", node.url, "--data-dir"]
    for words in (["without"], ["weak", "--token-file", "operator"]):
        refused = programs.start(*serve, *words)
        assert refused.wait() == 77 and "role admin" in refused.messages
    joined = start("--join", node.url, "--token-file", admin.file)
    assert send(joined, None, READ).status in (401, 503)
    await_status(joined, secret, READ, 200)
    assert len(admin.send("GET /v1/stores").json()["stores"]) == 2


@pytest.mark.long
def test_a_token_expires(node, admin):
    admin.send("PUT /v1/kv/a/k", b"1")
    secret = admin.create("short", right("kv", "a/"), ttl_seconds=2)
    lasting = admin.create("long", right("kv", "a/"), ttl_seconds=600)
    await_status(node, secret, READ, 401)
    assert send(node, lasting, READ).status == 200


def test_a_rate_limit_concerns_only_its_token(node, admin):
    admin.send("PUT /v1/kv/a/k", b"1")
    secret = admin.create("slow", right("kv", "a/"), requests_per_second=1)
    batch = {"ops": [{"op": "get", "key": "a/k"}] * 100}
    # One connection stays on its core. The others learn of the batch up to 100 ms later.
    with node.connect() as client:
        client.secret = secret
        assert client.send("POST", "/v1/batch", batch).status == 200
        refused = client.send(*READ.split())
    assert (refused.status, refused.code) == (429, "rate_limited")
    assert int(refused.headers["Retry-After"]) >= 1 and admin.send(READ).text == "1"


@pytest.mark.long
def test_a_node_that_is_cut_off_stops_trusting_its_copy(cluster):
    admin = Admin(cluster[0])
    secret = admin.create("reader", right("raw", "a/", "r"))
    admin.send("PUT /v1/raw/kv/a/k", b"1")
    local = "GET /v1/raw/kv/a/k?consistency=stale"
    await_status(cluster[2], secret, local, 200)
    with cluster[0].frozen(), cluster[1].frozen():
        await_status(cluster[2], "mlt_unknown", local, 503)
        await_status(cluster[2], secret, "GET /v1/token", 503, seconds=patience(240))
        assert send(cluster[2], admin.secret, "GET /metrics").status == 200
    await_status(cluster[2], secret, "GET /v1/token", 200)
