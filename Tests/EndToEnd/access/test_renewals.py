"""Running commands whose token file gets another secret."""

import pytest
from harness.proxy import Proxy
from harness.relay import Link, Relay


@pytest.fixture
def file(admin, programs):
    """It is behind two links, as in a volume of Kubernetes."""
    path = programs.folder / "app.token"
    path.symlink_to("..data/token")
    replace(path, admin.create("app", role="admin"))
    programs.variables["MARTLET_TOKEN_FILE"] = str(path)
    return path


def replace(file, secret):
    folder = file.with_name(secret[-16:])
    folder.mkdir()
    (folder / "token").write_text(secret)
    file.with_name("..new").symlink_to(folder)
    file.with_name("..new").replace(file.with_name("..data"))


@pytest.fixture
def rotate(admin, file):
    return lambda: replace(file, admin.create("app", role="admin", rotate=True))


@pytest.fixture
def proxy(node, programs):
    with Proxy(node) as server:
        programs.url = server.url
        yield server
        server.shutdown()


def test_a_watch_continues_until_its_token_is_revoked(admin, programs, file, rotate):
    since = admin.send("GET /v1/version").json()["version"]
    watch = programs.start("martlet", "kv", "watch", "--since", since)
    for count in (1, 2, 3):
        admin.send("PUT /v1/kv/n", str(count).encode())
        commits = watch.await_events("commit", count)
        rotate()
    assert [commit["changes"][0]["value"] for commit in commits] == ["1", "2", "3"]
    assert "warning" not in watch.messages
    file.unlink()
    admin.send("DELETE /v1/tokens/app")
    assert watch.wait() == 77 and "the token file has no secret" in watch.messages


def test_a_lock_is_released_with_the_new_secret(admin, programs, file):
    rotation = ["martlet", "token", "rotate", "app", "--file", file]
    assert "warning" not in programs.run("martlet", "kv", "lock", "l", "--", *rotation).messages
    assert admin.send("GET /v1/count").json()["count"] == 0


@pytest.mark.parametrize("is_same_token", [True, False])
def test_an_uncertain_write_keeps_its_owner(admin, programs, proxy, file, rotate, is_same_token):
    def revoke():
        replace(file, admin.secret)
        admin.send("DELETE /v1/tokens/app")

    proxy.steps = ["lose", rotate if is_same_token else revoke]
    options = [] if is_same_token else ["--timeout", "2s"]
    done = programs.start("martlet", "kv", "increment", "n", *options)
    assert (done.wait() == 0) == is_same_token != ("outcome_unknown" in done.messages)
    assert admin.send("GET /v1/kv/n").text == "1"


def test_a_restore_continues(admin, node, programs, rotate):
    for index in range(8):
        admin.send(f"PUT /v1/kv/{index}", b"v" * 500_000)
    programs.run("martlet", "backup", "saved")
    admin.send("POST /v1/delete-range", {"all": True})
    link = Link(bytes_per_second=200_000)
    with Relay(node.port, lambda _: link) as relay:
        restore = programs.start("martlet", "restore", "saved", "--url", relay.url)
        restore.await_that(lambda: admin.send("GET /v1/restores").json()["restores"], "a restore")
        rotate()
        link.bytes_per_second = 0
        assert restore.wait() == 0, restore.messages
    assert admin.send("GET /v1/count").json()["count"] == 8


def test_a_single_write_stays_a_single_request(programs, proxy, file):
    proxy.is_write = lambda _: True
    programs.run("martlet", "kv", "put", "n", "1")
    assert len(proxy.writes) == 1


def test_a_jwt_may_be_longer_than_a_secret(programs, proxy, file):
    file.write_text(jwt := f"a.{'b' * 9000}.c")
    programs.run("martlet", "kv", "increment", "n", status=77)
    assert proxy.writes[0][0]["Authorization"] == f"Bearer {jwt}"
