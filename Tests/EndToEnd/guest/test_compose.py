"""The three nodes and the Prometheus of docker/compose.yaml. Each test leaves them complete."""

import pytest
from harness import target
from harness.pages import blocks

from guest.docker_engine import NODE_PORTS, Engine, manual_command

pytestmark = pytest.mark.long

COMPOSE = "docker compose -f docker/compose.yaml"
PROMETHEUS_PORT = 9090


def up(engine, services=""):
    engine.run(f"{manual_command('compose.yaml up')} --detach --no-deps {services}")


def assert_on_all_nodes(engine, key, value):
    assert [engine.get(f"/v1/kv/{key}", port) for port in NODE_PORTS] == [value] * 3


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    with Engine(tmp_path_factory.mktemp("engine"), memory_mib=3072) as guest:
        up(guest)
        yield guest


@pytest.fixture(autouse=True)
def complete_cluster(engine):
    engine.await_three_voters()


def test_curl_the_commands_and_python_work_from_outside(engine):
    engine.put("curl", "1")
    engine.run(f"martlet kv put command 2 --url http://localhost:{NODE_PORTS[1]}")
    assert_on_all_nodes(engine, "curl", "1")
    assert_on_all_nodes(engine, "command", "2")
    program, output = (blocks("clients/python.md", kind)[0] for kind in ("python", "text"))
    for port in NODE_PORTS:
        script = f"PYTHONPATH=/payload/python python3 - <<'END'\n{program}END"
        assert engine.run(script.replace("7171", str(port))) == output


def test_a_command_for_a_particular_store_works_inside(engine):
    count = len(engine.get_json("/v1/regions")["regions"])
    engine.run(manual_command("exec martlet-1"))
    assert len(engine.get_json("/v1/regions")["regions"]) == count + 1


def test_prometheus_scrapes_all_nodes_and_evaluates_the_rules(engine):
    query = target("/api/v1/query", query='count(up{job="martlet"} == 1) == 3')
    engine.until(f"curl -fsS 'http://127.0.0.1:{PROMETHEUS_PORT}{query}' | jq -e .data.result[0]")
    rules = f"curl -fsS http://127.0.0.1:{PROMETHEUS_PORT}/api/v1/rules"
    health = engine.until(f"""
        {rules} | jq -ce '[.data.groups[].rules[].health] | unique | select(all(. != "unknown"))'
    """)
    assert health == '["ok"]\n'


def test_the_nodes_return_after_a_restart_of_docker(engine):
    engine.put("restart", "kept")
    engine.run("systemctl restart docker")
    assert_on_all_nodes(engine, "restart", "kept")
    for number in 1, 2, 3:
        engine.await_health(f"martlet-martlet-{number}-1")


def test_the_nodes_find_each_other_at_new_addresses(engine):
    engine.put("moved", "kept")
    with engine.new_addresses(COMPOSE):
        up(engine)
    assert_on_all_nodes(engine, "moved", "kept")


def test_two_nodes_at_new_addresses_serve_without_the_first(engine):
    engine.put("three", "kept")
    with engine.new_addresses(COMPOSE):
        up(engine, "martlet-2 martlet-3")
    engine.put("two", "kept", NODE_PORTS[1])
    assert engine.get("/v1/kv/three", NODE_PORTS[2]) == "kept"
    up(engine)
    assert_on_all_nodes(engine, "two", "kept")


def test_the_first_node_joins_after_the_loss_of_its_volume(engine):
    engine.put("lost", "kept")
    before = engine.get_json("/v1/stores")
    engine.run(manual_command("compose.yaml down") + "\n" + manual_command("volume rm"))
    up(engine)
    assert_on_all_nodes(engine, "lost", "kept")
    engine.await_three_voters()
    after = engine.get_json("/v1/stores")
    assert after["cluster_id"] == before["cluster_id"]
    assert [store["store_id"] for store in after["stores"]] == ["2", "3", "4"]


def test_a_new_cluster_begins_after_the_removal_of_all_volumes(engine):
    before = engine.get_json("/v1/stores")["cluster_id"]
    engine.run(f"{COMPOSE} down --volumes")
    up(engine)
    assert engine.get_json("/v1/stores")["cluster_id"] != before
