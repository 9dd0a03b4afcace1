"""Commands and nodes reach a name whose first address fails.

The folders clients, swift and postgres have this test for the libraries and for SQL.
"""

import contextlib
import http.server
import json
import threading

import pytest
from admin import Admin, await_status, right
from harness import Programs, until
from harness.namespaces import by_name
from s3_servers import REGION, ScriptedS3, write_credentials

pytestmark = pytest.mark.usefixtures("two_addresses")


@pytest.fixture
def programs(tmp_path):
    """The shared node is in another network."""
    with contextlib.closing(Programs(tmp_path, "")) as started:
        started.variables["no_proxy"] = "localhost"
        yield started


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_commands(start, programs, tmp_path, scheme):
    options = []
    if scheme == "https":
        command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90"
        command += " -subj /CN=node -addext subjectAltName=DNS:localhost -keyout key -out crt"
        programs.run(*command.split())
        programs.variables["MARTLET_TLS_CA"] = "crt"
        options = ["--tls-cert", tmp_path / "crt", "--tls-key", tmp_path / "key"]
    programs.url = by_name(start(*options).url)
    version = json.loads(programs.run("martlet", "kv", "put", "a", "1", "--json").text)["version"]
    assert programs.run("martlet", "kv", "get", "a").text.strip() == "1"
    programs.start("martlet", "kv", "watch", "--since", int(version) - 1).await_events("commit")
    bench = "martlet bench --load --keys 10 --connections 2 --warmup 0s --duration 200ms --http"
    for protocol in "12":
        programs.run(*bench.split(), protocol, programs.url)


def test_joins_and_peers(new_cluster):
    cluster = new_cluster(0)
    nodes = [cluster.new_node() for _ in range(2)]
    nodes[1].options += ["--join", by_name(nodes[0].url)]
    for node in nodes:
        node.options += ["--advertise", by_name(node.url)]
        cluster.start([node])
    nodes[1].succeed("PUT", "/v1/kv/a", b"1")
    assert nodes[0].send("GET", "/v1/kv/a").text == "1"


class Collector(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()


def test_traces(start, request):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Collector) as server:
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        request.addfinalizer(server.shutdown)
        node = start("--otlp-endpoint", by_name(f"http://127.0.0.1:{server.server_port}"))
        node.succeed("PUT", "/v1/kv/a", b"1", {"traceparent": f"00-{'1' * 32}-{'2' * 16}-01"})
        until(lambda: node.metric("martlet_spans_exported_total"), "an exported span")


def test_issuers(start, issuer):
    issuer.url = by_name(issuer.url)
    issuer.discovery = {"issuer": issuer.url, "jwks_uri": by_name(issuer.jwks_url)}
    node = start()
    Admin(node).create("users", right("kv", ""), jwt=issuer.rule())
    await_status(node, issuer.sign("ada"), "GET /v1/token", 200)


def test_s3(start, programs, request):
    programs.url = start().url
    with ScriptedS3(programs) as s3:
        request.addfinalizer(s3.shutdown)
        options = ["--s3-endpoint", by_name(s3.url), "--s3-region", REGION]
        options += ["--s3-credentials-file", write_credentials(programs.folder)]
        writer = programs.start("martlet", "archive", "run", "s3://backups/shop", *options)
        writer.await_that(lambda: s3.objects, "object in the bucket")


def test_a_command_names_the_store_that_it_cannot_reach(new_cluster, programs):
    cluster = new_cluster(3)
    programs.url = cluster[0].url
    cluster[2].kill()
    port = cluster[2].url.rpartition(":")[2]
    chain = f"chain in {{ type filter hook input priority 0; tcp dport {port} drop; }}"
    programs.run("nft", f"table ip elsewhere {{ {chain}; }}")
    refused = programs.run("martlet", "drain", cluster[2].id, status=69)
    assert f"a --url that leads to store {cluster[2].id}" in refused.messages
