"""Requests for changes whose one commit exceeds a core's memory for responses."""

import contextlib
import http.client
import json

import pytest
from harness import WAIT_SECONDS, Node, until

pytestmark = pytest.mark.long

# JSON has six bytes for each of these.
VALUE = "\x01" * 1_000_000
ROUTES = ["changes", "backup/changes"]


@pytest.fixture(params=[7, 14], ids=["within a round", "larger than a round"])
def large(request, tmp_path):
    """A node with one large commit. Its `targets` ask for that commit."""
    with Node(tmp_path / "node", "--cores", "8", "--cache-size", "64MiB") as node:
        before = node.get("/v1/backup/changes")
        node.targets = {
            "changes": f"/v1/changes?since={before['version']}",
            "backup/changes": f"/v1/backup/changes?after={before['cursor']}",
        }
        node.values = [VALUE] * request.param
        txn = node.succeed("POST", "/v1/txns", {"ttl_seconds": 60})["txn_id"]
        for number, value in enumerate(node.values):
            assert node.send("PUT", f"/v1/kv/{number}?txn={txn}", value.encode()).status < 300
        node.succeed("POST", f"/v1/txns/{txn}/commit")
        yield node


def values(text):
    (commit,) = json.loads(text)["commits"]
    return [change["value"] for change in commit["changes"]]


@contextlib.contextmanager
def unread_response(node, route):
    link = http.client.HTTPConnection("127.0.0.1", node.port, timeout=WAIT_SECONDS)
    with contextlib.closing(link):
        link.request("GET", node.targets[route])
        response = link.getresponse()
        assert (response.status, response.headers["Content-Type"]) == (200, "application/json")
        yield response


def test_clients_of_every_protocol_get_the_whole_commit(large, programs):
    curls = [
        programs.start("curl", "-sSf", protocol, large.url + large.targets[route])
        for protocol in ("--http1.0", "--http1.1", "--http2-prior-knowledge")
        for route in ROUTES
    ]
    for curl in curls:
        assert curl.wait() == 0 and values(curl.text) == large.values
    assert large.metric("martlet_watches_open") == 0


# A node drops slow clients only while responses take a quarter of its memory for them.
@pytest.mark.parametrize("large", [12, 14], indirect=True)
def test_a_slow_client_is_dropped_and_a_slow_archive_is_not(large):
    with unread_response(large, "backup/changes") as archive:
        with unread_response(large, "changes") as client:
            until(lambda: large.metric("martlet_watches_open") == 1, "the client is dropped")
            with pytest.raises((http.client.IncompleteRead, ConnectionError)):
                client.read()
        assert values(archive.read()) == large.values


@pytest.mark.parametrize("route", ROUTES)
def test_a_client_may_leave_and_a_stopping_node_breaks_the_response_off(large, route):
    with unread_response(large, route):
        assert large.metric("martlet_watches_open") == 1
    until(lambda: large.metric("martlet_watches_open") == 0, "the request is cancelled")
    with unread_response(large, route) as response:
        large.process.terminate()
        assert large.process.wait(WAIT_SECONDS) == 0
        with pytest.raises((http.client.IncompleteRead, ConnectionError)):
            response.read()
    large.start()
