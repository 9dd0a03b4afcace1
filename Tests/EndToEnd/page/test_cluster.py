"""The verdict, the charts, the regions and the locks, in healthy and in failing clusters."""

import contextlib
import json
from concurrent.futures import ThreadPoolExecutor

from harness import until

VERDICT = "#verdict"
ROWS = "#regions tbody tr"
# Real nodes need minutes to make so many regions, so this answers in their place.
MANY_REGIONS = """
    const original = window.fetch;
    const key = (number) => `k${String(number).padStart(5, "0")}`;
    window.fetch = async (url, options) => {
        if (!url.pathname.endsWith("/v1/regions")) return original(url, options);
        const first = Number(url.searchParams.get("cursor"));
        const regions = Array.from({length: 1000}, (_, index) => ({
            region_id: String(first + index + 1), leader_store_id: "1", term: 1, commit_index: 1,
            start: key(first + index), start_space: "kv", end: key(first + index + 1),
            end_space: "kv", bytes: 0, replicas: [{store_id: "1", role: "leader"}],
        }));
        return Response.json({regions, next_cursor: first < 9000 ? `${first + 1000}` : undefined});
    };
"""


def test_the_verdict_follows_failures(page, cluster):
    first = cluster[0]
    page.open(f"{first.url}/ui/")
    page.wait("#stores .state", ["Up"] * 3)
    page.wait("#totals dd", lambda texts: texts[:3] == ["3 of 3", "1", "1"])
    # The machine's disk may really be slow or nearly full.
    page.wait(VERDICT, lambda texts: texts[0].startswith(("All 3 stores are healthy", "The disk")))

    cluster[2].kill()
    page.wait(VERDICT, "Store 3 is unreachable.A majority remains, and no other store may fail")
    page.wait("#stores tbody tr:nth-child(3)", "Unreachable")
    page.wait("#events", "Store 3 became unreachable")
    assert page.run("return document.title").startswith("Store 3 is unreachable")

    cluster[1].kill()
    page.wait(VERDICT, "No majority: this node cannot reach stores 2 and 3")
    page.wait("#totals dd", lambda texts: texts[:2] == ["1 of 3", "No majority"])
    page.send("/refresh", {})
    page.wait("#events", "Store 3 became unreachable")
    page.click("nav a", "Regions")
    page.wait(f"{ROWS} .member", ["1", "2 unreachable", "3 unreachable"])
    page.wait(VERDICT, "No majority")

    first.kill()
    page.wait(VERDICT, "This node cannot be reached")
    page.click("nav a", "Keys")
    page.wait("#folder .notice", "The node does not respond")
    first.start()
    page.click("nav a", "Overview")
    page.wait("#events", "This node restarted")


def test_the_verdict_promises_only_what_the_planner_knows(page, node):
    page.open(f"{node.url}/ui/")
    script = """
        const [tolerated, away] = arguments;
        const stores = ["1", "2", "3", "4"].map((id) =>
            ({store_id: id, reachable: id !== away, system_voter: id !== "4"}));
        const placement = {placement_active: true, tolerated_failures: tolerated ?? undefined};
        return import("./cluster.js").then(({verdictOn}) => Object.values(verdictOn(
            {status: {checks: [], store: {}}, stores, regions: [], placement})).join(" "));
    """
    for away in ("4", None):
        assert page.run(script, -1, away).startswith("bad At least one region has no majority")
        unknown = page.run(script, None, away)
        assert "not known how many" in unknown and "majority remains" not in unknown
    assert "No store may fail" in page.run(script, 0, None)
    assert "1 more store may fail" in page.run(script, 1, "4")


def test_load_appears_in_the_charts_and_in_its_region(page, new_cluster):
    (node,) = cluster = new_cluster(1)
    cluster.split("<b>", "kv")
    cluster.split("m", "kv")
    page.open(f"{node.url}/ui/")

    def shows_load(texts):
        assert node.send("PUT", "/v1/entry", {"key": "hot", "value": ""}).status == 200
        return texts and texts[0] not in ("–", "0", "0/s")

    page.wait("[data-line=writes] dd", shows_load)
    page.wait("#totals .facts div:last-child dd", shows_load)
    # The page does not chart its own polling.
    page.wait("[data-line=reads] dd", ["0/s"])
    page.click("nav a", "Regions")
    page.wait("#heat li", ["first key", "kv<b>", "kvm"])
    page.wait(f"{ROWS}:nth-child(2) td:last-child", shows_load)
    page.wait("#busy code", lambda texts: shows_load(texts) and texts == ["hot"])
    cells = "return [...document.querySelectorAll('.heat path:not(.shade-0)')]"
    assert any(" 1.05h" in path for path in page.run(cells + ".map((p) => p.getAttribute('d'))"))

    page.click("#heat button", "Size")
    page.wait("#heat .scale", "B")
    page.click(f"{ROWS}:first-child button")
    page.wait("#busy", lambda texts: shows_load(texts) and "No key stands out" in texts[0])

    # The same key in the raw space is in the first region.
    page.type("#regions input", "hot")
    page.wait(f"{ROWS} td:nth-child(2)", ["first key", "kv<b>"])


def test_the_charts_have_lines_after_the_first_poll(page, node):
    node.succeed("PUT", "/v1/entry", {"key": "charted", "value": ""})
    page.open(f"{node.url}/ui/")
    script = """
        sessionStorage.clear();
        const monitor = new (await import("./monitor.js")).Monitor();
        await monitor.poll();
        const view = document.createElement("div");
        view.append(...new (await import("./overview.js")).Overview()
            .draw(monitor, monitor.cluster));
        return [...view.querySelectorAll(".line")].map((line) => line.getAttribute("d"));
    """
    lines = page.run(f"return (async () => {{ {script} }})()")
    assert len(lines) == 10 and all(lines)


def test_a_region_that_is_gone_was_merged(page, node):
    page.open(f"{node.url}/ui/")
    script = """
        const cluster = (ids, partial) => ({
            status: {}, stores: [], placement: {partial},
            regions: ids.map((id) => ({region_id: id, replicas: []})),
        });
        return import("./cluster.js").then(({changesBetween}) =>
            changesBetween(cluster(["2", "1"]), cluster(["1"], arguments[0])).map((c) => c.text));
    """
    assert page.run(script, False) == ["Region 2 merged with a neighbour"]
    assert page.run(script, True) == []


def test_a_move_is_listed_while_it_runs(page, new_cluster):
    cluster = new_cluster(1, replicas=1)
    cluster.succeed("PUT", "/v1/entry", {"key": "a", "value": "v"})
    cluster.configure(balance=False)
    # The second store activates placement, and may get a copy of the data while it does.
    cluster.add(1)
    cluster.until(lambda: len(cluster.regions()) == 2, "the system region")
    cluster.wait_until_settled(copies=1)
    (goal,) = cluster.add(1, "--enable-failpoints")
    found = cluster.region_of("a", "kv")
    region, source = found["region_id"], found["leader_store_id"]
    failpoint = "/v1/debug/failpoints/snapshot.arrived"
    goal.succeed("PUT", failpoint, {"actions": "pause"})
    with ThreadPoolExecutor() as pool:
        try:
            page.open(f"{cluster[0].url}/ui/#/regions")
            page.wait("#moves", "No replica is moving")
            stores = {"from_store_id": source, "to_store_id": "3"}
            move = pool.submit(cluster[0].send, "POST", f"/v1/regions/{region}/move", stores)
            page.wait("#moves td", lambda texts: texts[:3] == [region, source, "3"] and texts[5])
            page.wait(f"{ROWS}:first-child .member", [source, "3 joining"])
        finally:
            goal.send("DELETE", failpoint)
        move.result()
    page.wait("#moves", "No replica is moving")
    page.click("nav a", "Overview")
    page.wait("#events", f"Region {region} is now on store 3")


def test_ten_thousand_regions_are_paged(page, node):
    page.open(f"{node.url}/ui/#/regions")
    page.run(MANY_REGIONS)
    page.wait("#regions h2", ["10,000 regions"])
    assert (len(page.texts(ROWS)), len(page.texts("#heat li"))) == (50, 24)
    page.click("button", "Next")
    page.wait(f"{ROWS}:first-child b", ["51"])
    page.type("#regions input", "k09876x")
    page.wait(f"{ROWS} b", ["9877"])
    assert page.texts(f"{ROWS} .bar")[0] == "–", "an estimate of 0 does not mean empty"


@contextlib.contextmanager
def stopped_commit(node):
    """Three parts of two keys. Each is locked on a reader thread, and the last one pauses there."""
    puts = [{"op": "put", "key": f"<k{number}>", "value": "v" * 400_000} for number in range(6)]
    failpoint = "/v1/debug/failpoints/read.begin"
    # The first write starts the searches for expiries and for garbage. Each has one read at a time,
    # so they stay in the first two pauses and take no step of the commit.
    node.succeed("PUT", failpoint, {"actions": "2*pause->2*off->1*pause"})
    node.succeed("PUT", "/v1/kv/first", b"1")
    until(lambda: node.get(failpoint)["hits"] == 2, "both searches pause")
    with ThreadPoolExecutor() as pool:
        commit = pool.submit(node.send, "POST", "/v1/txn?timeout_ms=300000", {"then": puts})
        try:
            until(lambda: node.get(failpoint)["hits"] == 3, "the last part pauses")
            yield
        finally:
            node.send("DELETE", failpoint)
        assert commit.result().status == 200


def test_the_locks_of_a_waiting_transaction_are_listed(page, start):
    node = start("--enable-failpoints")
    with stopped_commit(node):
        # The page opens only now, because its reads would take steps of the failpoint too.
        page.open(f"{node.url}/ui/#/transactions")
        page.wait("#history", "10 min")
        page.wait("#locks td:nth-child(5)", "<k0>")
    page.wait("#locks", "No locks")


def test_an_operator_rolls_back_the_holder_of_a_key(page, start):
    node = start()
    body = {"ttl_seconds": 600, "ops": [{"op": "put", "key": "<held>", "value": "1"}]}
    holder = node.succeed("POST", "/v1/txns", body)["txn_id"]
    page.open(f"{node.url}/ui/#/transactions")
    with node.connect() as waiter:
        headers = {"Content-Type": "application/json"}
        waiter.connection.request("POST", "/v1/txns?wait_seconds=300", json.dumps(body), headers)
        page.wait("#open td:nth-child(6)", ["1", "0"])
        page.wait("#open tr:nth-child(2)", f"<held>…{holder[-8:]}")
        page.click("#open tr:first-child button", "Roll back")
        page.click("dialog button", "Roll back")
        assert waiter.connection.getresponse().status == 201
    page.wait("#open td:nth-child(4)", ["<held>"])
    assert node.get(f"/v1/txns/{holder}")["state"] == "not_committed"


def test_every_view_fits_a_phone_in_the_dark(page, node):
    key = "wide" * 100
    value = f'{{"{key[:200]}":"{key}"}}'
    assert node.send("PUT", "/v1/entry", {"key": key, "value": value}).status == 200
    views = {
        "": "#stores",
        f"keys?key={key}": "#key pre",
        "keys?prefix=wide&as=table": "#table td",
        "regions": ROWS,
        "requests": "#by-client",
        "transactions": "#history",
        "access": "#tokens .notice",
    }
    page.resize(320, 640)
    page.set_scheme("dark")
    try:
        for view, content in views.items():
            page.open(f"{node.url}/ui/#/{view}")
            page.wait(content, bool)
            overflow = "const e = document.documentElement; return e.scrollWidth - e.clientWidth"
            assert page.run(overflow) <= 0, view
        background = page.run("return getComputedStyle(document.body).backgroundColor")
        assert background == "rgb(15, 18, 23)"
    finally:
        page.resize(1280, 900)
        page.set_scheme("light")


def test_percentiles_are_interpolated_within_their_bucket(page, node):
    page.open(f"{node.url}/ui/")
    script = """
        const scrape = (counts) => counts.map((count, index) =>
            `martlet_http_request_duration_seconds_bucket{route="/v1/kv/{key}",` +
            `le="${["1.0", "2.0", "+Inf"][index]}"} ${count}`).join("\\n");
        return import("./metrics.js").then(({parseScrape, pointBetween}) => {
            const [before, after] = [...arguments].map((counts) => parseScrape(scrape(counts)));
            const {p50, p99} = pointBetween(before, after, 0, 2000).values;
            return [p50, p99];
        });
    """
    assert page.run(script, [5, 5, 5], [30, 80, 105]) == [1.5, 2]
    assert page.run(script, [5, 5, 5], [5, 5, 5]) == [None, None]


def test_a_node_without_replicas_shows_the_whole_cluster(page, start):
    first = start("--replicas", "1")
    second = start("--join", first.url)
    until(lambda: first.get("/v1/stores").get("regions") == 2, "the system region")
    first.send("PATCH", "/v1/stores/2", {"empty": True})
    page.open(f"{second.url}/ui/")
    page.wait("#stores .state", ["Up", "Empty"])
    page.click("nav a", "Regions")
    page.wait(f"{ROWS} .member", ["1", "1"])
    page.wait(f"{ROWS}:last-child", "system")
    page.wait("#moves", "No replica is moving")

    def shows_the_key(texts):
        assert first.send("PUT", "/v1/entry", {"key": "<i>/a", "value": "v" * 5000}).status == 200
        return texts == ["<i>/a"]

    page.wait("#busy code", shows_the_key)
    page.click("nav a", "Keys")
    page.wait(".listing .size", lambda texts: len(texts) == 1 and texts[0].endswith("iB"))

    first.kill()
    page.wait(VERDICT, "At least one region has no majority.")
    page.wait(VERDICT, "Start store 1")
