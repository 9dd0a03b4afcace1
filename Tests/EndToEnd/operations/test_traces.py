"""Traces with a real collector, and with one that refuses or hangs. All listen on loopback."""

import contextlib
import http.server
import importlib.util
import queue
import ssl
import subprocess
import threading
from pathlib import Path

import pytest
from harness import SMALL, WAIT_SECONDS, Node, clean_environment, free_port, send, until
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2 as otlp

TRACE, PARENT = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
SAMPLED = {"traceparent": f"00-{TRACE}-{PARENT}-01"}
DROPPED = "martlet_spans_dropped_total"


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = self.server.statuses.pop(0) if self.server.statuses else 200
        self.server.received.put((self.path, self.headers, body))
        self.server.answers.wait()
        # A node that has stopped has closed the connection.
        with contextlib.suppress(OSError):
            self.send_response(status)
            self.send_header("Content-Length", str(len(self.server.body)))
            self.end_headers()
            self.wfile.write(self.server.body)


@pytest.fixture
def collector():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver) as server:
        server.url = f"http://127.0.0.1:{server.server_port}"
        server.body = b""
        server.statuses, server.received, server.answers = [], queue.Queue(), threading.Event()
        server.answers.set()
        threading.Thread(target=server.serve_forever, args=[0.02]).start()
        yield server
        server.answers.set()
        server.shutdown()


def attributes(item):
    return {kv.key: getattr(kv.value, kv.value.WhichOneof("value")) for kv in item.attributes}


def spans(body):
    (resource,) = otlp.ExportTraceServiceRequest.FromString(body).resource_spans
    assert attributes(resource.resource)["service.name"] == "martlet"
    return list(resource.scope_spans[0].spans)


def test_a_real_collector_receives_the_spans(start, tmp_path):
    agent = Path(importlib.util.find_spec("rotel").origin).with_name("rotel-agent")
    address, log = f"127.0.0.1:{free_port()}", tmp_path / "rotel"
    command = [agent, "start", "--exporter", "blackhole", "--otlp-http-endpoint", address]
    command += ["--otlp-grpc-endpoint", f"127.0.0.1:{free_port()}"]
    command += ["--debug-log", "traces", "--debug-log-verbosity", "detailed"]
    with (
        log.open("w") as output,
        subprocess.Popen(command, stdout=output, stderr=output, env={}) as rotel,
    ):
        try:
            node = start("--otlp-endpoint", f"http://{address}")
            node.succeed("PUT", "/v1/kv/planted", "1", SAMPLED)
            wanted = ["PUT /v1/kv/{key}", TRACE, PARENT, "martlet.region", "martlet.sync_ms"]
            until(lambda: all(each in log.read_text() for each in wanted), f"the spans in {log}")
            until(lambda: node.metric("martlet_spans_exported_total") >= 2, "their count")
        finally:
            rotel.kill()
    assert "planted" not in log.read_text()


def test_only_permitted_and_sampled_requests_are_sent(start, collector, tmp_path):
    (tmp_path / "headers").write_text("# The collector's key.\r\nAuthorization: Bearer k3y\r\n")
    endpoint = f"{collector.url}/otlp/v1/traces"
    node = start("--otlp-endpoint", endpoint, "--otlp-header-file", tmp_path / "headers")
    node.secret = node.succeed("PUT", "/v1/tokens/root", {"role": "admin"})["secret"]
    node.succeed("PUT", "/v1/raw/kv/planted", "1", {"traceparent": f"00-{TRACE}-{PARENT}-02"})
    assert send(node.url, "DELETE", "/v1/kv/planted", headers=SAMPLED).status == 401
    node.succeed("GET", "/v1/raw/kv/planted", None, SAMPLED | {"tracestate": "shop=1"})
    path, headers, body = collector.received.get(timeout=WAIT_SECONDS)
    assert (path, headers["Authorization"]) == ("/otlp/v1/traces", "Bearer k3y")
    assert headers["Content-Type"] == "application/x-protobuf" and b"planted" not in body
    server, *calls = spans(body)
    assert (server.name, server.kind) == ("GET /v1/raw/kv/{key}", server.SPAN_KIND_SERVER)
    assert (server.trace_id.hex(), server.parent_span_id.hex()) == (TRACE, PARENT)
    assert server.trace_state == "shop=1"
    expected = {"http.response.status_code": 200, "client.address": "127.0.0.1"}
    assert attributes(server).items() >= (expected | {"martlet.token": "root"}).items()
    for call in calls:
        assert call.parent_span_id == server.span_id != call.span_id
        assert server.start_time_unix_nano <= call.end_time_unix_nano <= server.end_time_unix_nano
    assert "k3y" not in node.send("GET", "/v1/debug/report").text + node.log.read_text()


@pytest.mark.long
def test_a_batch_is_repeated_after_503_and_dropped_after_400(start, collector):
    collector.statuses += [503, 400]
    node = start("--otlp-endpoint", collector.url)
    node.send("PUT", "/v1/raw/kv/a", "1", SAMPLED)
    first, second = (collector.received.get(timeout=WAIT_SECONDS)[2] for _ in range(2))
    assert first == second
    until(lambda: node.metric(DROPPED, "collector") == len(spans(first)), "the loss")
    assert "503" in node.get("/v1/events?event=collector_failed")["events"][0]["reason"]
    # The last spans are sent when the node stops.
    node.send("DELETE", "/v1/raw/kv/a", None, SAMPLED)
    node.stop()
    assert spans(collector.received.get(timeout=WAIT_SECONDS)[2])[0].name.startswith("DELETE")


def test_a_collector_that_hangs_holds_up_neither_requests_nor_the_stop(start, collector):
    collector.answers.clear()
    node = start("--otlp-endpoint", collector.url, "--trace-ratio", "1")
    node.succeed("PUT", "/v1/raw/kv/a", "1")
    collector.received.get(timeout=WAIT_SECONDS)
    headers = SAMPLED | {"tracestate": f"a={'x' * 250},b={'x' * 250}"}
    with node.connect() as client:

        def drops():
            for _ in range(500):
                assert client.send("GET", "/v1/raw/kv/a", None, headers).status == 200
            return node.metric(DROPPED, "rate") + node.metric(DROPPED, "queue")

        until(drops, "dropped spans", pause=0)
    assert node.metric("martlet_spans_exported_total") == 0
    node.stop()


@pytest.mark.long
def test_a_collector_with_tls_needs_a_trusted_certificate(start, collector, tmp_path):
    certificate, key = tmp_path / "collector.crt", tmp_path / "collector.key"
    command = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=collector"]
    command += ["-addext", "subjectAltName=IP:127.0.0.1", "-out", certificate, "-keyout", key]
    subprocess.run(command, check=True, capture_output=True, timeout=WAIT_SECONDS)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    collector.socket = context.wrap_socket(collector.socket, server_side=True)
    options = ["--otlp-endpoint", collector.url.replace("http", "https"), "--trace-ratio", "1"]
    wary = start(*options)
    failures = until(lambda: wary.get("/v1/events?event=collector_failed")["events"], "a refusal")
    assert "certificate" in failures[0]["reason"] and collector.received.empty()
    start(*options, "--otlp-ca", certificate).succeed("PUT", "/v1/raw/kv/a", "1")
    assert spans(collector.received.get(timeout=WAIT_SECONDS)[2])


def test_the_variables_of_opentelemetry_turn_nothing_on(collector, tmp_path):
    node = Node(tmp_path, *SMALL)
    node.variables["OTEL_EXPORTER_OTLP_ENDPOINT"] = collector.url
    with node:
        node.succeed("PUT", "/v1/raw/kv/a", "1", SAMPLED)
        # A node sends its last spans before it ends.
        node.stop()
    assert collector.received.empty()


def test_wrong_settings_prevent_the_start_and_show_no_secret(collector, tmp_path):
    (tmp_path / "headers").write_text("Bearer s3cret\n")
    endpoint = ["--otlp-endpoint", collector.url]
    for options, text in [
        (["--otlp-endpoint", collector.url.replace("//", "//me:s3cret@")], "user information"),
        ([*endpoint, "--otlp-header-file", tmp_path / "headers"], "line 1 is not"),
        ([*endpoint, "--otlp-ca", tmp_path / "headers"], "https://"),
        ([*endpoint, "--trace-ratio", "nan"], "0.01"),
        (["--slow-request", "300"], "300ms"),
    ]:
        ended = subprocess.run(
            Node(tmp_path, *options).command(),
            capture_output=True, text=True, env=clean_environment(), timeout=WAIT_SECONDS,
        )  # fmt: skip
        assert ended.returncode in (64, 78) and text in ended.stderr, ended.stderr
        assert "s3cret" not in ended.stderr


def test_a_response_that_is_too_large_causes_no_repetition(start, collector):
    collector.body = bytes(70_000)
    node = start("--otlp-endpoint", collector.url)
    node.send("PUT", "/v1/raw/kv/a", "1", SAMPLED)
    until(lambda: node.metric(DROPPED, "collector") or collector.received.qsize() > 1, "the end")
    assert collector.received.qsize() == 1
