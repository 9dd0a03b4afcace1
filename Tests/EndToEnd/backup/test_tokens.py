"""The roles that backups and restores need, and backups that contain the tokens."""

import hashlib
import json

from backups import header, numbered, put, restore, run, with_header
from harness import Client, target


def send(node, secret, method, path, body=None, **query):
    with Client(node.url, secret) as client:
        return client.send(method, target(path, **query), body)


def create(node, admin, name, **terms):
    """Returns the secret."""
    response = send(node, admin, "PUT", f"/v1/tokens/{name}", terms)
    assert response.status == 201, response
    return response.json().get("secret")


def test_roles(new_node):
    node = new_node()
    put(node, "kv", numbered(b"a/", 3))
    root = create(node, None, "root", role="admin")
    saver = create(node, root, "saver", role="backup")
    operator = create(node, root, "operator", role="operator")
    data = send(node, saver, "GET", "/v1/backup").body
    run([], "verify", "-", given=data)
    assert [token["name"] for token in header(data)["tokens"]] == ["operator", "root", "saver"]
    data = send(node, saver, "GET", "/v1/backup", with_tokens="false").body
    assert "tokens" not in header(data)
    for route in "settings", "quotas", "tokens", "status":
        assert send(node, saver, "GET", f"/v1/{route}").status == 200
    assert send(node, saver, "PATCH", "/v1/settings", {}).status == 403
    assert send(node, None, "GET", "/v1/backup").status == 401
    assert send(node, operator, "GET", "/v1/backup").status == 403
    assert send(node, saver, "PUT", "/v1/tokens/saver", {"role": "admin"}).status == 403
    for secret, status in (None, 401), (saver, 403), (operator, 403), (root, 200):
        assert send(node, secret, "PUT", "/v1/restore", data, replace="true").status == status
    refusal = send(node, root, "PUT", "/v1/restore", data, replace="true", with_tokens="true")
    assert refusal.code == "invalid_argument"
    assert send(node, operator, "GET", "/v1/restores").json() == {"restores": []}


def test_tokens_are_added_and_never_changed(new_node, new_cluster):
    old, new = new_node(), new_cluster(3).nodes[1]
    put(old, "kv", {b"app/1": b"one"})
    right = {"space": "kv", "prefix": "app/", "read": True, "write": False}
    old_root = create(old, None, "root", role="admin")
    app = create(old, old_root, "app", rights=[right], streams=7, ttl_seconds=3600)
    create(old, old_root, "anonymous", role="monitor")
    data = send(old, old_root, "GET", "/v1/backup").body
    assert app.encode() not in data
    assert hashlib.sha256(app.encode()).hexdigest() in json.dumps(header(data)["tokens"])

    assert restore(new, data, with_tokens="true").code == "last_admin"
    root = create(new, None, "root", role="admin")
    other = {"role": "monitor", "secret_sha256": "ab" * 32}
    lapsed = {"name": "lapsed", "expires_at": "2020-01-01T00:00:00.000Z", "token": other}
    data = with_header(data, tokens=[*header(data)["tokens"], lapsed])
    unknown = with_header(data, tokens=[{"name": "later", "token": other | {"only_from": "::1"}}])
    assert send(new, root, "PUT", "/v1/restore", unknown, with_tokens="true").status == 400
    assert send(new, root, "PUT", "/v1/restore", unknown).json()["restored"] == 1
    assert send(new, app, "GET", "/v1/kv/app/1").status == 401
    for added in 2, 0:
        answer = send(new, root, "PUT", "/v1/restore", data, replace="true", with_tokens="true")
        assert answer.json()["added_tokens"] == added, answer
    assert send(new, app, "GET", "/v1/kv/app/1").body == b"one"
    assert send(new, old_root, "GET", "/v1/kv/app/1").status == 401
    own = send(new, app, "GET", "/v1/token").json()
    assert (own["rights"], own["streams"]) == ([right], 7)
    assert "expires_at" in own
    names = [token["name"] for token in send(new, root, "GET", "/v1/tokens").json()["tokens"]]
    assert names == ["anonymous", "app", "root"]


def test_the_commands_restore_the_tokens_of_the_last_file(new_node, tmp_path):
    old, new = new_node(), new_node()
    full, last = tmp_path / "full", tmp_path / "last"
    roots, options = {}, {}
    for node in old, new:
        roots[node] = create(node, None, "root", role="admin")
        file = tmp_path / f"token{node.port}"
        file.touch(0o600)
        file.write_text(roots[node])
        options[node] = ["--token-file", file]
    revoked = create(old, roots[old], "revoked", role="monitor")
    kept = create(old, roots[old], "kept", role="monitor")
    run([old], "backup", full, *options[old])
    assert send(old, roots[old], "DELETE", "/v1/tokens/revoked").status == 200
    run([old], "backup", last, "--since", full, *options[old])
    assert b"2 tokens added" in run([new], "restore", full, last, *options[new]).stderr
    assert [send(new, each, "GET", "/v1/token").status for each in (kept, revoked)] == [200, 401]
    assert b"token" in run([new], "restore", full, "--replace", status=77).stderr
