"""No node serves another machine without tokens, unless it is started with --open."""

import contextlib
import itertools
import json
import os
import pty
import re
import subprocess

import pytest
from harness import PROGRAM, SMALL, Node, clean_environment, send, until
from harness.namespaces import ip, own_network
from starts import doctor, follow, refusal, run, secret_file

OUTSIDE = "192.0.2.2"
SECRET = "the-secret-of-the-first-admin"


@pytest.fixture
def new_node(tmp_path):
    """A function that returns a node with a second address, in a network of this test."""
    (hosts := tmp_path / "hosts").touch()
    numbers = itertools.count(1)
    with own_network(hosts), contextlib.ExitStack() as nodes:
        ip(f"address add {OUTSIDE}/32 dev lo")

        def create(*options, is_local=False):
            node = Node(tmp_path / f"node{next(numbers)}", *SMALL, *options)
            node.beyond = ["--listen", f"{OUTSIDE}:{node.port}", "--insecure"]
            node.options += [] if is_local else node.beyond
            nodes.callback(node.close)
            return node

        yield create


@pytest.fixture
def token_file(tmp_path):
    return secret_file(tmp_path / "given.token", SECRET)


def outside(node, method, path, body=None):
    """The status of a request without a token."""
    return send(f"http://{OUTSIDE}:{node.port}", method, path, body).status


def first_admin(node):
    return f"/v1/tokens/admin-{node.get('/v1/stores')['cluster_id'][:8]}"


def assert_protected(node):
    assert outside(node, "PUT", "/v1/kv/a", b"0") == 401
    assert outside(node, "GET", "/v1/scan") == 401
    assert outside(node, "GET", "/metrics") == 401
    assert outside(node, "PUT", "/v1/tokens/mine", {"role": "admin"}) == 401
    assert node.get("/v1/token")["role"] == "admin"


def test_a_new_cluster_has_an_admin_before_its_first_request(new_node):
    node = new_node()
    assert str(node.data / "admin.token") in doctor(node)["tokens"]["fact"]
    node.start()
    file = node.data / "admin.token"
    node.secret = file.read_text().strip()
    node.succeed("PUT", "/v1/kv/a", b"1")
    assert_protected(node)
    assert file.stat().st_mode & 0o777 == 0o600
    log = node.log.read_text()
    assert f'"admin_token_file":"{file}"' in log and node.secret not in log
    assert node.send("DELETE", first_admin(node)).json()["code"] == "last_admin"

    # Region 1 has the token too, and neither file is needed.
    node.stop()
    for name in "admin.token", "TOKENS":
        (node.data / name).unlink()
    node.start()
    until(node.is_ready, "readiness")
    assert_protected(node)
    assert not file.exists()


def test_the_examples_of_the_banner_work(new_node):
    node = new_node()
    reader, terminal = pty.openpty()
    with open(reader) as banner:
        node.process = subprocess.Popen(node.command(), stderr=terminal, env=clean_environment())
        os.close(terminal)
        lines = list(itertools.takewhile(lambda line: "Ctrl-C" not in line, banner))
        examples = [re.sub(r"\x1b\[[0-9;]*m", "", line) for line in lines if "curl " in line]
        assert "world" in run("sh", "-c", examples[0] + examples[1]).stdout


@pytest.mark.parametrize("way", ["option", "variable"])
def test_the_first_admin_gets_the_secret_of_the_token_file(new_node, token_file, way):
    node = new_node(*["--token-file", token_file] * (way == "option"))
    node.variables |= {"MARTLET_TOKEN_FILE": str(token_file)} if way == "variable" else {}
    node.secret = SECRET
    node.start()
    assert_protected(node)
    assert not (node.data / "admin.token").exists()

    # The file does not bring back a secret that has ended.
    node.secret = node.succeed("PUT", "/v1/tokens/next", {"role": "admin"})["secret"]
    node.succeed("DELETE", first_admin(node))
    node.stop()
    node.start()
    until(node.is_ready, "readiness")
    assert [token["name"] for token in node.get("/v1/tokens")["tokens"]] == ["next"]


@pytest.mark.parametrize("text", ["", "admin", "a.jwt-has-three.parts", f"two {SECRET}", "x" * 257])
def test_a_secret_that_protects_nothing_is_refused(new_node, token_file, text):
    node = new_node("--token-file", secret_file(token_file, text))
    assert SECRET not in json.dumps(refusal(node, "token_file_invalid"))
    assert not node.data.exists()


def test_an_encrypted_store_keeps_no_plain_secret(new_node, token_file, tmp_path):
    node = new_node("--encryption-key-file", secret_file(tmp_path / "key", "5a" * 32))
    assert "--token-file" in refusal(node, "token_file_missing")["try"]
    node.options += ["--token-file", token_file]
    node.secret = SECRET
    node.start()
    assert_protected(node)


def test_encrypt_leaves_no_plain_secret(new_node, tmp_path):
    (node := new_node()).start()
    node.stop()
    key = secret_file(tmp_path / "key", "5a" * 32)
    encrypt = PROGRAM, "encrypt", "--data-dir", node.data, "--encryption-key-file", key
    assert run(*encrypt).returncode == 78
    (node.data / "admin.token").rename(tmp_path / "admin.token")
    assert run(*encrypt).returncode == 0


@pytest.mark.parametrize("point", ["open", "empty", "made", "recover", "listen", "ready"])
def test_a_crash_of_the_first_start_opens_nothing(new_node, point):
    node = new_node()
    crash = {"MARTLET_FAILPOINTS": f"start.{point}=panic", "SWIFT_BACKTRACE": "enable=no"}
    assert run(*node.command(), variables=crash).returncode < 0
    node.start()
    node.secret = (node.data / "admin.token").read_text().strip()
    until(node.is_ready, "readiness")
    assert_protected(node)


def test_an_interrupted_first_start_leaves_no_token_behind(new_node):
    node = new_node()
    crash = {"MARTLET_FAILPOINTS": "start.made=panic", "SWIFT_BACKTRACE": "enable=no"}
    run(*node.command(), variables=crash)
    assert (node.data / "admin.token").exists()
    node.options.append("--open")
    node.start()
    assert outside(node, "PUT", "/v1/kv/a", b"1") == 200
    assert not (node.data / "admin.token").exists()


@pytest.mark.parametrize("has_anonymous", [False, True])
def test_a_store_without_tokens_needs_open_until_it_has_one(new_node, token_file, has_anonymous):
    (node := new_node(is_local=True)).start()
    node.succeed("PUT", "/v1/kv/a", b"1")
    if has_anonymous:
        node.succeed("PUT", "/v1/tokens/anonymous", {"role": "monitor"})
    node.stop()
    node.options += [*node.beyond, "--token-file", token_file]
    assert doctor(node)["tokens"]["code"] == "open_without_tokens"
    error = refusal(node, "open_without_tokens")
    assert "martlet token create admin --role admin" in error["try"]
    follow(node, error)
    until(lambda: outside(node, "GET", "/v1/kv/a") == 200, "an open node")
    node.secret = node.succeed("PUT", "/v1/tokens/admin", {"role": "admin"})["secret"]
    node.stop()
    node.options.remove("--open")
    node.start()
    until(node.is_ready, "readiness")
    assert outside(node, "GET", "/v1/kv/a") in (401, 403)


def test_on_loopback_only_the_option_asks_for_a_token(new_node, token_file):
    node = new_node(is_local=True)
    node.variables["MARTLET_TOKEN_FILE"] = str(token_file)
    node.start()
    node.succeed("PUT", "/v1/kv/a", b"1")
    node.stop()
    node.options += ["--token-file", token_file]
    refusal(node, "open_without_tokens")

    (other := new_node("--token-file", token_file, is_local=True)).start()
    assert other.send("PUT", "/v1/kv/a", b"1").status == 401


def test_a_node_joins_with_the_first_token(new_node):
    (first := new_node()).start()
    file = first.data / "admin.token"
    second = new_node("--join", first.url)
    refusal(second, "join_failed", status=77)
    second.options += ["--token-file", file]
    first.secret = second.secret = file.read_text().strip()
    first.succeed("PUT", "/v1/kv/a", b"1")
    second.start()
    assert outside(second, "GET", "/v1/kv/a") in (401, 503)
    until(second.is_ready, "readiness")
    assert_protected(second)
    assert second.send("GET", "/v1/kv/a").text == "1"
    assert not (second.data / "admin.token").exists()


def test_a_restore_brings_back_the_first_admin_of_a_lost_cluster(new_node, tmp_path):
    lost, new = new_node(), new_node()
    for node, command in (lost, "backup"), (new, "restore"):
        node.start()
        access = "--url", node.url, "--token-file", node.data / "admin.token"
        done = run(PROGRAM, command, tmp_path / "backup.ndjson", *access)
        assert done.returncode == 0, done.stderr
    new.secret = (lost.data / "admin.token").read_text().strip()
    assert_protected(new)


def test_a_node_does_not_open_a_cluster_by_joining_it(new_node):
    """A new store asks GET /v1/token before it joins. A peer secret alone would not prove that the
    cluster demands tokens, because the token `anonymous` creates one too. The last admin cannot be
    revoked, so no later check is needed."""
    (first := new_node(is_local=True)).start()
    second = new_node("--join", first.url)
    error = refusal(second, "open_without_tokens")
    assert len(first.get("/v1/stores")["stores"]) == 1 and not second.data.exists()
    follow(second, error)
    until(lambda: outside(second, "PUT", "/v1/kv/a", b"1") == 200, "an open node")
    second.stop()
    second.options.remove("--open")
    refusal(second, "open_without_tokens")
