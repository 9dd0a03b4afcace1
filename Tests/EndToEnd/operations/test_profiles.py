"""CPU profiles of a busy node, read by `go tool pprof`."""

import concurrent.futures
import contextlib
import gzip
import json
import subprocess
import threading

import pytest
from harness import SMALL, WAIT_SECONDS, Node, clean_environment, patience, until

PROFILE = "/v1/debug/profile"


@contextlib.contextmanager
def busy(node):
    """Sends requests meanwhile, and fails if one of them does."""
    done = threading.Event()
    puts = [{"op": "put", "key": f"k{number}", "value": "x" * 100} for number in range(100)]

    def load():
        with node.connect() as client:
            while not done.is_set():
                assert client.send("POST", "/v1/batch", {"ops": puts}).status == 200
                assert client.send("GET", "/v1/scan").status == 200

    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(load)
        try:
            yield
        finally:
            done.set()
        running.result()


def take(node):
    response = node.send("GET", f"{PROFILE}?seconds=1")
    assert response.status == 200, response
    return response.body


def take_with_names(node):
    """A busy machine may give the node too little time for the first profile."""
    names = [b"Runtime.Core.", b"rocksdb::"]

    def attempt():
        profile = take(node)
        return all(name in gzip.decompress(profile) for name in names) and profile

    with busy(node):
        return until(attempt, "functions of Swift and C++")


@pytest.mark.long
def test_a_profile_has_demangled_names_and_leaves_the_log_readable(start):
    node = start()
    take_with_names(node)
    assert all(json.loads(line)["msg"] for line in node.log.read_text().splitlines())
    assert node.send("GET", f"{PROFILE}?seconds=61").code == "invalid_argument"


def test_a_second_profile_is_refused_and_a_stop_ends_the_first(start):
    node = start()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        both = [pool.submit(node.send, "GET", f"{PROFILE}?seconds=60") for _ in range(2)]
        ended = concurrent.futures.as_completed(both, WAIT_SECONDS)
        assert next(ended).result().status == 429
        node.stop()
        assert gzip.decompress(next(ended).result().body)


@pytest.mark.long
def test_without_the_library_the_node_says_what_to_install(tmp_path):
    unusable = tmp_path / "libprofiler.so.0"
    unusable.touch()
    node = Node(tmp_path, *SMALL)
    node.variables["LD_LIBRARY_PATH"] = str(tmp_path)
    with node:
        response = node.send("GET", PROFILE)
        assert (response.status, response.code) == (501, "profiler_missing")
        assert "libgoogle-perftools4" in response.text
        unusable.unlink()
        take(node)


@pytest.mark.tools
def test_pprof_opens_it_without_the_program(start, tmp_path):
    (tmp_path / "cpu.pprof").write_bytes(take_with_names(start()))
    shown = subprocess.run(
        ["go", "tool", "pprof", "-top", "-nodefraction=0", tmp_path / "cpu.pprof"],
        capture_output=True, text=True, check=True, timeout=patience(300),
        env=clean_environment() | {"GOTOOLCHAIN": "local", "GOPROXY": "off"},
    )  # fmt: skip
    assert "Type: cpu" in shown.stdout and "Runtime.Core." in shown.stdout
    assert shown.stderr == ""


@pytest.mark.long
def test_a_hundred_profiles_fail_no_request(new_cluster):
    node = new_cluster(3)[0]
    with busy(node):
        for _ in range(100):
            take(node)


def test_a_cancelled_profile_makes_room_for_the_next(start):
    node = start()
    with node.connect() as client:
        client.connection.request("GET", f"{PROFILE}?seconds=60")
        [running] = until(lambda: node.get("/v1/requests")["requests"], "the profile")
        node.succeed("DELETE", f"/v1/requests/{running['id']}")
        assert client.connection.getresponse().status == 409
    path = f"{PROFILE}?seconds=1"
    until(lambda: node.send("GET", path).status == 200, "the next profile", patience(20), 0.1)
