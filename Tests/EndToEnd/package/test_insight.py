"""Load, sizes and history, over HTTP and on the command line, with and without a terminal."""

import json
import os
import pty
import re
import select
import subprocess

import pytest
from harness import PROGRAM, SMALL, WAIT_SECONDS, clean_environment, free_port, until


def run(node, *words, status=0):
    command = [PROGRAM, *words, "--url", node.url]
    done = subprocess.run(
        command, capture_output=True, text=True, env=clean_environment(), timeout=WAIT_SECONDS
    )
    assert done.returncode == status, done.stderr
    return done


def rows(node, *words):
    return [line.split("\t") for line in run(node, *words).stdout.splitlines()]


def on_a_terminal(words, expected):
    """Returns what a command has printed when it matches the pattern, and ends the command."""
    master, slave = pty.openpty()
    process = subprocess.Popen(
        [PROGRAM, *words], stdout=slave, stderr=slave, env={"TERM": "xterm", "NO_COLOR": "1"}
    )
    text = b""

    def has_printed():
        nonlocal text
        if select.select([master], [], [], 0)[0]:
            text += os.read(master, 65536)
        return re.search(expected.encode(), text)

    try:
        until(has_printed, f"the terminal shows {expected}")
    except AssertionError as error:
        raise AssertionError(f"{error}; it has {text}") from None
    finally:
        process.kill()
        process.wait()
        os.close(master)
        os.close(slave)
    return text.decode(errors="replace")


def put(node, key, value, space="/v1"):
    return node.succeed("PUT", f"{space}/entry", {"key": key, "value": value}).get("version")


def sizes(node, *prefixes):
    body = {"space": "kv", "ranges": [{"prefix": prefix} for prefix in prefixes]}
    answer = node.succeed("POST", "/v1/sizes", body)
    return [each["bytes"] for each in answer["sizes"]], answer.get("partial", False)


def test_a_node_without_replicas_knows_the_load_and_sizes_of_all(new_cluster):
    first, second, third = cluster = new_cluster(3, replicas=1)
    until(lambda: first.send("PATCH", "/v1/stores/3", {"empty": True}).status == 200, "emptying")
    until(lambda: first.get("/v1/stores")["stores"][2].get("state") == "empty", "store 3 is empty")
    assert first.send("PATCH", "/v1/settings", {"balance": False}).status == 200
    cluster.split("big/5", "kv")

    def is_on_store(key, store):
        region = third.get(f"/v1/regions?space=kv&key={key}")["regions"][0]
        homes = [each["store_id"] for each in region["replicas"]]
        move = {"from_store_id": homes[0], "to_store_id": store}
        if homes != [store]:
            third.send("POST", f"/v1/regions/{region['region_id']}/move", move)
        return homes == [store] and region["region_id"]

    until(lambda: is_on_store("big/0", "1"), "the lower half is on store 1")
    upper = until(lambda: is_on_store("big/9", "2"), "the upper half is on store 2")
    for number in range(10):
        put(third, f"big/{number}", os.urandom(5_000).hex())
    put(third, "small/\x1b[2J", "v")

    until(lambda: not sizes(third, "")[1], "every region has a leader")
    (big, small, none), _ = sizes(third, "big/", "small/", "none/")
    assert 100_000 < big < 102_000 and 0 < small < 100 and none == 0
    listed = rows(third, "du", "--space", "kv")
    assert [(int(row[0]), row[3]) for row in listed] == [
        (big, "big/"),
        (small, "small/"),
        (big + small, ""),
    ]

    def is_hot(command, row):
        third.send("POST", "/v1/batch", {"ops": [{"op": "get", "key": "big/9"}] * 20})
        return any(re.fullmatch(row, "\t".join(each)) for each in rows(third, *command))

    busy = r"([1-9][\d.]*)"
    until(lambda: is_hot(["top"], rf"key\t{upper}\t{busy}\t[\d.]+\tkv\tbig/9"), "top has the key")
    until(lambda: is_hot(["region", "list"], rf"{upper}\t.*\t\d+\t{busy}\t[\d.]+"), "and the list")

    second.kill()
    assert third.get("/v1/load")["missing_stores"] == ["2"]
    assert "store 2 did not answer" in run(third, "top", status=75).stderr
    (lower,), is_partial = sizes(third, "big/")
    assert 50_000 < lower < 51_000 and is_partial
    assert sizes(third, "big/0")[1] is False


def test_sizes_are_known_after_a_restart_and_load_without_a_majority(start):
    node = start()
    put(node, "raw/a", "v" * 1000, space="/v1/raw")
    for number in range(100):
        put(node, f"big/{number}", os.urandom(10_000).hex())
    put(node, "tiny/a", "v")
    node.stop()
    node.start()
    spaces = json.loads(run(node, "du", "--json").stdout)["spaces"]
    found = {(s["space"], f["prefix"]): f["bytes"] for s in spaces for f in s["folders"]}
    assert list(found) == [("kv", "big/"), ("kv", "tiny/"), ("raw", "raw/")]
    assert 900_000 < found["kv", "big/"] < 2_200_000
    assert 0 < found["kv", "tiny/"] < 50_000 and 0 < found["raw", "raw/"] < 50_000
    until(lambda: node.get("/v1/regions")["regions"][0].get("bytes", 0) > 900_000, "a region size")

    other = start("--join", node.url)
    until(lambda: node.get("/v1/stores")["stores"][1]["role"] != "learner", "store 2 votes")
    until(lambda: other.send("GET", "/v1/raw/kv/raw/a?consistency=stale").status == 200, "a copy")
    node.kill()
    stale = "/v1/raw/kv/raw/a?consistency=stale&max_staleness_seconds=3600"
    assert other.send("GET", stale).status == 200
    load = other.get("/v1/load")
    assert (load["keys"][0]["key"], load["missing_stores"]) == ("raw/a", ["1"])


@pytest.mark.parametrize(
    "body",
    [{}, {"ranges": []}, {"ranges": [{}] * 201}, {"ranges": "a"}, {"ranges": [{"key": "a"}]}],
)
def test_a_wrong_question_about_sizes_is_explained(node, body):
    response = node.send("POST", "/v1/sizes", body)
    assert response.status == 400 and "ranges" in response.json()["detail"]


def test_history_lists_versions_with_their_values(node):
    first, second = put(node, "story", "one\ttwo"), put(node, "story", "x" * 5000)
    assert node.send("DELETE", "/v1/kv/story").status < 300
    listed = rows(node, "kv", "history", "story")
    assert [row[0] for row in listed[1:]] == [second, first]
    assert [row[2:] for row in listed] == [
        ["delete", "-", "-"],
        ["put", "5000", "-"],
        ["put", "7", "one\\ttwo"],
    ]
    assert "--limit 500" in run(node, "kv", "history", "story", "--limit", "1").stderr
    put(node, "only raw", "v", space="/v1/raw")
    assert "never written" in run(node, "kv", "history", "only raw", status=1).stderr


def test_a_terminal_gets_screens_and_progress(start, tmp_path):
    node = start()
    screen = on_a_terminal(["status", node.url], r"leader +up\r\n")
    assert re.search(r"node +store 1 of cluster \S+, ready", screen) and "reads/s" in screen
    assert screen.count("\n") < 24

    put(node, "hot\x1b[2J", "v")
    twice = r"(?s)(\x1b\[H\x1b\[J.*){2}"
    assert "\x1b[2J" not in on_a_terminal(["top", "--url", node.url], twice)

    serve = ["serve", "--data-dir", tmp_path / "joiner", "--join", node.url, *SMALL]
    serve += ["--listen", f"127.0.0.1:{free_port()}"]
    on_a_terminal(serve, "joined: this store has 1 region")


def test_the_outcomes_of_writes_count_for_no_folder(start):
    """Any caller could place them in the folder of another."""
    node = start()
    for number in range(20):
        put(node, "plain/n", "1")
        node.succeed("PUT", "/v1/kv/named/n", b"1", {"Idempotency-Key": f"{number:0200}"})
    (plain, named, total), _ = sizes(node, "plain/", "named/", "")
    assert 0 < named == plain < total
