"""Watches in more tabs and left pages than Chromium has connections to a node without TLS."""

import contextlib

import pytest
from browser import Browser
from harness import WAIT_SECONDS, until

PAGES = 10
PAGE = """<!doctype html><p>A click gives this page the focus.</p><script type="module">
    import { Client } from "/Sources/JavaScript/martlet.js";
    window.db = new Client("ADDRESS", { timeout: TIMEOUT });
    window.seen = [];
    addEventListener("pageshow", (event) => (window.isRestored = event.persisted));
    for await (const { changes } of db.watch("n", { initial: true })) seen.push(changes[0].text);
</script>"""
#: It notes the signal of each request, and no request gets a response.
UNANSWERED = """<!doctype html><script type="module">
    import { Client } from "/Sources/JavaScript/martlet.js";
    Object.assign(window, { signals: [], sentWhileLeft: 0 });
    let isLeft = false;
    addEventListener("pagehide", () => (isLeft = true), true);
    document.addEventListener("resume", () => (isLeft = false));
    window.fetch = (_, { signal }) => new Promise((_, reject) => {
        signals.push(signal);
        if (isLeft) sentWhileLeft += 1;
        signal.addEventListener("abort", () => reject(signal.reason));
    });
    const db = new Client(location.origin, { timeout: 600 });
    // One has the connection, one polls, and one reads its entries.
    for (const options of [{ since: "1" }, { since: "1" }, { initial: true }]) {
        db.watch("n", options)[Symbol.asyncIterator]().next();
    }
</script>"""


@pytest.fixture
def watched(start, site):
    node = start("--allow-origin", site.url)
    node.succeed("PUT", "/v1/kv/n", b"0")
    page = PAGE.replace("ADDRESS", node.url).replace("TIMEOUT", str(min(WAIT_SECONDS, 600)))
    (site.folder / "watch.html").write_text(page)
    return node


@pytest.fixture
def browser(tmp_path):
    """Other tests must not inherit its tabs and its history."""
    with contextlib.closing(Browser(tmp_path)) as own:
        yield own


def wait_for(browser, first, last):
    expected = [str(number) for number in range(first, last + 1)]
    browser.until(lambda: browser.run("return window.seen") == expected, f"it has seen {expected}")


def visit_and_count(browser, site, node, number):
    browser.open(f"{site.url}/watch.html?{number}")
    browser.click("p")
    wait_for(browser, number, number)
    assert browser.run('return db.increment("n")') == number + 1
    wait_for(browser, number, number + 1)
    # Chromium itself ends the requests of a left page after a minute.
    until(lambda: node.metric("martlet_watches_open") == 1, "one watch is open", seconds=45)


def test_ten_tabs_see_every_commit_and_block_no_request(browser, site, watched):
    tabs = []
    for number in range(PAGES):
        tabs.append(browser.send("/window/new", {"type": "tab"})["handle"])
        browser.send("/window", {"handle": tabs[-1]})
        visit_and_count(browser, site, watched, number)
    for number, tab in enumerate(tabs):
        browser.send("/window", {"handle": tab})
        wait_for(browser, number, PAGES)
    assert browser.errors() == []


def test_a_left_page_ends_its_request_and_continues_on_return(browser, site, watched):
    for number in range(PAGES):
        visit_and_count(browser, site, watched, number)
    browser.send("/back", {})
    wait_for(browser, PAGES - 2, PAGES)
    assert browser.run("return isRestored")
    assert browser.errors() == []


def test_no_request_of_a_watch_waits_for_its_timeout_in_a_left_page(browser, site):
    def wait_for_aborts(expected):
        script = "return window.signals?.map((signal) => signal.aborted)"
        browser.until(lambda: browser.run(script) == expected, f"the aborts are {expected}")

    (site.folder / "unanswered.html").write_text(UNANSWERED)
    browser.open(f"{site.url}/unanswered.html")
    wait_for_aborts([False] * 3)
    browser.open(f"{site.url}/unanswered.html?next")
    browser.send("/back", {})
    wait_for_aborts([True] * 3 + [False] * 3)
    assert browser.run("return sentWhileLeft") == 0
    assert browser.errors() == []
