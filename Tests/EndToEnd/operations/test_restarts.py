"""What the next start needs, and the last message of a node. The tests follow its advice."""

import datetime
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest
from harness import SMALL, WAIT_SECONDS, Cluster, Node, until

NewCluster = Callable[..., Cluster]


def shell(command: str, folder: Path) -> None:
    subprocess.run(["sh", "-ec", command], cwd=folder, check=True, timeout=WAIT_SECONDS)


def last_message(node: Node, status: int = 65) -> tuple[str, str]:
    """Waits for the end of the node, and returns the fact and the advice."""
    assert node.process.wait(WAIT_SECONDS) == status
    node.kill()
    line = json.loads(node.log.read_text().splitlines()[-1])
    return line["msg"], line["try"]


@pytest.mark.parametrize(
    "harm",
    [
        "rm -rf data",
        "rm -rf data/db",
        "rm data/log/*.log",
        'for file in data/log/*.log; do cp "$file" copy; mv copy "$file"; done',
    ],
)
def test_a_node_whose_writes_would_be_lost_stops(start: Callable[..., Node], harm: str) -> None:
    node = start()
    node.succeed("PUT", "/v1/kv/a", b"1")
    shell(harm, node.folder)
    fact, advice = last_message(node)
    assert "was deleted, moved or replaced" in fact
    assert "martlet restore" in advice


def test_a_directory_that_is_put_back_has_all_writes(start: Callable[..., Node]) -> None:
    node = start()
    node.succeed("PUT", "/v1/kv/a", b"1")
    away = node.data.rename(node.folder / "away")
    assert "put it back" in last_message(node)[1]
    away.rename(node.data)
    (node.data / "LINEAGE").write_text("damaged")
    node.launch()
    shell(last_message(node)[1].rpartition(": ")[2], node.folder)
    node.start()
    assert node.send("GET", "/v1/kv/a").body == b"1"


@pytest.mark.long
@pytest.mark.parametrize("harm", ["rm -rf data", "rm data/IDENTITY"])
def test_the_founder_returns_to_its_cluster(new_cluster: NewCluster, harm: str) -> None:
    cluster = new_cluster(3, tokens=True)
    node = cluster[0]
    node.succeed("PUT", "/v1/kv/a", b"1")
    shell(harm, node.folder)
    advice = last_message(node)[1].partition("only if it is lost: ")[2]
    if node.data.exists():
        node.launch()
        fact, later = last_message(node)
        assert fact.endswith("the file IDENTITY is missing")
        assert advice.endswith(later)
    moving, _, joining = advice.rpartition(" && ")
    shell(moving, node.folder)
    assert "--token-file" in joining
    words = shlex.split(joining, comments=True)[1:]
    node.command = lambda: [node.program, *words, *cluster.token_options]
    cluster.start([node])
    cluster.until(lambda: list(cluster.stores()) == ["2", "3", "4"], "the replacement")
    assert node.send("GET", "/v1/kv/a").body == b"1"


@pytest.mark.long
def test_copies_from_different_moments_are_recovered(cluster: Cluster) -> None:
    *older, newest = cluster.nodes
    for node in older:
        node.stop()
        shutil.copytree(node.data, node.folder / "copy")
        cluster.start([node])
        cluster.command("stores", "--safe-to-stop", newest.id, "--wait")
    newest.succeed("PUT", "/v1/kv/a", b"1")
    for node in older:
        node.kill()
    for node in older:
        shell("rm -r data; mv copy data", node.folder)
        node.launch()
        assert "martlet recover --help" in last_message(node)[1]
    newest.stop()
    words = ["recover", "--data-dir", newest.data, "--lost", "1,2"]
    cluster.command(*words, "--confirm", re.findall(r"--confirm (\S+)", cluster.command(*words))[0])
    cluster.start([newest])
    assert newest.send("GET", "/v1/kv/a").body == b"1"


def test_a_missing_table_leaves_time_for_a_backup(new_cluster: NewCluster) -> None:
    cluster = new_cluster(1)
    (node,) = cluster.nodes
    node.succeed("PUT", "/v1/kv/rescued", b"1")
    node.stop()
    cluster.start([node])
    refusal = cluster.run("stores", "--safe-to-stop", "self", "--wait")
    assert refusal.returncode == 1
    assert "needs three voters" in refusal.stderr
    shell("rm data/db/*.sst", node.folder)
    assert ".sst is missing" in cluster.run("stores", "--safe-to-stop", "self").stderr
    assert node.get("/v1/stores")["health"] == "degraded"
    cluster.command("backup", node.folder / "backup")
    assert "rescued" in (node.folder / "backup").read_text()
    node.kill()
    node.launch()
    assert ".sst: No such file" in last_message(node)[0]


def test_the_advice_for_an_unreadable_file_works(start: Callable[..., Node]) -> None:
    node = start()
    node.succeed("PUT", "/v1/kv/a", b"1")
    node.stop()
    if os.geteuid() == 0:
        command = ["setpriv", "--bounding-set=-all", "--inh-caps=-all", *node.command()]
        node.command = lambda: command
    (node.data / "db/CURRENT").chmod(0)
    node.launch()
    shell(last_message(node, 77)[1].replace("sudo ", ""), node.folder)
    node.start()
    assert node.send("GET", "/v1/kv/a").body == b"1"


def certify(folder: Path, seconds: int = 90 * 86_400, address: str = "127.0.0.1") -> None:
    """Writes node.crt and node.key. Only `openssl ca` can set the end to a second."""
    end = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=seconds)
    (folder / "ca.cnf").write_text(
        "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\n"
        "default_md=sha256\ncopy_extensions=copy\npolicy=any\n[any]\ncommonName=supplied\n"
    )
    request = "openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    shell(
        f"""
        [ -e ca.crt ] || {request} -x509 -subj /CN=ca -keyout ca.key -out ca.crt \
            -addext keyUsage=critical,keyCertSign
        {request} -subj /CN=node -addext subjectAltName=IP:{address} -keyout node.key -out node.csr
        : >index
        openssl ca -batch -notext -config ca.cnf -cert ca.crt -keyfile ca.key -in node.csr \
            -enddate {end:%y%m%d%H%M%SZ} -out node.crt
        """,
        folder,
    )


def test_certificates_that_a_restart_or_a_new_connection_needs(tmp_path: Path) -> None:
    certify(tmp_path)
    files = {"--tls-cert": "node.crt", "--tls-key": "node.key", "--peer-ca": "ca.crt"}
    options = [word for flag, name in files.items() for word in (flag, str(tmp_path / name))]
    with Cluster(options=[*SMALL, *options], folder=tmp_path) as cluster:
        for number in range(3):
            node = cluster.new_node(*(["--join", cluster[0].url] if number else []))
            node.start()
            node.is_serving = False
        # Cleartext over loopback also works with a bad certificate.
        for node in cluster.nodes:
            node.url = node.url.replace("https", "http")
        cluster.admit(cluster.nodes)
        first, _, third = cluster.nodes
        cluster.command("stores", "--safe-to-stop", "2", "--wait")

        def objection(store: str) -> str:
            return str(first.send("GET", f"/v1/stores?safe_to_stop={store}").text)

        (tmp_path / "node.key").unlink()
        assert re.search("Store 3 would not return.*no such file", objection("3"))
        assert "warning[restart_problem]" in cluster.run("stores").stderr
        certify(tmp_path, address="127.0.0.2")
        assert "is not valid for 127.0.0.1" in objection("3")

        def is_replaced() -> bool:
            if "certificate_replaced" in third.log.read_text():
                return True
            certify(tmp_path, seconds=3)
            third.process.send_signal(signal.SIGHUP)
            return False

        until(is_replaced, "a certificate that soon expires", pause=0.5)
        until(lambda: "expired" in third.send("GET", "/readyz?serving=true").text, "the expiry")
        assert third.is_ready()
        certify(tmp_path)
        assert re.search("could not connect to store 3 again.*expired", objection("2"))
        third.process.send_signal(signal.SIGHUP)
        cluster.command("stores", "--safe-to-stop", "2", "--wait")
