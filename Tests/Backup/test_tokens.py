"""The roles that backups and restores need, and backups that contain the tokens."""

import contextlib
import hashlib
import json
import time

from backups import header, numbered, put, restore, run, with_header
from cluster import Client, target


def send(node, secret, method, path, body=None, **query):
    headers = {"Authorization": f"Bearer {secret}"} if secret else {}
    with contextlib.closing(Client(node)) as client:
        return client.send(method, target(path, **query), body, headers)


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
    assert "tokens" not in header(data)
    assert send(node, None, "GET", "/v1/backup").status == 401
    assert send(node, operator, "GET", "/v1/backup").status == 403
    assert send(node, saver, "GET", "/v1/backup", with_tokens="true").status == 403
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
    create(old, old_root, "brief", role="monitor", ttl_seconds=2)
    data = send(old, old_root, "GET", "/v1/backup", with_tokens="true").body
    assert app.encode() not in data
    assert hashlib.sha256(app.encode()).hexdigest() in json.dumps(header(data)["tokens"])

    assert restore(new, data, with_tokens="true").code == "last_admin"
    root = create(new, None, "root", role="admin")
    time.sleep(2)
    later = [{"name": "x", "token": header(data)["tokens"][1]["token"] | {"only_from": "::1"}}]
    unknown = with_header(data, tokens=later)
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
    assert own["expires_at"][:4] >= header(data)["time"][:4]
    names = [token["name"] for token in send(new, root, "GET", "/v1/tokens").json()["tokens"]]
    assert names == ["anonymous", "app", "root"]
