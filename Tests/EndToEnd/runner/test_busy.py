"""Which nodes the harness asks for their longest turn and their largest step, and when."""

import subprocess

import pytest
from harness import Failure, Node, busy, patience
from open_txns import ok, put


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
    assert node.busy.measure() > 0
    assert heard == [1]


def test_a_node_with_tls_is_read(heard, start, tmp_path):
    command = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout key -out cert"
    subprocess.run(command.split(), cwd=tmp_path, check=True, capture_output=True)
    start("--tls-cert", tmp_path / "cert", "--tls-key", tmp_path / "key").close()
    assert heard == [1]


def test_a_frozen_node_and_one_with_a_past_failpoint_report_no_time(heard, start):
    node = start("--enable-failpoints")
    with node.frozen():
        assert not node.busy.can_answer()
    assert not node.busy.is_exempt()
    node.finish_first_searches()
    assert node.busy.measure() > 0 and heard == []


def test_a_missing_gauge_fails_only_a_verdict(heard, start, monkeypatch):
    monkeypatch.setattr(busy, "GAUGE", "absent")
    monkeypatch.setattr(busy, "WORK_GAUGE", "absent")
    node = start()
    node.busy.glance()
    with pytest.raises(Failure, match="has not shown absent"):
        node.busy.measure()
    assert heard == []


def test_the_verdict_follows_the_work_of_a_step_and_not_its_time(start, monkeypatch):
    node = start("--enable-failpoints")
    ok(node.send("PUT", "/v1/kv/k", b"1"))
    monkeypatch.setattr(busy, "STEP_WORK_MAX", node.busy.measure() + 100_000)

    slow = {"actions": "1*delay(200)"}
    ok(node.send("PUT", "/v1/debug/failpoints/log.queue", slow))
    ok(node.send("PUT", "/v1/kv/k", b"2"))
    assert node.get("/v1/debug/failpoints/log.queue")["hits"] == 1
    busy.require_bounded_steps(node)

    # One step sorts these keys, and none of its code counts them.
    writes = [put(f"{number * 7919 % 10_000:04}".rjust(250, "k")) for number in range(10_000)]
    version = node.get("/v1/version")["version"]
    ok(node.send("POST", "/v1/commit", {"read_version": version, "ops": writes}))
    with pytest.raises(Failure, match=rf"units of work: [\d,]+ in {node}\. Divide that step"):
        busy.require_bounded_steps(node)
