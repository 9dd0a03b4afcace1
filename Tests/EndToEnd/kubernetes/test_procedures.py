"""The commands of docs/setup/kubernetes.md on a real kubelet, while a client writes."""

import contextlib
import json
import re
from collections.abc import Iterator
from datetime import datetime, timedelta
from pathlib import Path

import pytest
from control_plane import ControlPlane
from guest.machine import HOST_ADDRESS
from operator_shell import Operator
from real_worker import RealWorker
from s3_servers import REGION, ScriptedS3
from service_writes import Writes
from worker_disk import upgraded_image, worker_disk

pytestmark = pytest.mark.long
PODS = ["martlet-0", "martlet-1", "martlet-2"]
with_and_without_secrets = pytest.mark.parametrize(
    "options", [[], ["tls", "encryption"]], ids=["plain", "protected"]
)


@pytest.fixture(scope="session")
def disk() -> Path:
    return worker_disk()


@pytest.fixture
def operator(disk: Path, plane: ControlPlane, tmp_path: Path) -> Iterator[Operator]:
    """Its manifests fit on one small host."""
    worker = RealWorker(tmp_path / "worker", plane, disk)
    with worker.running(), contextlib.closing(Operator(tmp_path / "shell", worker)) as shell:
        shell.shell("""
            sed -i '/- shared-hosts$/s/^#//' kustomization.yaml
            sed -i 's/requests: {cpu.*/requests: {cpu: 100m, memory: 256Mi}/' *.yaml
        """)
        yield shell


def first_start(operator: Operator, *options: str) -> Writes:
    for section in options:
        operator.follow(section)
    operator.workers.set_clock()
    operator.follow("the-first-start")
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
    assert images == {upgraded_image()}
    assert writes.failures == operator.workers.warnings() == []


def test_a_needed_pod_waits_until_the_whole_cluster_is_deleted(operator: Operator) -> None:
    writes = first_start(operator)
    with writes.running():
        operator.shell("""
            kubectl create configmap martlet-hold --from-literal=pods=martlet-2
            kubectl delete pod martlet-2
            kubectl delete pod martlet-1 --wait=false
        """)
        # The hook would have ended the pod after a few of these rounds.
        for _ in range(8):
            writes.advance()
        operator.martlet("healthcheck", "martlet-1")
    operator.shell("kubectl delete configmap martlet-hold; kubectl delete -k .")
    operator.until(lambda: operator.plane.all("pods") == [], "the end of all pods")
    # A hook that waits until its timeout fails.
    assert operator.workers.warnings() == []
    operator.shell("kubectl apply -k .; kubectl rollout status statefulset martlet")
    writes.check()


def test_a_running_cluster_gets_tls(operator: Operator) -> None:
    writes = first_start(operator)
    with writes.running():
        operator.follow("tls")
        operator.workers.set_clock()
        operator.follow("tls", 1)
    assert operator.martlet("stores --check").count("https://") == 3
    assert operator.workers.warnings() == []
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
    writes = first_start(operator, "tls")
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

        operator.workers.break_volume("martlet-2")
        operator.until(lambda: "martlet-2" in str(operator.workers.crashes()), "the node's end")
        operator.follow("a-lost-volume")
        assert operator.stores() == before | {"martlet-2": "5"}


@with_and_without_secrets
def test_a_recovery(operator: Operator, options: list[str]) -> None:
    writes = first_start(operator, *options)
    # Only a leader is sure to have every acknowledged write.
    operator.martlet("transfer-leader 1")
    with writes.running():
        pass
    for pod in PODS[1:]:
        operator.workers.break_volume(pod)
    preview = operator.follow("recovery")
    (cluster,) = re.findall(r"--confirm (\S+)", preview + operator.started[-1].messages)
    operator.follow("recovery", 1, ("CLUSTER_ID", cluster))
    assert sorted(operator.stores()) == PODS
    with writes.running():
        operator.martlet("stores --safe-to-stop self --wait")


class ReachableS3(ScriptedS3):
    def __init__(self, operator: Operator) -> None:
        self.port = operator.workers.s3_port
        super().__init__(operator)

    def server_bind(self) -> None:
        self.server_address = ("127.0.0.1", self.port)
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
            endpoint = f"http://{HOST_ADDRESS}:{s3.port}"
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
    # The time of the cluster may be a little ahead of the host's.
    goal = operator.workers.now() + timedelta(seconds=1)

    def has_reached_goal() -> bool:
        survival = Writes(operator).read("/v1/stores")["survival"]
        moment = survival.get("archive", {}).get("restorable_at")
        return bool(moment) and datetime.fromisoformat(moment) > goal

    operator.until(has_reached_goal, "the last write in the archive")
