"""No shipped service stays down after a cause that passes, such as a late address or a reboot."""

import contextlib
import os

import pytest
from harness import SMALL, WAIT_SECONDS, Node
from harness.namespaces import ip, own_network
from shipped import DOCKER, pod, services, unit


@pytest.mark.parametrize("file", sorted(DOCKER.glob("systemd/*.service")), ids=os.path.basename)
def test_a_unit_never_gives_up(file):
    settings = unit(file.name)
    assert settings["Restart"] in ("always", "on-failure")
    if file.with_suffix(".timer").exists():
        # The limit has to be over before the timer starts the unit on the next day.
        assert int(settings["StartLimitIntervalSec"].removesuffix("h")) < 23
    else:
        # Without this line, systemd's default limit applies.
        assert settings["StartLimitIntervalSec"] == "0"


@pytest.mark.parametrize("file", ["compose.yaml", "postgres/compose.yaml"])
def test_containers_return_with_their_engine(file):
    assert {service["restart"] for service in services(file).values()} == {"unless-stopped"}


@pytest.mark.parametrize("probe", ["startupProbe", "livenessProbe"])
def test_the_hook_does_not_keep_a_pod_that_has_failed_a_probe(probe):
    container, _ = pod("martlet.yaml", POD="", NAMESPACE="", HOST="", ZONE="")
    assert container[probe]["terminationGracePeriodSeconds"] <= 60


def test_a_node_is_restarted_until_it_has_its_address(tmp_path):
    (hosts := tmp_path / "hosts").touch()
    node = Node(tmp_path / "node", *SMALL, "--listen", "192.0.2.2:7171", "--insecure", "--open")
    with own_network(hosts), contextlib.closing(node):
        node.launch()
        final = ["0", *unit("martlet.service")["RestartPreventExitStatus"].split()]
        assert str(node.process.wait(WAIT_SECONDS)) not in final
        ip("address add 192.0.2.2/32 dev lo")
        node.start()
