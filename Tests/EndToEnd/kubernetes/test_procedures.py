"""The commands of docs/setup/kubernetes.md, word for word, while a client writes."""

import contextlib
import json
import re
from datetime import datetime, timedelta, timezone

import pytest
from machines import SUBNET
from operator_shell import Operator, Writes
from s3_servers import REGION, ScriptedS3

pytestmark = pytest.mark.long
PODS = ["martlet-0", "martlet-1", "martlet-2"]
with_and_without_secrets = pytest.mark.parametrize(
    "options", [[], ["tls", "encryption"]], ids=["plain", "protected"]
)


def first_start(operator: Operator, *options: str, hosts: str = "abc") -> Writes:
    operator.workers.add_hosts(hosts)
    for section in *options, "the-first-start":
        operator.follow(section)
    assert sorted(operator.stores()) == PODS
    return Writes(operator)


def key_ids(operator: Operator) -> set[str | None]:
    statuses = [json.loads(operator.martlet("status --json", pod)) for pod in PODS]
    return {status["store"].get("encryption_key_id") for status in statuses}


def test_the_first_start_and_an_upgrade(operator: Operator) -> None:
    writes = first_start(operator)
    operator.martlet("bundle /tmp/support.tar.gz")
    for name in "martlet-1.martlet-peers", "martlet-1.martlet-peers.default.svc.cluster.local":
        operator.martlet(f"status --url http://{name}:7171")
    with writes.running():
        operator.follow("upgrades-and-restarts")
    images = {pod["spec"]["containers"][0]["image"] for pod in operator.plane.all("pods")}
    assert images == {"martlet:0.7.0"}
    assert writes.failures == operator.workers.warnings() == []


def test_a_running_cluster_gets_tls(operator: Operator) -> None:
    writes = first_start(operator)
    with writes.running():
        operator.follow("tls")
        operator.follow("tls", 1)
    assert operator.martlet("stores --check").count("https://") == 3
    operator.martlet("status --url https://martlet-1.martlet-peers.default.svc:7171")


def test_a_running_cluster_is_encrypted(operator: Operator) -> None:
    writes = first_start(operator)
    assert key_ids(operator) == {None}
    with writes.running():
        operator.follow("encryption")
        operator.follow("encryption", 1)
        (key,) = key_ids(operator)
        assert f"is encrypted under the key {key}" in operator.follow("commands-on-a-stopped-store")
    assert writes.failures == operator.workers.warnings() == []


def test_growing_and_shrinking(operator: Operator) -> None:
    writes = first_start(operator, "tls", hosts="abcde")
    with writes.running():
        operator.follow("growing-and-shrinking")
        assert len(operator.stores()) == 5
        operator.follow("growing-and-shrinking", 1)
        operator.follow("growing-and-shrinking", 1, ("last=4", "last=3"))
    assert sorted(operator.stores()) == sorted(operator.places()) == PODS
    assert len(operator.plane.all("persistentvolumeclaims")) == 3


def test_a_lost_volume(operator: Operator) -> None:
    writes = first_start(operator)
    before = operator.stores()
    with writes.running():
        operator.follow("a-lost-volume")
        assert operator.stores() == before | {"martlet-2": "4"}

        host = operator.places()["martlet-2"]
        operator.workers.failed.add(host)
        operator.workers.add_hosts("d")
        operator.shell(f"kubectl delete node {host}")
        operator.follow("a-lost-volume")
        assert operator.stores() == before | {"martlet-2": "5"}


@with_and_without_secrets
def test_a_recovery(operator: Operator, options: list[str]) -> None:
    writes = first_start(operator, *options)
    # Only a leader is sure to have every acknowledged write.
    operator.martlet("transfer-leader 1")
    with writes.running():
        pass
    lost = [operator.places()[pod] for pod in PODS[1:]]
    operator.workers.failed.update(lost)
    operator.workers.add_hosts("de")
    preview = operator.follow("recovery")
    (cluster,) = re.findall(r"--confirm (\S+)", preview + operator.started[-1].messages)
    operator.shell(f"kubectl delete node {' '.join(lost)}")
    operator.follow("recovery", 1, ("CLUSTER_ID", cluster))
    assert sorted(operator.stores()) == PODS
    with writes.running():
        operator.martlet("stores --safe-to-stop self --wait")


class ReachableS3(ScriptedS3):
    def server_bind(self) -> None:
        self.server_address = (f"{SUBNET}.1", 0)
        super().server_bind()


@with_and_without_secrets
def test_the_archive_and_its_restore(operator: Operator, options: list[str]) -> None:
    writes = first_start(operator, *options)
    with ReachableS3(operator) as s3, contextlib.ExitStack() as ends:
        ends.callback(s3.shutdown)
        for file in operator.folder / "archive.yaml", operator.folder / "restore.yaml":
            text = file.read_text().replace("eu-central-1", REGION)
            insecure = '\n            - {name: MARTLET_S3_INSECURE, value: "true"}'
            text = text.replace("env:", "env:" + insecure)
            endpoint = f"http://{SUBNET}.1:{s3.server_port}"
            file.write_text(text.replace("https://s3.example.org", endpoint))
        with writes.running():
            operator.follow("archive-and-restore")
        await_archive(operator)
        operator.follow("archive-and-restore", 1)
        assert operator.plane.all("persistentvolumeclaims") == []
        operator.follow("archive-and-restore", 2)
        operator.shell("kubectl wait --for=condition=complete job/martlet-restore")
        writes.check()
        operator.follow("archive-and-restore", 3)
        await_archive(operator)


def await_archive(operator: Operator) -> None:
    """Waits until the archive has all writes that were acknowledged before the call."""
    # The time of the cluster may be a little ahead of the machine's.
    goal = datetime.now(timezone.utc) + timedelta(seconds=1)

    def has_reached_goal() -> bool:
        survival = json.loads(Writes(operator).send("GET", "/v1/stores"))["survival"]
        moment = survival.get("archive", {}).get("restorable_at")
        return bool(moment) and datetime.fromisoformat(moment) > goal

    operator.until(has_reached_goal, "the last write in the archive")
