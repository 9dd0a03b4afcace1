"""A node follows each setting that it is given, or does not start."""

import contextlib
import os

import pytest
from harness import PROGRAM, SMALL, Node, Programs, free_port, send
from starts import doctor, follow, refusal, run, secret_file

KEY = "5a" * 32
needs_plain_stores = pytest.mark.skipif(
    "MARTLET_TEST_KEY_FILE" in os.environ, reason="all stores get a key"
)


@pytest.fixture
def idle(tmp_path):
    """A node that is not started."""
    with contextlib.closing(Node(tmp_path / "idle", *SMALL)) as node:
        yield node


@pytest.fixture
def key(tmp_path):
    return secret_file(tmp_path / "store.key", KEY)


@pytest.mark.parametrize("name", ["ENCRYPTION_KEYFILE", "KEYFILE", "ADMIN_PASSWORD", "PORT"])
def test_an_unknown_variable_is_refused(idle, name):
    idle.variables[f"MARTLET_{name}"] = KEY
    error = refusal(idle, "unknown_variable")
    assert f"unset MARTLET_{name}" in error["try"] and KEY not in str(error)
    assert doctor(idle)["settings"]["state"] == "failed"


def test_the_variables_of_other_programs_prevent_no_start(idle):
    idle.variables = {
        "MARTLET_PORT": "tcp://10.0.0.1:7171",
        "MARTLET_PORT_7171_TCP_ADDR": "10.0.0.1",
        "MARTLET_SERVICE_HOST": "10.0.0.1",
        "MARTLET_URL": "http://127.0.0.1:1",
        "MARTLET_TOKEN_FILE": "missing",
        "MARTLET_S3_REGION": "a",
        "MARTLET_PROGRAM": "a",
        "MARTLET_TEST_SEED": "1",
    }
    idle.start()
    assert "unknown_variable" not in idle.log.read_text()


@pytest.mark.parametrize("line", ['trace_ratio = "0.5"', 'otlp_ca = "a"', 'otlp_header_file = "a"'])
def test_a_setting_of_traces_needs_a_collector(idle, tmp_path, line):
    idle.options += ["--config", secret_file(tmp_path / "martlet.toml", line)]
    error = refusal(idle, "option_ignored")
    assert "without --otlp-endpoint" in error["msg"]
    assert run("sh", "-c", error["try"]).returncode == 0
    assert doctor(idle)["settings"]["state"] == "ok"


@needs_plain_stores
def test_a_plain_store_joins_encrypted_ones_only_on_request(start, idle, key):
    first = start("--encryption-key-file", key)
    idle.options += ["--join", first.url]
    assert "--plain" in refusal(idle, "encryption_key_missing")["try"]
    assert len(first.get("/v1/stores")["stores"]) == 1 and not idle.data.exists()
    idle.options.append("--plain")
    idle.start()
    # The cluster is no longer encrypted as a whole.
    start("--join", first.url)


def test_plain_contradicts_a_key(idle, key):
    idle.options += ["--plain", "--encryption-key-file", key]
    refusal(idle, "option_ignored", status=64)


def test_a_joining_node_needs_the_replicas_of_its_cluster(start, idle):
    first = start("--replicas", "3")
    idle.options += ["--join", first.url, "--replicas", "5"]
    error = refusal(idle, "option_ignored", status=64)
    assert "martlet settings --replicas 5" in error["try"]
    follow(idle, error)
    assert "replicas_ignored" not in start("--join", first.url, "--replicas", "3").log.read_text()


def test_the_founder_refuses_replicas_that_were_edited_in_vain(start):
    node = start("--replicas", "3")
    node.succeed("PATCH", "/v1/settings", {"replicas": 1})
    node.stop()
    for count in "3", "1":
        node.options[-1] = count
        node.start()
        node.stop()
    node.options[-1] = "5"
    assert "keeps 1 of each region" in refusal(node, "option_ignored", status=64)["msg"]


def test_a_playground_gives_its_variables_to_its_nodes(tmp_path, key):
    port = free_port()
    with contextlib.closing(Programs(tmp_path, "")) as programs:
        programs.variables["MARTLET_ENCRYPTION_KEY_FILE"] = str(key)
        words = "playground", "--nodes", "1", "--port", port, "--data-dir", "play"
        playground = programs.start("martlet", *words)
        playground.await_that(lambda: "Ctrl-C" in playground.messages, "banner")
        status = send(f"http://127.0.0.1:{port}", "GET", "/v1/status").json()
    assert "encryption_key_id" in status["store"]


@pytest.mark.parametrize(
    ("name", "status"), [("DATA_DIR", 64), ("TLS_CERT", 64), ("ENCRYPTION_KEYFILE", 78)]
)
def test_a_playground_refuses_what_it_would_ignore(name, status):
    done = run(PROGRAM, "playground", "--port", free_port(), variables={f"MARTLET_{name}": "a"})
    assert done.returncode == status and f"unset MARTLET_{name}" in done.stderr
