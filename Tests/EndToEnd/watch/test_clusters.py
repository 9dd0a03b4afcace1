"""Watches equal the committed history while leaders are killed, and regions split and move."""

import contextlib
import random
import threading
from concurrent.futures import ThreadPoolExecutor

import martlet
import pytest
from harness import WAIT_SECONDS, until, verdict
from martlet import Delete, Put

KEYS = [f"k{number:02}" for number in range(40)]


class History:
    """Writes transactions across regions, and knows each of them by its version."""

    def __init__(self, urls):
        self.db = martlet.Client(urls, timeout=WAIT_SECONDS)
        self.since = self.db.version()
        self.commits = {}
        self.has_ended = threading.Event()

    def write(self, seed):
        chance = random.Random(seed)
        # Each writer has its own keys, so it knows which of them exist.
        own, present = KEYS[seed::2], set()
        while not self.has_ended.wait(0.005):
            value = str(chance.getrandbits(48))
            keys = sorted(chance.sample(own, chance.choice([1, 1, 2, 5])))
            gone = {key for key in keys if key in present and chance.random() < 0.3}
            done = self.db.txn(then=[Delete(k) if k in gone else Put(k, value) for k in keys])
            present = (present | set(keys)) - gone
            changes = [("delete", k, "") if k in gone else ("put", k, value) for k in keys]
            self.commits.setdefault(done.version, []).extend(changes)

    @contextlib.contextmanager
    def writing(self):
        with ThreadPoolExecutor() as pool:
            self.writers = [pool.submit(self.write, seed) for seed in range(2)]
            try:
                self.await_commits()
                yield
                self.await_commits()
            finally:
                self.has_ended.set()
            for writer in self.writers:
                writer.result()

    def await_commits(self):
        count = len(self.commits) + 20
        until(lambda: len(self.commits) >= count or any(w.done() for w in self.writers), "writes")

    def of(self, start="", end="~"):
        parts = [
            (version, sorted((c for c in changes if start <= c[1] < end), key=lambda c: c[1]))
            for version, changes in sorted(self.commits.items())
        ]
        return [part for part in parts if part[1]]


def follow(programs, nodes, history):
    """Starts a watch at each node, and returns a function that compares them with the history."""
    ranges = [("k", "l"), ("k10", "k30"), ("k19", "k21")]
    commands = []
    for index, (start, end) in enumerate(ranges):
        urls = ",".join(node.url for node in nodes[index:] + nodes[:index])
        words = ["--start", start, "--end", end, "--since", history.since, "--url", urls]
        commands.append(programs.start("martlet", "kv", "watch", "--progress", *words))
        commands[-1].await_events("progress")

    @verdict()
    def check():
        for command, bounds in zip(commands, ranges, strict=True):
            expected = history.of(*bounds)
            last = str(expected[-1][0])
            command.await_that(
                lambda c=command, v=last: f'"{v}","changes"' in c.text, "last commit"
            )
            assert expected == [
                (
                    int(e["version"]),
                    [(c["kind"], c["key"], c.get("value", "")) for c in e["changes"]],
                )
                for e in command.events("commit")
            ]
        # A watch that begins afterwards finds the same in the stored versions.
        late = history.db.watch("k", since=history.since)
        assert history.of() == [
            (commit.version, [(c.kind, c.key_text, c.text) for c in commit.changes])
            for commit in iter(late.poll, None)
        ]

    return check


@pytest.mark.parametrize("kills", [1, pytest.param(6, marks=pytest.mark.long)])
def test_through_splits_and_the_death_of_leaders(cluster, programs, kills):
    history = History([node.url for node in cluster])
    check = follow(programs, cluster, history)
    borders = iter(["k20", "k10", "k30", "k05", "k15", "k25", "k35"])
    with history.writing():
        cluster.split(next(borders), "kv")
        for _ in range(kills):
            history.await_commits()
            victim = cluster.leader()
            victim.kill()
            history.await_commits()
            victim.start()
            cluster.split(next(borders), "kv")
    check()


@pytest.mark.long
def test_through_moves(cluster, programs):
    programs.url = cluster[0].url
    programs.run("martlet", "settings", "--balance", "false")
    cluster.split("k20", "kv")
    nodes = [*cluster.add(1), *cluster[:3]]
    history = History([node.url for node in nodes])
    check = follow(programs, nodes, history)
    stores = {node.id for node in nodes}

    def region(key):
        found = cluster[0].get(f"/v1/regions?space=kv&key={key}")["regions"][0]
        roles = [replica["role"] for replica in found["replicas"]]
        is_settled = len(roles) == 3 and "learner" not in roles and "leader_store_id" in found
        return is_settled and found["region_id"] != "1" and found

    with history.writing():
        for key in ("k00", "k20") * 2:
            before = until(lambda key=key: region(key), "the region has three voters")
            (spare,) = stores - {replica["store_id"] for replica in before["replicas"]}
            move = [before["region_id"], "--from", before["leader_store_id"], "--to", spare]
            programs.run("martlet", "region", "move", *move)
            programs.run("martlet", "moves", "--wait")
            history.await_commits()
    check()
