"""What a node tells an operator who has only its log: after a crash, and under systemd."""

import json
import os
import signal
import socket
import subprocess

import pytest
from harness import PROGRAM, SMALL, WAIT_SECONDS, Node, clean_environment, until


def crash(folder, cause, *options):
    """Returns the exit status and the last line of a node on a machine without Swift."""
    node = Node(folder, *SMALL, "--enable-failpoints", *options)
    node.variables["SWIFT_BACKTRACE"] = "enable=no"
    node.launch()
    try:
        until(node.is_ready, "the start")
        cause(node)
        return node.process.wait(WAIT_SECONDS), node.log.read_text().splitlines()[-1]
    finally:
        node.kill()


def panic(node):
    node.succeed("PUT", "/v1/debug/failpoints/log.sync", {"actions": "panic"})
    with pytest.raises(ConnectionError):
        node.send("PUT", "/v1/raw/kv/a", b"1")


def test_a_failed_check_names_its_function(tmp_path):
    status, line = crash(tmp_path, panic)
    record = json.loads(line)
    assert (record["level"], record["event"]) == ("critical", "crashed")
    assert record["signal"] == signal.Signals(-status).name
    assert "FailpointRegistry" in record["stack"] and "$s" not in record["stack"]
    assert record["ts"][:10] >= "2026" and record["build"].startswith("Martlet ")


@pytest.mark.parametrize("name", ["SIGILL", "SIGABRT", "SIGSEGV"])
def test_a_signal_from_outside_still_ends_the_node(tmp_path, name):
    number = signal.Signals[name]
    status, line = crash(tmp_path, lambda n: n.process.send_signal(number), "--log-format", "text")
    assert status == -number
    assert " event=crashed " in line and f' signal={name} stack="' in line


def first_line(words, variables):
    """Runs a command whose standard error is a socket, like the stream to the journal."""
    journal, stream = socket.socketpair()
    with journal, stream:
        facts = os.fstat(stream.fileno())
        variables = {"JOURNAL_STREAM": f"{facts.st_dev}:{facts.st_ino}"} | variables
        process = subprocess.Popen(words, stderr=stream, env=clean_environment() | variables)
        try:
            journal.settimeout(WAIT_SECONDS)
            return journal.makefile().readline()
        finally:
            process.kill()
            process.wait()


def serve(folder, *options):
    return [PROGRAM, "serve", "--data-dir", folder, "--listen", "127.0.0.1:0", *SMALL, *options]


def test_only_lines_for_the_journal_have_a_priority(tmp_path):
    warns = ["--enable-failpoints"]
    assert first_line(serve(tmp_path / "a", *warns), {}).startswith('<4>{"ts"')
    assert first_line(serve("/dev/null"), {}).startswith('<3>{"ts"')
    redirected = first_line(serve(tmp_path / "b", *warns), {"JOURNAL_STREAM": "1:1"})
    assert redirected.startswith('{"ts"')


@pytest.mark.parametrize(
    ("mount", "words", "advice"),
    [
        ("-o ro /mnt", serve("/mnt"), "add ReadWritePaths="),
        ("-o ro /mnt", serve("/mnt/new"), "add ReadWritePaths="),
        ("-o ro /mnt", [PROGRAM, "archive", "run", "/mnt/new"], "add ReadWritePaths="),
        ("-o ro,mode=0 /home", serve("/home/ann/data"), "add ProtectHome=read-only and Read"),
    ],
    ids=["data", "new data", "archive", "home"],
)
def test_advice_knows_the_sandbox_of_a_unit(node, mount, words, advice):
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode:
        pytest.skip("namespaces need root with CAP_SYS_ADMIN")
    # The program may be in the folder that the mount hides.
    script = f'exec 3<"$0" && mount -t tmpfs none {mount} && exec /proc/self/fd/3 "$@"'

    def messages(variables):
        done = subprocess.run(
            ["unshare", "--mount", "sh", "-c", script, *words],
            env=clean_environment() | {"MARTLET_URL": node.url} | variables,
            capture_output=True,
            text=True,
            timeout=WAIT_SECONDS,
        )
        assert done.returncode == 77, done.stderr
        return done.stderr

    assert advice in messages({"INVOCATION_ID": "1" * 32})
    assert "systemctl" not in messages({"INVOCATION_ID": ""})
