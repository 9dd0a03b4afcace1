"""Clients and commands whose JWT expires. Swift and SQL have these tests in their own suites."""

import sys

import martlet
import pytest
from expiring import HISTORIES, SOURCES, ExpiringFile, await_watch
from harness import MIB, ROOT, WAIT_SECONDS
from harness.proxy import Proxy

DRIVERS = {
    "python": [sys.executable, ROOT / "Tests/EndToEnd/clients/driver.py"],
    "javascript": ["node", ROOT / "Tests/EndToEnd/clients/driver.mjs"],
}


@pytest.fixture
def file(admin, issuer, tmp_path):
    return ExpiringFile(admin, issuer, tmp_path)


@pytest.mark.long
@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("language", DRIVERS)
@pytest.mark.parametrize("history", HISTORIES)
def test_a_client(programs, file, history, language, source):
    programs.variables = {source: str(file.path), "PYTHONPATH": str(ROOT / "Sources/Python")}
    history(file, programs, DRIVERS[language])


@pytest.mark.long
def test_the_commands_follow_the_file(admin, programs, file):
    programs.variables["MARTLET_TOKEN_FILE"] = str(file.path)
    since = admin.send("GET /v1/version").json()["version"]
    watch = programs.start("martlet", "kv", "watch", "--since", since)
    await_watch(admin, watch)
    work = "until [ -e done ]; do sleep 0.05; done"
    lock = programs.start("martlet", "kv", "lock", "l", "--ttl", "10m", "--", "sh", "-c", work)
    watch.await_events("commit")
    file.renew()
    (programs.folder / "done").touch()
    assert lock.wait() == 0, lock.messages
    commits = watch.await_events("commit", 2)
    assert [commit["changes"][0]["kind"] for commit in commits] == ["put", "delete"]
    assert "warning" not in watch.messages + lock.messages


def test_a_commit_with_a_lost_response_takes_the_next_jwt(node, file):
    file.replace()
    with Proxy(node) as proxy:
        proxy.is_write = lambda request: "/commit" in request.path
        proxy.steps = [lambda: file.replace(expires_in=600)]
        db = martlet.Client(proxy.url, token_file=file.path, timeout=WAIT_SECONDS)
        with db.transaction(ttl=60) as tx:
            tx.put("n", "1")
        assert db.get("n").version == tx.version
        assert len({headers["Authorization"] for headers, _ in proxy.writes}) == 2
        proxy.shutdown()


@pytest.mark.parametrize("size", [1, 4 * MIB])
@pytest.mark.parametrize("kid", ["RS256-1", "withdrawn"])
def test_a_client_that_was_idle_for_a_day_needs_no_issuer(node, issuer, file, kid, size):
    file.replace(expires_in=-86400, headers={"kid": kid})
    with martlet.Client(node.url, token_file=file.path, timeout=WAIT_SECONDS) as db:
        file.replace()
        issuer.answer(503)
        assert db.put("n", b"v" * size) == db.get("n").version


def test_an_expired_jwt_gets_only_an_unused_one_of_its_subject(node, issuer, file):
    expired, own, other = issuer.sign("u", expires_in=-300), issuer.sign("u"), issuer.sign("v")
    jwts = [expired, other, expired, own, own, expired, own]
    with martlet.Client(node.url, token=lambda: jwts.pop(0), timeout=WAIT_SECONDS) as db:
        pytest.raises(martlet.AccessDenied, db.version)
        assert db.version() <= db.version()
        pytest.raises(martlet.AccessDenied, db.version)
    assert not jwts
