"""`martlet kv watch`, and the iterator of the Python package."""

import json
import signal

import martlet
import pytest
from harness import patience, refusing_address, until
from martlet import Delete, Put


def watch(programs, *words):
    """Returns the command once its watch has begun."""
    command = programs.start("martlet", "kv", "watch", "--progress", *words)
    command.await_events("progress")
    return command


def test_it_prints_one_line_for_each_transaction(db, programs):
    since = db.version()
    first = db.txn(then=[Put("a/1", "1"), Put("a/2", "2"), Put("b", "-")]).version
    second = db.delete("a/1")
    db.put("a/3", "beyond the limit")
    command = programs.run("martlet", "kv", "watch", "a/", "--since", since, "--limit", 2)
    assert [(int(e["version"]), len(e["changes"])) for e in command.events()] == [
        (first, 2),
        (second, 1),
    ]
    assert command.messages == ""


def test_options_reach_the_node(tls_node, programs):
    programs.url = tls_node.url
    db = martlet.Client(tls_node.url, tls_ca=tls_node.certificate)
    version = db.put(b"\xff", "old")
    options = ["--base64", "--previous", "--keys", "--tls-ca", tls_node.certificate]
    command = watch(programs, "--key", "/w==", "--initial", *options)
    db.put(b"\xff", "new")
    entry = {"key_base64": "/w==", "version": str(version)}
    assert command.events("snapshot")[0]["entries"] == [entry]
    assert command.await_events("commit")[0]["changes"] == [
        {"kind": "put", "key_base64": "/w==", "previous": {"version": str(version)}}
    ]


@pytest.mark.parametrize("selection", [["none/"], ["--key", "none"]])
def test_an_empty_range_has_a_snapshot_too(programs, selection):
    snapshot, progress = watch(programs, "--initial", *selection).events()[:2]
    assert snapshot == {"event": "snapshot", "version": progress["version"], "entries": []}


def test_a_snapshot_continues_at_its_version_after_a_crash(start, programs):
    node = start()
    programs.url = node.url
    db = martlet.Client(node.url)
    keys = [f"k{number:04}" for number in range(2500)]
    db.txn(then=[Put(key, "1") for key in keys])
    # The handler holds the first page until the node has crashed and a key is gone.
    handler = "cat; until [ -e go ]; do sleep 0.02; done"
    command = programs.start("martlet", "kv", "watch", "--initial", "--exec", handler)
    command.await_events("snapshot")
    deleted = db.delete(keys[-1])
    node.kill()
    (programs.folder / "go").touch()
    command.await_that(lambda: "warning[reconnecting]" in command.messages, "warning")
    node.start()
    assert [int(event["version"]) for event in command.await_events("commit")] == [deleted]
    pages = command.events("snapshot")
    assert [entry["key"] for page in pages for entry in page["entries"]] == keys
    assert [page.get("more") for page in pages] == [True, True, None]


def test_exec_gets_the_event_as_data(db, programs):
    hostile = "$(touch executed); `touch executed` ' \" \n"
    since = db.version()
    db.put(hostile, hostile)
    db.put("unread", "v" * 1_000_000)
    words = ["martlet", "kv", "watch", "--since", since, "--exec"]
    event = json.loads(programs.run(*words, "cat", "--limit", 1).text)
    assert event["changes"] == [{"kind": "put", "key": hostile, "value": hostile}]
    assert programs.run(*words, "echo ran", "--limit", 2).text == "ran\nran\n"
    assert not (programs.folder / "executed").exists()


def test_a_failed_exec_says_where_to_continue(db, programs):
    since = db.version()
    good, bad = db.put("k", "good"), db.put("k", "bad")
    failed = programs.run(
        "martlet", "kv", "watch", "--since", since, "--exec", "grep good", status=1
    )
    assert "error[command_failed]" in failed.messages and f"--since {good} " in failed.messages
    again = programs.run("martlet", "kv", "watch", "--since", good, "--limit", 1)
    assert again.events()[0]["version"] == str(bad)


def test_it_ends_with_its_reader(db, programs):
    db.put("k", "1")
    pipeline = "set -o pipefail; martlet kv watch --initial | head -n 1"
    assert programs.run("bash", "-c", pipeline).events("snapshot")


def test_a_watch_that_cannot_begin_fails(node, programs):
    lost = programs.run("martlet", "kv", "watch", "--since", "2020-01-01T00:00:00Z", status=65)
    assert "history" in lost.messages
    with refusing_address() as nowhere:
        programs.run("martlet", "kv", "watch", "--url", nowhere, status=69)
        watch(programs, "--url", f"{nowhere},{node.url}")


@pytest.mark.parametrize(
    "words", ["--initial --since 5m", "a --key b", "--limit 0", "--since soon", "--key="]
)
def test_misuse(programs, words):
    assert "error[" in programs.run("martlet", "kv", "watch", *words.split(), status=64).messages


@pytest.mark.long
def test_it_continues_at_another_node(cluster, programs):
    programs.url = ",".join(node.url for node in cluster)
    db = martlet.Client(programs.url)
    command = watch(programs)
    versions = [db.put("k", "before")]
    for node, how in zip(cluster, (signal.SIGTERM, signal.SIGKILL), strict=False):
        command.await_events("commit", len(versions))
        node.stop(how)
        versions.append(db.put("k", "meanwhile"))
        node.start()
    events = command.await_events("commit", 3)
    assert [int(event["version"]) for event in events] == versions
    assert command.messages.count("warning[reconnecting]") >= 2


@pytest.mark.long
def test_it_leaves_a_node_that_hangs(cluster, programs):
    programs.url = ",".join(node.url for node in cluster)
    command = watch(programs)
    iterator = martlet.Client(programs.url, timeout=patience(15)).watch()
    with cluster[0].frozen():
        version = martlet.Client(cluster[1].url).put("k", "1")
        assert next(iterator).version == version
        assert command.await_events("commit")[0]["version"] == str(version)


def test_the_iterator_of_the_package(db):
    old = db.put("a/1", "old")
    watch = db.watch("a/", previous=True)
    assert watch.poll() is None and watch.version >= old
    first = db.txn(then=[Delete("a/1"), Put(b"a/\xff", b"\xfe", ttl=60), Put("b", "-")]).version
    second = db.put("a/2", "2")
    commit = next(watch)
    deleted, binary = commit.changes
    assert (commit.version, watch.version) == (first, first)
    assert deleted == martlet.Change(
        "delete", b"a/1", b"", None, martlet.Entry(b"a/1", b"old", old)
    )
    assert (binary.key, binary.value, binary.previous) == (b"a/\xff", b"\xfe", None)
    assert binary.expires_at == db.get(b"a/\xff").expires_at
    assert next(db.watch(key="a/2", since=watch.version, keys_only=True)) == martlet.Commit(
        second, (martlet.Change("put", b"a/2", b""),)
    )
    with pytest.raises(martlet.HistoryLost):
        next(db.watch(since=1))
    with pytest.raises(ValueError, match="not both"):
        db.watch("a/", key="a")


def test_the_iterator_continues_after_an_exception(start):
    node = start()
    db = martlet.Client(node.url)
    watch = db.with_timeout(patience(1.0)).watch()
    version = db.put("k", "1")
    node.kill()
    with pytest.raises(martlet.Unavailable):
        next(watch)
    node.start()
    assert db.get("k")
    assert until(lambda: watch.poll(1), "the commit arrives").version == version
