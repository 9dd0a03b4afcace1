"""Losses of power during a change of the master key. The key file has a disk of its own."""

import hashlib

import pytest
from harness import PROGRAM, SMALL, guarantee
from harness.pages import blocks

from guest.cache import join, on_host
from guest.load import WRITES, Load
from guest.power import PoweredGuest, stop_all

pytestmark = pytest.mark.long

KEY_OPTION = "--encryption-key-file"
OLD, NEW = "5a" * 32, "c3" * 32
# The exit status of a shell's command after SIGKILL.
KILLED = 137
# A node that never makes the chosen call is ended after this time.
COMMAND_SECONDS = 30
# The system calls with which a start replaces DATA_KEYS. Each has its path below the data
# directory, and its number among the same calls on that path.
ROTATION_STEPS = [
    ("write", "DATA_KEYS.new", 1), ("fsync", "DATA_KEYS.new", 1), ("rename", "DATA_KEYS.new", 1),
    ("fsync", ".", 2),
]  # fmt: skip
# `encrypt` renames these files first, in this order, and then again at its end.
ENCRYPT_STEPS = [(name, turn) for turn in (1, 2) for name in ("DATA_KEYS.new", "IDENTITY.new")]


@pytest.fixture
def key_file(tmp_path):
    file = tmp_path / "keys/store.key"
    file.parent.mkdir()
    file.touch(0o600)
    file.write_text(f"{OLD}\n")
    return file


@pytest.fixture
def new_store(new_cluster, key_file):
    """A function that returns a stopped cluster of one node, and the load that it has served."""

    def make(is_encrypted=True):
        options = [*SMALL, KEY_OPTION, key_file] if is_encrypted else SMALL
        cluster, load = new_cluster(1, options=options), Load()
        load.write_on_host(cluster)
        stop_all(cluster)
        return cluster, load

    return make


def check_on_host(cluster, load, key):
    cluster.start(cluster.nodes)
    load.check(cluster[0])
    key_id = hashlib.sha256(bytes.fromhex(key)).hexdigest()[:16]
    assert cluster[0].get("/v1/status")["store"]["encryption_key_id"] == key_id


def end_before(guest, node, command, call, name, turn):
    """Kills a command before a system call on a file, so that its disk stays at that moment.

    The names of files then reach the disk before their contents, which is the worst order.
    """
    path = (node.data / name).resolve()
    injection = f"inject={call}:signal=KILL:when={turn}"
    tracer = join("strace", "-f", "-P", path, "-e", f"trace={call}", "-e", injection)
    assert f"{call}(" in guest.run(f"timeout {COMMAND_SECONDS} {tracer} {command}", status=KILLED)
    guest.run(f"cd {join(node.folder)}; touch journal; sync journal")


def test_the_rotation_of_the_manual_under_load(new_store, key_file, tmp_path):
    cluster, load = new_store()
    (node,) = cluster.nodes
    (example,) = blocks("setup/encryption.md#rotating-the-key", "console")
    commands = [line[2:] for line in example.splitlines() if line.startswith("$ ")]
    *additions, removal = (each for each in commands if "store.key" in each and "serve" not in each)
    with PoweredGuest(tmp_path / "guest", [node], [key_file.parent]) as guest:
        guest.run("\n".join([f"cd {join(key_file.parent)}", *additions]))
        guest.start(node)
        with load.running([node]):
            guest.run(f"cd {join(key_file.parent)}; {removal}")
            guest.wait_for(load.has_advanced(WRITES // 10), load)
            guest.lose_power()
        guest.return_files()
    (key,) = key_file.read_text().split()
    assert key != OLD
    check_on_host(cluster, load, key)


def test_a_loss_at_each_step_of_a_rotation(new_store, key_file, tmp_path):
    stores = [new_store() for _ in ROTATION_STEPS]
    nodes = [cluster[0] for cluster, _ in stores]
    sealed = [(node.data / "DATA_KEYS").read_bytes() for node in nodes]
    key_file.write_text(f"{NEW}\n{OLD}\n")
    with PoweredGuest(tmp_path / "guest", nodes, [key_file.parent]) as guest:
        for node, step in zip(nodes, ROTATION_STEPS, strict=True):
            end_before(guest, node, guest.command_of(node), *step)
        guest.lose_power()
        guest.return_files()
    # Only the last step follows the rename.
    for node, before in zip(nodes, sealed, strict=True):
        assert ((node.data / "DATA_KEYS").read_bytes() != before) == (node is nodes[-1])
        assert (node.data / "DATA_KEYS.new").exists() == (node is not nodes[-1])
    for cluster, load in stores:
        check_on_host(cluster, load, NEW)


def test_a_loss_while_encrypt_replaces_a_leaked_key(new_store, key_file, tmp_path):
    stores = [new_store() for _ in ENCRYPT_STEPS]
    nodes = [cluster[0] for cluster, _ in stores]
    key_file.write_text(f"{NEW}\n{OLD}\n")
    with PoweredGuest(tmp_path / "guest", nodes, [key_file.parent]) as guest:
        for node, (name, turn) in zip(nodes, ENCRYPT_STEPS, strict=True):
            command = join("martlet", "encrypt", "--data-dir", node.data, KEY_OPTION, key_file)
            end_before(guest, node, command, "rename", name, turn)
        guest.lose_power()
        guest.return_files()
    for node, (name, _) in zip(nodes, ENCRYPT_STEPS, strict=True):
        assert (node.data / name).exists()
        on_host(join(PROGRAM, "encrypt", "--data-dir", node.data, KEY_OPTION, key_file))
    key_file.write_text(f"{NEW}\n")
    for cluster, load in stores:
        check_on_host(cluster, load, NEW)


def test_encrypt_saves_a_key_file_that_was_just_written(new_store, key_file, tmp_path):
    cluster, load = new_store(is_encrypted=False)
    (node,) = cluster.nodes
    key_file.unlink()
    with PoweredGuest(tmp_path / "guest", [node], [key_file.parent]) as guest:
        guest.run(f"umask 077; echo {NEW} >{join(key_file)}")
        guest.run(join("martlet", "encrypt", "--data-dir", node.data, KEY_OPTION, key_file))
        guest.lose_power()
        guest.return_files()
    guarantee(key_file.exists() and NEW in key_file.read_text(), "the store has lost its key")
    node.options += [KEY_OPTION, key_file]
    check_on_host(cluster, load, NEW)
