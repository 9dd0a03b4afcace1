"""A failure that passes does not end the watch of a browser."""

import http.client
import json

import pytest
from browser import Browser
from harness import until
from harness.pages import blocks

EVENTS = {"Accept": "text/event-stream"}


def problem_event(node, headers):
    """Returns the event of a refused watch, or None if the watch begins."""
    with node.connect() as client, client.open("GET", "/v1/watch", None, headers) as response:
        assert response.status == 200
        if response.readline() != b"retry: 1000\n":
            return None
        # It must not look like a success to a script.
        with pytest.raises(http.client.IncompleteRead) as broken:
            response.read()
    name, data, *end = broken.value.partial.decode().split("\n")
    assert (name, end) == ("event: problem", ["", ""])
    return json.loads(data.removeprefix("data: "))


def test_only_an_event_source_gets_a_passing_failure_as_an_event(new_cluster):
    node, other = new_cluster(2).nodes
    version = node.succeed("PUT", "/v1/kv/a", b"1")["version"]
    assert node.send("GET", f"/v1/watch?since={2**62}", None, EVENTS).status == 400
    other.kill()
    until(lambda: node.send("GET", "/v1/kv/a?timeout_ms=200").status != 200, "the lease ends")
    headers = {"Last-Event-ID": version, "Request-Timeout": "0.2"}
    event = problem_event(node, headers | EVENTS)
    assert (event["version"], event["problem"]["retry"]) == (version, "same_request")
    assert node.send("GET", "/v1/watch", None, headers).status in (503, 504)


def test_the_limit_of_a_token_is_a_passing_failure(new_cluster):
    node = new_cluster(1, tokens=True)[0]
    terms = {"rights": [{"space": "kv", "prefix": "", "read": True}], "streams": 1}
    node.secret = node.succeed("PUT", "/v1/tokens/page", terms)["secret"]
    with node.connect() as client, client.open("GET", "/v1/watch"):
        event = until(lambda: problem_event(node, EVENTS), "all cores know of the first watch")
        assert event["problem"]["code"] == "rate_limited"


@pytest.mark.long
def test_the_example_of_the_manual_outlasts_a_lost_majority(new_cluster, tmp_path):
    node, other = new_cluster(2).nodes
    (tmp_path / "browser").mkdir()
    browser = Browser(tmp_path / "browser")
    try:
        browser.open(f"{node.url}/ui/")
        (example,) = blocks("applications/watch.md", "js")
        browser.run(f"""{example}
            window.seen = [];
            console.log = (changes) => seen.push(changes[0].key);
            for (const name of ["progress", "problem"]) {{
                source.addEventListener(name, () => seen.push(name));
            }}""")
        until(lambda: browser.run("return seen"), "the watch begins")
        other.kill()
        until(lambda: browser.run("return seen").count("problem") > 1, "a refusal", pause=0.5)
        other.start()
        node.succeed("PUT", "/v1/kv/motd", b"back")
        until(lambda: "motd" in browser.run("return seen"), "it has resumed", pause=0.5)
    finally:
        browser.close()
