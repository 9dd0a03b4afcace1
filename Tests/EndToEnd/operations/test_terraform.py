"""The requests of Terraform's http backend, and the program itself if it is installed."""

import shutil

import pytest
from harness.pages import blocks

STATE = "/v1/kv/terraform/prod"
LOCK = f"{STATE}.lock?state_lock=true"
FIRST, SECOND = {"ID": "first", "Who": "ci"}, {"ID": "second"}


def test_only_the_holder_writes_and_unlocks(node):
    for _ in range(2):
        assert node.send("PUT", LOCK, FIRST).status == 200
    for method, path in ("PUT", LOCK), ("DELETE", LOCK), ("PUT", f"{STATE}?ID=second"):
        refusal = node.send(method, path, SECOND)
        assert (refusal.status, refusal.json()["id"]) == (409, "first")
    assert node.get(f"{STATE}.lock.info") == FIRST
    assert node.send("PUT", f"{STATE}?ID=first", {"serial": 1}).status == 200
    for _ in range(2):
        assert node.send("DELETE", LOCK, FIRST).status == 200
    assert node.get(STATE) == {"serial": 1} and node.get("/v1/count")["count"] == 1


def test_a_run_whose_lock_was_removed_writes_nothing(node):
    node.succeed("PUT", LOCK, FIRST)
    assert node.send("DELETE", LOCK).status == 200
    assert node.send("PUT", f"{STATE}?ID=first", {}).code == "state_lock_conflict"
    assert node.get("/v1/count")["count"] == 0


def test_a_wrong_request_changes_nothing(node):
    for path, body in [
        (f"{STATE}?state_lock=true", FIRST),
        (f"{STATE}?ID=first&txn=x", {}),
        (f"{LOCK}&ttl_seconds=5", FIRST),
        (f"/v1/kv/{'k' * node.get('/v1/limits')['key_bytes']}?ID=first", {}),
        *((LOCK, body) for body in (b"", b"[]", b"{", {"ID": 1}, {"ID": "x" * 129})),
    ]:
        assert node.send("PUT", path, body).status == 400, (path, body)
    assert node.get("/v1/count")["count"] == 0


@pytest.mark.skipif(not shutil.which("terraform"), reason="Terraform is not installed")
def test_terraform_follows_the_manual(node, programs):
    def terraform(*words, status=0):
        return programs.run("env", "CHECKPOINT_DISABLE=1", "terraform", *words, status=status)

    (backend,) = blocks("applications/locks.md", "hcl")
    backend = backend.replace("http://127.0.0.1:7171", node.url)
    (programs.folder / "main.tf").write_text(backend + 'output "answer" { value = 42 }\n')
    terraform("init")
    node.succeed("PUT", LOCK, FIRST)
    assert "ID=first" in terraform("apply", "-auto-approve", status=1).messages
    terraform("force-unlock", "-force", "first")
    terraform("apply", "-auto-approve")
    assert node.get(STATE)["outputs"]["answer"]["value"] == 42
    assert node.get("/v1/count")["count"] == 1
