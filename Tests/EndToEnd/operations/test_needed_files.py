"""The loss of any file of a running store is either reported, or harmless for its next start."""

import os
import shutil

import pytest
from harness import MIB, SMALL, Node, until

KEYS = 3
MODES = {"unreadable": 0, "unwritable": 0o400}


def harm(path, how):
    if how == "deleted":
        path.unlink()
    elif how == "truncated":
        os.truncate(path, path.stat().st_size // 2)
    elif how in MODES:
        path.chmod(MODES[how])
    elif path.suffix != ".sst":
        # The manual says that the check does not read tables.
        with path.open("r+b") as file:
            file.write(bytes(min(path.stat().st_size, MIB)))


def is_reported(node):
    try:
        return "would not return" in node.send("GET", "/v1/stores?safe_to_stop=1").text
    except OSError:
        # Its writes would be lost, so it has ended.
        until(lambda: node.process.poll() is not None, "the end of the node")
        return True


@pytest.fixture(scope="module")
def stopped(tmp_path_factory):
    """A store with tokens, tables, and entries in the log files of its earlier starts."""
    with Node(tmp_path_factory.mktemp("stopped"), *SMALL) as node:
        node.secret = node.succeed("PUT", "/v1/tokens/admin", {"role": "admin"})["secret"]
        for number in range(KEYS):
            node.succeed("PUT", f"/v1/kv/{number}", b"1")
            node.stop()
            node.start()
            until(node.is_ready, "the node is ready")
        node.stop()
        yield node


@pytest.mark.parametrize("how", ["deleted", "truncated", "zeroed", *MODES])
def test_a_store_that_is_called_fit_for_a_restart_returns(stopped, tmp_path, how):
    node = Node(tmp_path, *SMALL)
    node.secret = stopped.secret
    if os.geteuid() == 0:
        command = ["setpriv", "--bounding-set=-all", "--inh-caps=-all", *node.command()]
        node.command = lambda: command

    def start_copy():
        shutil.rmtree(node.data, ignore_errors=True)
        shutil.copytree(stopped.data, node.data)
        node.start()
        until(node.is_ready, "the node is ready")

    try:
        start_copy()
        names = sorted(path.relative_to(node.data) for path in node.data.rglob("*"))
        assert any(name.suffix == ".sst" for name in names)
        # The files of the reserve are all alike.
        names = [name for name in names if name.parent.name != "reserve" or name.name == "0"]
        unreported = []
        for name in names:
            node.kill()
            start_copy()
            if not (node.data / name).is_file():
                continue
            assert not is_reported(node)
            harm(node.data / name, how)
            if is_reported(node) or node.process.poll() is not None:
                continue
            node.kill()
            node.launch()
            until(lambda: node.process.poll() is not None or node.is_ready(), "the start")
            if node.process.poll() is not None:
                unreported.append((str(name), node.log.read_text().splitlines()[-1]))
            else:
                assert node.get("/v1/count")["count"] == KEYS, name
        assert unreported == []
    finally:
        node.kill()


def test_the_key_of_an_encrypted_store_is_needed_too(start, tmp_path):
    key, file = "5a" * 32, tmp_path / "store.key"
    file.write_text(key)
    node = start("--encryption-key-file", file)
    assert not is_reported(node)
    file.write_text("6b" * 32)
    assert is_reported(node)
    file.write_text(f"{'6b' * 32}\n{key}")
    assert not is_reported(node)
    file.unlink()
    assert is_reported(node)
