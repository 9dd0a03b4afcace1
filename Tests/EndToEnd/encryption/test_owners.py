"""Root leaves no files of its own in another user's store, or says how to hand them over."""

import json
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest
from encrypted import lose_a_store, run
from harness import PROGRAM, SMALL, WAIT_SECONDS, Node, clean_environment

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files away")
USER = 65534


@pytest.fixture
def service():
    """A node whose empty directory belongs to USER, who cannot reach pytest's folders."""
    with tempfile.TemporaryDirectory() as folder:
        node = Node(folder, *SMALL)
        node.folder.chmod(0o755)
        node.data.mkdir(mode=0o700)
        os.chown(node.data, USER, USER)
        yield node
        node.close()


def give(data, service):
    shutil.copytree(data, service.data, dirs_exist_ok=True)
    subprocess.run(["chown", "-R", f"{USER}:{USER}", service.data], check=True)


def owners(node):
    return {path.stat().st_uid for path in node.data.rglob("*")}


def follow(advice):
    subprocess.run(advice.replace("sudo ", ""), shell=True, check=True)


@pytest.mark.parametrize("command", ["encrypt", "decrypt", "doctor"])
def test_a_command_keeps_the_owner_with_a_key_of_root(frozen, old, service, command):
    give(frozen.data, service)
    run(command, service.data, *old)
    assert owners(service) == {USER}


def test_recover_keeps_the_owner_with_a_plan_of_root(new_cluster, service):
    cluster = new_cluster(2, replicas=1, tokens=True)
    plan = lose_a_store(cluster, [])
    plan[1].chmod(0o600)
    give(cluster[0].data, service)
    for words in (plan[:2], plan):
        run("recover", service.data, *words)
        assert owners(service) == {USER}


def test_serve_keeps_the_owner_of_a_new_and_of_an_existing_store(service):
    lost = service.data / "lost+found"
    for _ in range(2):
        lost.mkdir(mode=0o700)
        service.start()
        service.succeed("PUT", "/v1/kv/a", b"1")
        service.stop()
        lost.rmdir()
        assert owners(service) == {USER}


@pytest.mark.parametrize("private", ["key", "folder", "store"])
def test_a_node_that_needs_root_starts_and_warns(frozen, old, service, private):
    give(frozen.data, service)
    key = Path(shutil.copy(old[1], service.folder))
    os.chown(key, USER, USER)
    path = {"key": key, "folder": service.folder, "store": service.data / "db/CURRENT"}[private]
    os.chown(path, 0, 0)
    path.chmod(0o700)
    service.options += [old[0], key]
    service.start()
    service.stop()
    (warning,) = re.findall(".*data_owner_differs.*", service.log.read_text())
    follow(json.loads(warning)["try"])
    assert owners(service) == {USER}


def test_the_advice_returns_the_whole_store(start, service):
    node = start()
    node.stop()
    shutil.copytree(node.data, service.data, dirs_exist_ok=True)
    words = [shutil.copy(PROGRAM, service.folder), *service.command()[1:]]
    done = subprocess.run(
        words, user=USER, env=clean_environment(), capture_output=True, timeout=WAIT_SECONDS
    )
    assert done.returncode == 77, done
    follow(json.loads(done.stderr)["try"])
    assert owners(service) == {USER}
