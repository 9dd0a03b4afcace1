"""`martlet encrypt` and `decrypt` under kills and on a full disk, and what they refuse."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from encrypted import MARKER, contents, data_key_ids, run
from harness import PROGRAM, SMALL, WAIT_SECONDS, clean_environment, until

# The command, and whether it finds a plain store.
CONVERSIONS = [("encrypt", True), ("encrypt", False), ("decrypt", False)]


def copy(source, target):
    """Keeps the hard links."""
    shutil.rmtree(target, ignore_errors=True)
    subprocess.run(["cp", "-a", source, target], check=True)
    return target


def steps(command, data, key, fault):
    trace = run(command, data, *key, variables=fault("trace")).stderr
    return [(call, Path(path)) for call, path in re.findall(r"(?m)^step (\w+) (.*)", trace)]


@pytest.mark.parametrize("stride", [67, pytest.param(1, marks=pytest.mark.long)])
@pytest.mark.parametrize("kind", ["kill", "full"])
@pytest.mark.parametrize(("command", "is_plain"), CONVERSIONS)
def test_a_fault_at_any_step_loses_nothing(frozen, both, fault, command, is_plain, kind, stride):
    plain, data = copy(frozen.data, frozen.folder / "plain"), frozen.folder / "trial"
    steps("decrypt", plain, both, fault)
    source = plain if is_plain else frozen.data
    calls = steps(command, copy(source, data), both, fault)
    refusals = 0
    for step in range(len(calls) - (kind == "full"), 0, -stride):
        status = -9 if kind == "kill" else 74
        failed = run(command, copy(source, data), *both, status=status, variables=fault(kind, step))
        assert kind == "kill" or re.search("disk_full|key file .* cannot be synced", failed.text)
        identity = (data / "IDENTITY").read_text()
        if f"{command}ing" in identity:
            refusal = run("serve", data, *both, status=78).text
            assert "data_converting" in refusal and f"martlet {command} --data-dir" in refusal
            refusals += 1
        else:
            run("doctor", data, *(both if "encrypted" in identity else []))
        # Between them, the two kinds continue from each step in both directions.
        if (step + (kind == "kill")) % 2:
            steps("encrypt", data, both, fault)
            (key,) = data_key_ids(data)
            assert key not in data_key_ids(frozen.data)
        steps("decrypt", data, both, fault)
        assert contents(data) == contents(plain), calls[step - 1]
    assert refusals


@pytest.mark.parametrize(("command", "is_plain"), CONVERSIONS)
def test_the_order_of_syncs_survives_a_power_failure(frozen, old, fault, command, is_plain):
    if is_plain:
        steps("decrypt", frozen.data, old, fault)
    unsynced, decisions = set(), []
    for call, path in steps(command, frozen.data, old, fault):
        if call == "sync":
            unsynced.discard(path)
        elif call == "write" and path.name != "LOCK":
            unsynced.add(path)
        elif call != "write":
            # A file is complete before it gets its name, and so is the last change of the state.
            assert path not in unsynced
            if path.stem in ("DATA_KEYS", "IDENTITY") and path.parent.name not in ("db", "log"):
                assert not {path.parent, path.parent / "db", path.parent / "log"} & unsynced
                decisions += [path.stem] if path.parent == frozen.data else []
            else:
                assert decisions[-1] == "IDENTITY" and frozen.data not in unsynced
            unsynced.add(path.parent)
    ends = ["IDENTITY", "IDENTITY", "DATA_KEYS"]
    assert decisions == (["DATA_KEYS", "IDENTITY"] * 2 if command == "encrypt" else ends)


def test_damage_is_found_before_anything_changes(frozen, old):
    table = next(frozen.data.glob("db/*.sst"))
    table.write_bytes(b"?" + table.read_bytes()[1:])
    before = contents(frozen.data)
    for command in ("encrypt", "decrypt"):
        assert table.name in run(command, frozen.data, *old, status=65).text
    assert contents(frozen.data) == before


def test_a_start_deletes_a_table_that_a_power_failure_has_torn(frozen, old):
    (frozen.data / "db/000999.sst").write_bytes(bytes(4096) + b"the second page")
    assert "start the node once" in run("encrypt", frozen.data, *old, status=65).text
    frozen.start()
    frozen.stop()
    run("encrypt", frozen.data, *old)


def test_remains_are_dropped_and_foreign_files_are_named(frozen, old):
    run("decrypt", frozen.data, *old)
    (frozen.data / "recovered/new").mkdir()
    foreign = ["notes", "events/previous.gz"]
    for name in ("TOKENS.new", "db/LOG", "log/LOG.old.17", "recovered/new/store1.json", *foreign):
        (frozen.data / name).write_text(MARKER)
    warnings = run("encrypt", frozen.data, *old).stderr
    for name in foreign:
        assert (frozen.data / name).read_text() == MARKER
        assert f"{name} is no part of the store" in warnings
        (frozen.data / name).unlink()
    assert len(data_key_ids(frozen.data)) == 1


def test_zeros_at_the_end_of_a_log_do_not_become_noise(frozen, old):
    for command, key in (("encrypt", old), ("decrypt", []), ("encrypt", old)):
        for log in frozen.data.glob("log/*.log"):
            log.write_bytes(log.read_bytes() + bytes(5000))
        run(command, frozen.data, *old)
        run("doctor", frozen.data, *key)


@pytest.mark.parametrize("is_encrypted", [False, True])
@pytest.mark.parametrize("is_converted", [False, True])
def test_a_torn_write_is_dropped_and_written_zeros_are_kept(start, old, is_encrypted, is_converted):
    node = start(*(old if is_encrypted else []))
    node.succeed("PUT", "/v1/raw/kv/zeros", bytes(40_000))
    node.kill()
    node.start()
    until(node.is_ready, "readiness")
    mark = (node.data / "log/SYNCED").read_bytes()
    node.succeed("PUT", "/v1/raw/kv/torn", os.urandom(100_000))
    node.kill()
    # The power has failed before that write was synced.
    (node.data / "log/SYNCED").write_bytes(mark)
    log = max(node.data.glob("log/*.log"))
    log.write_bytes(log.read_bytes()[: 12 * 4096].ljust(log.stat().st_size, b"\0"))
    if is_converted:
        run("decrypt" if is_encrypted else "encrypt", node.data, *old)
    key = old if is_encrypted != is_converted else []
    node.options = [*SMALL, *key]
    for _ in range(2):
        run("doctor", node.data, *key)
        node.start()
        until(node.is_ready, "readiness")
        assert node.send("GET", "/v1/raw/kv/zeros").body == bytes(40_000)
        assert node.send("GET", "/v1/raw/kv/torn").status == 404
        node.kill()


def test_a_conversion_that_cannot_fit_does_not_begin(frozen, old):
    script = """
        mkdir disk && mount -t tmpfs -o size=8m disk disk && cp -a data disk || exit 1
        cat /dev/zero > disk/filler; truncate -s -32K disk/filler
        "$@"; [ $? = 74 ] && diff -r -x LOCK data disk/data && rm disk/filler && "$@"
        """
    namespace = ["unshare", "--mount", *(["--map-root-user"] if os.geteuid() else [])]
    done = subprocess.run(
        [*namespace, "sh", "-c", script, "sh", PROGRAM, "encrypt", "--data-dir", "disk/data", *old],
        cwd=frozen.folder,
        env=clean_environment(),
        capture_output=True,
        text=True,
        timeout=WAIT_SECONDS,
    )
    assert done.returncode == 0 and "nothing was changed" in done.stderr, done
