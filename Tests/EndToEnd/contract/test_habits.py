"""What users bring from other systems, and commands that have to keep to their options."""

import socket
import uuid

import pytest
from harness import patience


def test_x_idempotency_key_is_a_second_name(node):
    name = str(uuid.uuid4())
    for fields in (["X-Idempotency-Key"], ["X-Idempotency-Key", "Idempotency-Key"]):
        for _ in range(2):
            node.succeed("POST", "/v1/increment", {"key": "paid"}, dict.fromkeys(fields, name))
    assert node.send("GET", "/v1/kv/paid", headers={"X-Idempotency-Key": ""}).text == "1"


def test_the_advice_for_an_env_file_imports_it(node, programs):
    (programs.folder / "settings").write_bytes(b"# a comment\r\nexport A=x=1\r\n\r\nB_2=y\r\n")
    refusal = programs.run("martlet", "kv", "import", "settings", status=65).messages
    assert ".env" in refusal
    programs.run("bash", "-c", refusal.partition("try: ")[2])
    entries = node.get("/v1/scan")["entries"]
    assert [(entry["key"], entry["value"]) for entry in entries] == [("A", "x=1"), ("B_2", "y")]


@pytest.mark.parametrize(
    "words",
    ["kv lock key --wait 0 {} -- true", "du {}", "kv delete --prefix a/ --dry-run {}"],
)
def test_a_read_by_post_goes_on_to_the_next_address(node, programs, words):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        urls = f"http://127.0.0.1:{silent.getsockname()[1]},{node.url}"
        programs.run("martlet", *words.format(f"--url {urls} --timeout {patience(5)}s").split())


@pytest.mark.parametrize("timeout, field", [("120s", b"120"), ("1h", b"600"), ("30s", None)])
def test_a_long_timeout_reaches_the_node(programs, timeout, field):
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(patience(60))
        url = f"http://127.0.0.1:{server.getsockname()[1]}"
        programs.start("martlet", "kv", "count", "--url", url, "--timeout", timeout)
        with server.accept()[0] as connection, connection.makefile("rb") as head:
            lines = iter(lambda: head.readline().strip(), b"")
            fields = dict(line.partition(b": ")[::2] for line in lines)
    assert fields.get(b"request-timeout") == field
