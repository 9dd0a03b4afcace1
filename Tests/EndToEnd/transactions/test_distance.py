"""Repeated requests on hot keys take effect once, while distant stores die and leaders move."""

import http.client
import itertools
import random
import threading
import uuid
from pathlib import Path
from typing import Any

import pytest
from harness import Cluster, until
from harness.network import Network
from open_txns import BORDERS, background, change_leader, ok, stored

# The keys of one request: hot ones in one region, and pairs in two.
SHAPES = ("b", "b", "ak", "kz")


def increment(cluster: Cluster, name: str, keys: str) -> Any:
    body = {"then": [{"op": "increment", "key": key} for key in keys]}
    return persist(cluster, "POST", "/v1/txn", body, {"Idempotency-Key": name})


def persist(cluster: Cluster, *request: Any) -> Any:
    def attempt() -> Any:
        try:
            response = random.choice(cluster.serving()).send(*request)
        except (OSError, http.client.HTTPException):
            return None
        return None if response.status in (429, 503, 504) else ok(response).json()

    return until(attempt, f"a response to {request}")


@pytest.mark.long
@pytest.mark.parametrize("milliseconds", [2, 30, 100])
def test_each_increment_counts_once(tmp_path: Path, milliseconds: int) -> None:
    done: list[tuple[str, str, Any]] = []
    stop = threading.Event()

    def work() -> None:
        while not stop.is_set():
            name, keys = str(uuid.uuid4()), random.choice(SHAPES)
            answer = increment(cluster, name, keys)
            done.append((name, keys, answer))
            assert increment(cluster, name, keys) == answer
            page = persist(cluster, "GET", "/v1/scan")["entries"]
            seen = {entry["key"]: int(entry["value"]) for entry in page}
            assert seen.get("k", 0) == seen.get("a", 0) + seen.get("z", 0), "half of a commit"
            assert seen[keys[0]] >= int(answer["results"][0]["value"]), "a stale page"

    def await_progress() -> None:
        goal = len(done) + 20
        cluster.until(lambda: len(done) >= goal or any(c.done() for c in clients), "progress")

    with Network(folder=tmp_path) as cluster:
        cluster.create(3, zones="abc")
        cluster.divide([], BORDERS)
        cluster.round_trip, cluster.distant = milliseconds / 2000, {cluster[2]: milliseconds / 1000}
        clients = [background(work) for _ in range(8)]
        try:
            for zone, victim in itertools.product(("", "b"), cluster):
                cluster.configure(leader_zone=zone)
                await_progress()
                victim.kill()
                await_progress()
                cluster.start([victim])
                change_leader(cluster, random.choice("akz"))
        finally:
            stop.set()
            for client in clients:
                client.result()
        for key, total in stored(cluster).items():
            told = [a["results"][keys.index(key)]["value"] for _, keys, a in done if key in keys]
            assert sorted(map(int, told)) == list(range(1, int(total) + 1))
        for name, keys, answer in random.sample(done, 20):
            assert increment(cluster, name, keys) == answer
