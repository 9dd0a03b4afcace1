"""Events, requests, quotas and round trips."""

import json
import re

from harness import until

MARKUP = "<img src=x>"
KEY = "/v1/kv/%3Cimg%20src=x%3E"


def test_a_past_outage_and_the_round_trips_are_shown(page, cluster):
    cluster[2].kill()
    cluster[2].start()
    until(lambda: cluster[0].get("/v1/events?event=unclean_start")["events"], "the event")
    page.open(f"{cluster[0].url}/ui/")
    page.wait("#events .notice", "unclean_start")
    assert "peer_unreachable" not in page.texts("#events .notice")[0]
    page.wait("#events td code", "started")
    page.click("#events button", "Problems")
    page.wait("#events td code", lambda texts: "started" not in texts)
    page.type("#events input", "UNCLEAN")
    page.wait("#events td:nth-child(2)", ["store 3"])
    pattern = r"(to [23]: [\d.]+ m?s){2}"
    page.wait("#stores tr:first-child td:last-child", lambda texts: re.fullmatch(pattern, texts[0]))


def test_events_are_shown_without_a_majority_to_confirm_the_token(page, new_cluster):
    cluster = new_cluster(2, tokens=True)
    for node in cluster.nodes:
        node.kill()
    cluster[0].start()
    page.open(f"{cluster[0].url}/ui/")
    page.run("sessionStorage.setItem('token /ui/', arguments[0])", cluster[0].secret)
    page.send("/refresh", {})
    page.wait("#events td code", "unclean_start")


def test_the_text_of_an_event_stays_text(page, node):
    page.open(f"{node.url}/ui/#/keys")
    script = """
        const [text, real] = [arguments[0], window.fetch];
        const event = {ts: new Date(), level: text, event: text, msg: text, [text]: text};
        window.fetch = async (url, options) => url.pathname.endsWith("/v1/events")
            ? Response.json({events: [event], missing_stores: ["7"]}) : real(url, options);
    """
    page.run(script, MARKUP)
    page.click("nav a", "Overview")
    page.wait("#events .prose", f"{MARKUP} {MARKUP}={MARKUP}")
    page.wait("#events .note", "No answer from store 7")


def test_a_waiting_request_is_cancelled_and_then_listed_as_slow(page, start):
    node = start("--slow-request", "1ms")
    txn = node.succeed("POST", "/v1/txns", {"ttl_seconds": 300})["txn_id"]
    node.succeed("PUT", f"{KEY}?txn={txn}", b"1")
    with node.connect() as waiter:
        waiter.connection.request("PUT", f"{KEY}?timeout_ms=60000", b"2")
        page.open(f"{node.url}/ui/#/requests")
        page.wait("#running tr:first-child", f"PUT /v1/kv/{{key}}{MARKUP}127.0.0.1")
        page.wait("#by-client td", "127.0.0.1")
        page.click("#running button", "Cancel")
        page.wait("dialog code", MARKUP)
        page.click("dialog button", "Cancel the request")
        assert waiter.connection.getresponse().status == 409
    page.wait("#slow .phases", "lock")
    page.wait("#slow .note", "lock waits for a key")
    routes = {each["route"] for each in node.get("/v1/slow-requests?limit=1000")["requests"]}
    assert not routes & {"/v1/stores", "/v1/load", "/v1/requests", "/v1/slow-requests"}
    page.click("nav a", "Transactions")
    page.wait("#open td", "127.0.0.1")


def test_a_quota_is_set_raised_and_removed(page, start):
    node = start()
    node.succeed("PUT", f"{KEY}%FF", bytes(20_000))
    page.open(f"{node.url}/ui/#/access")
    page.click("#quotas button", "New quota")
    for name, text in {"name": "shop", "prefix": f"{MARKUP}\\xff", "limit": "0.01"}.items():
        page.type(f"dialog [name={name}]", text)
    page.click("dialog button", "Save")
    page.wait("#quotas tbody tr", f"shopkv{MARKUP}\\xffExceeded")
    page.click("#quotas button", "Change")
    page.type("dialog [name=limit]", "1")
    page.click("dialog button", "Save")
    page.wait("#quotas tbody tr", f"shopkv{MARKUP}\\xffWithin")
    page.click("#quotas button", "Remove")
    page.click("dialog button", "Remove")
    page.wait("#quotas", "No prefix has a quota")


def test_the_notices_of_a_night_hide_no_outage(page, new_cluster):
    cluster = new_cluster(2)
    node = cluster[1]
    file = node.data / "events/current"
    until(lambda: file.exists() and '"started"' in file.read_text(), "the first event")
    node.kill()
    node.start()
    node.stop()
    last = file.read_text().splitlines()[-1]
    notices = [json.loads(last) | {"event": "slow_requests", "count": n} for n in range(1200)]
    with file.open("a") as history:
        print(*map(json.dumps, notices), last, sep="\n", file=history)
    cluster.start([node])
    until(lambda: cluster[0].get("/v1/events?event=unclean_start")["events"], "the event")
    page.open(f"{cluster[0].url}/ui/")
    page.wait("#events .notice", "unclean_start")
    assert "unclean_start" in cluster.command("events", "--problems")
