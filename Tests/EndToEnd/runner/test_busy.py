"""Which nodes the harness asks for their longest turn, and when."""

import subprocess

import pytest
from harness import Failure, Node, busy, patience


@pytest.fixture
def heard(monkeypatch):
    """The reported times. A gauge that is always 1 stands in for a long turn."""
    times = []
    monkeypatch.setattr(busy, "GAUGE", "martlet_build_info.*")
    monkeypatch.setattr(busy, "GLANCE_SECONDS", patience(30))
    monkeypatch.setattr(busy.BusyTime, "listener", times.append)
    return times


@pytest.mark.parametrize("end, times", [(Node.stop, [1]), (Node.close, [1]), (Node.kill, [])])
def test_only_a_kill_does_not_wait_for_the_gauge(heard, start, end, times):
    end(start())
    assert heard == times


def test_a_node_with_tokens_reports_each_increase_once(heard, new_cluster):
    node = new_cluster(1, tokens=True)[0]
    node.busy.glance()
    with pytest.raises(Failure, match="not polled for 1000 ms in long$"):
        busy.require_short_turns({"short": 0.05, "long": node.busy.measure()})
    assert heard == [1]


def test_a_node_with_tls_is_read(heard, start, tmp_path):
    command = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout key -out cert"
    subprocess.run(command.split(), cwd=tmp_path, check=True, capture_output=True)
    start("--tls-cert", tmp_path / "cert", "--tls-key", tmp_path / "key").close()
    assert heard == [1]


def test_a_frozen_node_and_one_with_a_past_failpoint_are_not_asked(heard, start):
    node = start("--enable-failpoints")
    with node.frozen():
        assert not node.busy.can_answer()
    assert not node.busy.is_exempt()
    node.finish_first_searches()
    assert node.busy.measure() == 0 and heard == []


def test_a_missing_gauge_fails_only_a_verdict(heard, start, monkeypatch):
    monkeypatch.setattr(busy, "GAUGE", "absent")
    node = start()
    node.busy.glance()
    with pytest.raises(Failure, match="has not shown absent"):
        node.busy.measure()
    assert heard == []
