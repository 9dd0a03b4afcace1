"""The real scheduler places the pods, and `kubectl drain` evicts them. No node runs."""

import contextlib
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import pytest
from control_plane import CORE, ControlPlane
from operator_shell import Operator
from simulated_workers import SimulatedWorkers

pytestmark = pytest.mark.long
EVICT = "--delete-emptydir-data"


@pytest.fixture
def operator(plane: ControlPlane, tmp_path: Path) -> Iterator[Operator]:
    workers = SimulatedWorkers(plane)
    with workers.running(), contextlib.closing(Operator(tmp_path / "shell", workers)) as shell:
        yield shell


def start(operator: Operator, hosts: str, pods: int = 3) -> None:
    operator.workers.add_hosts(hosts)
    operator.shell(f"sed -i 's/count: .*/count: {pods}/' kustomization.yaml; kubectl apply -k .")


def spread(operator: Operator, pods: int) -> list[int]:
    """Waits for so many running pods, and returns their number on each host that has one."""
    operator.until(lambda: len(operator.places()) == pods, f"{pods} running pods")
    return sorted(Counter(operator.places().values()).values())


def await_refusal(operator: Operator) -> None:
    """Waits until the scheduler has refused a pod, because the hosts have one already."""

    def is_refused() -> bool:
        statuses = [pod["status"] for pod in operator.plane.all("pods")]
        return "didn't match pod anti-affinity rules" in str(statuses)

    operator.until(is_refused, "a pod that waits for a free host")


@pytest.mark.parametrize("hosts", ["abc", "abcd"])
def test_each_host_has_one_pod_after_all_are_drained(operator: Operator, hosts: str) -> None:
    start(operator, hosts, pods=len(hosts))
    for host in hosts:
        assert spread(operator, len(hosts)) == [1] * len(hosts)
        operator.shell(f"kubectl drain {host} {EVICT}")
        await_refusal(operator)
        operator.shell(f"kubectl uncordon {host}")
    assert spread(operator, len(hosts)) == [1] * len(hosts)


def test_a_second_drain_waits_until_the_first_pod_has_a_new_host(operator: Operator) -> None:
    start(operator, "abc")
    assert spread(operator, 3) == [1, 1, 1]
    operator.shell(f"kubectl drain a {EVICT}")
    await_refusal(operator)
    second = operator.start("kubectl", "drain", "b", EVICT)
    second.await_that(lambda: "disruption budget" in second.messages, "refused eviction")
    assert sorted(operator.places().values()) == ["b", "c"]
    operator.workers.add_hosts("de")
    assert second.wait() == 0
    assert spread(operator, 3) == [1, 1, 1]
    assert sorted(operator.places().values()) == ["c", "d", "e"]


def test_the_pod_of_a_lost_host_gets_a_new_host_and_a_new_volume(operator: Operator) -> None:
    def volume() -> str:
        claim = operator.plane.call("GET", f"{CORE}/persistentvolumeclaims/data-martlet-2")
        return claim["spec"]["volumeName"]

    start(operator, "abc")
    assert spread(operator, 3) == [1, 1, 1]
    places, lost_volume = operator.places(), volume()
    operator.workers.failed.add(places["martlet-2"])
    operator.workers.add_hosts("d")
    operator.shell(f"kubectl delete node {places['martlet-2']}")
    is_ready = "kubectl wait --for=condition=ready pod martlet-2"
    operator.follow("a-lost-volume", 0, ("kubectl exec martlet-2 -- martlet healthcheck", is_ready))
    assert operator.places() == places | {"martlet-2": "d"}
    assert volume() != lost_volume


def test_pods_share_hosts_on_request(operator: Operator) -> None:
    start(operator, "ab", pods=4)
    await_refusal(operator)
    assert spread(operator, 2) == [1, 1]
    operator.follow("hosts-and-drains")
    operator.shell("kubectl rollout status statefulset martlet")
    assert spread(operator, 4) == [2, 2]

    operator.shell(f"kubectl drain a {EVICT}")
    assert spread(operator, 4) == [4]
    operator.shell("kubectl uncordon a")
    for pod, expected in ("martlet-0", [1, 3]), ("martlet-1", [2, 2]):
        operator.shell(f"kubectl delete pod {pod}")
        assert spread(operator, 4) == expected
