"""Secrets that users type in the wrong place, and refusals that commands cause by themselves."""

import pytest
from admin import right
from harness import free_port, until

SECRET = "mlt_" + "5ec2e7" * 10 + "abcd"
PASSWORD = "hunter2/x,y@z"


@pytest.mark.parametrize(
    "line",
    [
        "kv get k --url http://admin:{password}@{address}",
        "kv get k --json --url admin:{password}@{address}",
        "kv get k --url {secret}/",
        "kv get k --timeout {secret}",
        "kv get k {secret}",
        "kv get k --token={secret} --json",
        "{secret}",
        "serve --data-dir d --listen 127.0.0.1:{port} --join http://admin:{secret}@{address}",
        "serve --listen 127.0.0.1:{port} --join http://{address} --token-file {secret}",
        "config show --token-file {secret} --join http://{address}",
        "config show --json --token-file {secret} --join http://{address}",
        "doctor --data-dir {secret}",
    ],
)
def test_no_message_repeats_a_secret(admin, programs, line):
    address = f"127.0.0.1:{admin.node.port}"
    words = line.format(secret=SECRET, password=PASSWORD, address=address, port=free_port())
    command = programs.start("martlet", *words.split())
    command.wait()
    said = command.text + command.messages
    assert "***" in said or "Unknown option" in said, said
    assert "5ec2e7" not in said and "hunter2" not in said


@pytest.mark.parametrize("words", ["kv get k --token-file", "kv get k", "config show --token-file"])
def test_no_message_repeats_a_jwt(programs, words):
    command = programs.start("martlet", *words.split(), "eyJhbGc.eyJzdWI.5ec2e7")
    command.wait()
    said = command.text + command.messages
    assert "***" in said or "in place of a file" in said, said
    assert "5ec2e7" not in said


def test_the_audit_log_hides_a_secret_in_the_place_of_a_name(admin, programs):
    programs.run("martlet", "token", "revoke", SECRET[:40], "--token-file", admin.file, status=1)
    until(lambda: '"DELETE"' in admin.node.log.read_text(), "the line of the audit log")
    assert "5ec2e7" not in admin.node.log.read_text()


def test_a_command_within_its_rights_causes_no_refusal(admin, programs):
    (programs.folder / "shop").write_text(admin.create("shop", right("kv", "shop/")))
    for words, status in [("count shop/", 0), ("scan shop/", 0), ("get shop/2", 1)]:
        programs.run(*f"martlet kv {words} --token-file shop".split(), status=status)
    assert admin.send("GET /metrics").text.count('code="403"') == 0
