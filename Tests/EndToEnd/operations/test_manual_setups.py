"""The first examples of the pages that install, start or stop nodes. They get free ports."""

import contextlib
import re
import shutil

import pytest
from harness import LOOPS, ROOT, Client, Programs, free_port, send
from harness.pages import blocks, first_block

ADDRESS = "http://127.0.0.1:7171"


@pytest.fixture
def shell(tmp_path):
    """Its `url` has no node yet."""
    with contextlib.closing(Programs(tmp_path, f"http://127.0.0.1:{free_port()}")) as programs:
        programs.variables = {"MARTLET_CORES": str(LOOPS), "MARTLET_CACHE_SIZE": "64MiB"}
        yield programs


def port_of(shell):
    return shell.url.rpartition(":")[2]


def test_an_unpacked_archive_serves(shell):
    """This archive has only a link to the program. `make test-dist` tests the real one."""
    name = "martlet-1-linux-any"
    pack = f"mkdir {name} && mv bin {name} && tar -czf {name}.tar.gz {name}"
    shell.run("bash", "-ec", f"{pack} && sha256sum {name}.tar.gz > {name}.tar.gz.sha256")
    shell.variables["MARTLET_LISTEN"] = shell.url.removeprefix("http://")
    script = first_block("setup/install.md", [("sudo ", ""), ("/usr/local", ".")])
    node = shell.start("bash", "-ec", script)
    node.await_that(lambda: '"event":"ready"' in node.messages, "a node")
    assert (shell.folder / "bin/martlet").exists() and (shell.folder / "martlet-data").is_dir()


def test_the_playground_serves_the_web_page(shell):
    port = ("playground", f"playground --port {port_of(shell)}")
    script = first_block("operations/troubleshooting.md#the-web-page", [port])
    nodes = shell.start("bash", "-ec", f"exec {script}")
    try:
        nodes.await_that(lambda: f"{shell.url}/ui/" in nodes.text + nodes.messages, "the address")
        assert send(shell.url, "GET", "/ui/").status == 200
    finally:
        nodes.process.terminate()
        nodes.wait()


def test_three_stores_grow_to_six(shell):
    ports = {"7171": port_of(shell)} | {f"717{n}": str(free_port()) for n in range(2, 7)}
    block = first_block("setup/cluster.md#scaling")
    script = re.sub(r"717\d", lambda found: ports[found[0]], block)
    nodes = shell.start("bash", "-ec", f"trap 'kill -9 $(jobs -p)' EXIT\n{script}echo END; wait")
    nodes.await_that(lambda: "END" in nodes.text, "the end of the commands")

    def stores_with_keys():
        with Client(shell.url) as client:
            regions = client.succeed("GET", "/v1/regions")["regions"]
        return {replica["store_id"] for region in regions for replica in region["replicas"]}

    nodes.await_that(lambda: len(stores_with_keys()) == 6, "regions on all stores")


def test_a_secure_cluster_starts(shell):
    ports = {f"717{n}": str(free_port()) for n in range(1, 4)}
    block = "".join(blocks("setup/security.md#tls", "sh")).replace("10.0.0.2", "127.0.0.1")
    script = re.sub(r"717\d", lambda found: ports[found[0]], block)
    check = 'until [ "$(martlet stores | grep -c https:.*yes)" = 3 ]; do sleep 0.2; done'
    check += "; martlet token list; echo END"
    nodes = shell.start("bash", "-ec", f"trap 'kill -9 $(jobs -p)' EXIT\n{script}{check}")
    nodes.await_that(lambda: "END" in nodes.text, "three voters")
    assert "admin-" in nodes.text


def test_the_survivor_of_three_is_recovered(cluster, shell):
    survivor = cluster[0]
    survivor.succeed("PUT", "/v1/kv/a", b"1")
    identity = survivor.get("/v1/stores")["cluster_id"]
    for node in cluster.nodes[::-1]:
        node.kill()
    names = [("n1", survivor.data), ("CLUSTER_ID", identity)]
    script = first_block("operations/recovery.md", names)
    look, confirm = script.splitlines()
    assert identity in shell.run("bash", "-ec", f"exec 2>&1; {look}").text
    shell.run("bash", "-ec", confirm)
    cluster.start([survivor])
    assert survivor.succeed("POST", "/v1/increment", {"key": "a"})["value"] == "2"


def test_an_upgrade_begins_once_the_node_may_stop(cluster, shell):
    shell.url = ",".join(node.url for node in cluster)
    changes = [("sudo ", "echo "), ("https://THIS_NODE:7171", cluster[1].url)]
    script = first_block("operations/maintenance.md#upgrades", changes)
    said = shell.run("bash", "-ec", script).text
    assert f"store {cluster[1].id} may be stopped\napt install" in said


def test_a_cluster_is_measured(start, shell):
    node = start()
    briefly = f"{node.url} --keys 100 --warmup 0s --duration 1s --rate 100"
    shell.run("bash", "-ec", first_block("reference/performance.md", [(ADDRESS, briefly)]))
    assert node.get("/v1/raw/count?prefix=bench:")["count"] == 100


def test_prometheus_takes_the_targets_and_the_alerts(shell):
    settings = blocks("reference/metrics.md", "yaml") + blocks("reference/alerts.md", "yaml")
    (shell.folder / "prometheus.yml").write_text("".join(settings))
    shutil.copy(ROOT / "docker/prometheus/martlet.rules.yml", shell.folder)
    assert "1 rule files found" in shell.run("promtool", "check", "config", "prometheus.yml").text
