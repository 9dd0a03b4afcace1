"""The cases of this folder in both engines, and a count while nodes are killed."""

import itertools
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import SMALL, WAIT_SECONDS, Cluster, refusing_address

TIMEOUT = min(WAIT_SECONDS, 600)
TOPICS = ["values", "ranges", "documents", "failures", "transactions", "locks", "watches"]
TOPICS += ["pages", "matching"]
#: A page of another origin may neither rotate tokens nor change indexes.
CASES = [*itertools.product(TOPICS, ["in_node", "in_chromium"])]
CASES += [("renewals", "in_node"), ("visitors", "in_node"), ("indexes", "in_node")]


@pytest.fixture(scope="module")
def settings(site, tmp_path_factory):
    options, folder = [*SMALL, "--allow-origin", site.url], tmp_path_factory.mktemp("secured")
    cluster = Cluster(1, tokens=True, options=options, folder=folder)
    with cluster, refusing_address() as refusing:
        rights = [
            {"space": "kv", "prefix": "in", "read": True},
            {"space": "kv", "prefix": "out", "read": True, "write": True},
        ]
        yield {
            "url": cluster[0].url,
            "refusing": refusing,
            "timeout": TIMEOUT,
            "token": cluster.secret,
            "limited": cluster.succeed("PUT", "/v1/tokens/limited", {"rights": rights})["secret"],
        }


@pytest.mark.parametrize(("topic", "engine"), CASES)
def test_cases(request, settings, topic, engine):
    call = request.getfixturevalue(engine)
    outcomes = call("support.js", "runCases", file=f"{topic}.js", **settings)
    failed = [f"{name}: {text}" for name, text in outcomes.items() if text != "passed"]
    assert outcomes and not failed, "\n".join(failed)


def test_the_token_comes_from_a_file(settings, in_node, tmp_path):
    assert in_node("token_files.js", "readEachSecret", file=str(tmp_path / "token"), **settings)


def test_with_an_authority_only_loopback_is_reached_without_tls(in_node):
    complete = ["https://node.invalid", "http://localhost:1", "http://127.0.0.2", "http://[::1]"]
    refused = ["http://node.invalid", "https://node.invalid,HTTP://127.0.0.1.invalid"]
    addresses = {"accepted": ["node.invalid:7171", *complete], "refused": refused}
    origins = in_node("authorities.js", "originsWithAuthority", **addresses)
    assert origins == ["https://node.invalid:7171", *complete]


def test_a_refused_connection_is_certain_in_deno(in_node):
    assert in_node("deno.js", "codesOfFailedWrites") == ["no_response", "outcome_unknown"]


@pytest.mark.parametrize("total", [150, pytest.param(1000, marks=pytest.mark.long)])
def test_both_engines_count_exactly_while_leaders_are_killed(
    new_cluster, site, in_node, in_chromium, total
):
    cluster = new_cluster(3, options=[*SMALL, "--allow-origin", site.url])
    cluster.succeed("PUT", "/v1/kv/kills", b"0")
    common = {"urls": [node.url for node in cluster], "timeout": TIMEOUT, "kills": 2}
    with ThreadPoolExecutor() as pool:
        counts = {
            key: pool.submit(call, "counting.js", "count", key=key, total=total, **common)
            for key, call in {"node": in_node, "chromium": in_chromium}.items()
        }

        def wait_for(key, count):
            def has_counted():
                assert not counts[key].done(), counts[key].result()
                response = cluster[0].send("GET", f"/v1/kv/{key}")
                return response.status == 200 and int(response.text) >= count

            cluster.until(has_counted, f"{key} counts to {count}", pause=0.02)

        for kills, (key, share) in enumerate([("node", 0.1), ("chromium", 0.4)], 1):
            wait_for(key, share * total)
            leader = cluster.leader()
            leader.kill()
            cluster.start([leader])
            cluster.command("kv", "put", "kills", kills)
        assert [count.result() for count in counts.values()] == [total, total]
