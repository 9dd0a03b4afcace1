"""A running client whose token file gets another secret."""

import os
import pickle

import martlet
import pytest
from harness import WAIT_SECONDS
from harness.proxy import Proxy
from martlet import _credentials


@pytest.fixture
def file(tmp_path):
    return tmp_path / "app.token"


@pytest.fixture
def secured(new_cluster, file):
    cluster = new_cluster(1, tokens=True)
    cluster.command("token", "create", "app", "--role", "admin", "--file", file)
    return cluster


@pytest.mark.parametrize("name", ["token", "token_file", "authorization"])
@pytest.mark.parametrize("kind", [martlet.Client, martlet.AsyncClient])
def test_only_an_omitted_secret_is_that_of_the_process(kind, name, file, monkeypatch):
    file.write_text("own")
    monkeypatch.setenv("MARTLET_TOKEN_FILE", str(file))
    assert kind().authorization == "Bearer own"
    visitor = kind(**{name: None})
    assert visitor.authorization is None
    assert pickle.loads(pickle.dumps(visitor)).authorization is None
    assert kind(token_file=False).authorization is None
    assert kind(**{name: None} | {"token": "visitor"}).authorization == "Bearer visitor"


def test_a_visitor_without_a_token_is_refused(secured, file, monkeypatch):
    monkeypatch.setenv("MARTLET_TOKEN_FILE", str(file))
    martlet.Client(secured[0].url).put("private", "1")
    with pytest.raises(martlet.AccessDenied):
        martlet.Client(secured[0].url, token=None).get("private")


def test_a_pipe_is_read_once_and_a_jwt_is_no_file(secured):
    output, entrance = os.pipe()
    with open(output), open(entrance, "w") as writer:
        writer.write("revoked")
        writer.close()
        db = martlet.Client(secured[0].url, token_file=f"/dev/fd/{output}")
        with pytest.raises(martlet.AccessDenied) as refusal:
            db.version()
    assert "token file" not in str(refusal.value)
    with pytest.raises(ValueError, match="in place of a file"):
        martlet.Client(token_file="eyJhbGc.eyJzdWI.c2ln")


def test_requests_and_watches_continue_after_a_rotation(secured, file, monkeypatch):
    monkeypatch.chdir(file.parent)
    db = martlet.Client(secured[0].url, token_file=file.name, timeout=WAIT_SECONDS)
    copy, watch = pickle.loads(pickle.dumps(db)), db.watch()
    monkeypatch.chdir(secured.folder)
    assert db.increment("n") == 1 and next(watch).changes[0].text == "1"
    secured.command("token", "rotate", "app", "--file", file)
    assert copy.increment("n") == 2 and next(watch).changes[0].text == "2"
    assert db.increment("n") == 3 and db.authorization == f"Bearer {file.read_text().strip()}"


def test_a_request_waits_for_the_file_but_not_for_ever(secured, file, monkeypatch):
    db = martlet.Client(secured[0].url, token_file=file, timeout=WAIT_SECONDS)
    db.put("a", "1")
    rotation = {"role": "admin", "rotate": True}
    secrets = [file.read_text().strip()] * 2
    secrets.append(secured.succeed("PUT", "/v1/tokens/app", rotation)["secret"])
    with monkeypatch.context() as patch:
        patch.setattr(_credentials, "ROTATION_SECONDS", WAIT_SECONDS)
        patch.setattr(_credentials, "_read", lambda _: f"Bearer {secrets.pop(0)}")
        assert db.get("a").text == "1"
    monkeypatch.setattr(_credentials, "ROTATION_SECONDS", 0.1)
    secured.succeed("PUT", "/v1/tokens/app", rotation)
    file.unlink()
    with pytest.raises(martlet.AccessDenied, match="correct the token file.*app.token"):
        db.get("a")


def test_an_uncertain_write_is_never_repeated_with_another_token(secured, file):
    def replace():
        secured.command("token", "rotate", "app", "--file", file)
        file.write_text(secured.secret)

    with Proxy(secured[0]) as proxy:
        db = martlet.Client(proxy.url, token_file=file, timeout=WAIT_SECONDS)
        proxy.steps = [replace]
        with pytest.raises(martlet.OutcomeUnknown, match="new client") as caught:
            db.increment("n")
        assert db.get("n").text == "1"
        with pytest.raises(martlet.OutcomeUnknown, match="new client"):
            db.repeat(caught.value)
        proxy.shutdown()
    secret = secured.succeed("PUT", "/v1/tokens/app", {"role": "admin", "rotate": True})["secret"]
    martlet.Client(secured[0].url, token=secret).repeat(caught.value)
    assert martlet.Client(secured[0].url, token=secret).get("n").text == "1"
