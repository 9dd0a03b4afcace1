# Open transactions on three nodes, beside the locks of etcd and beside optimistic commits.
#
#   make bench PARTS=locks
#
# Each client has one connection to the leader, and increments numbers in a closed loop. All share
# one event loop, because threads would take more processor time than the servers.
import asyncio
import base64
import itertools
import json
import random
import time
import uuid

import bench
import cluster
import results
import steady
from peers import KEYS, b64

CLIENTS = 64
CONTENDING_CLIENTS = 16
CONTENDED_KEYS = 16
ZIPF_EXPONENT = 0.99
ZIPF_WEIGHTS = list(itertools.accumulate(rank**-ZIPF_EXPONENT for rank in range(1, KEYS + 1)))


def zipfian_keys(count):
    chosen = set()
    while len(chosen) < count:
        chosen.update(random.choices(range(KEYS), cum_weights=ZIPF_WEIGHTS))
    return [f"{index:07}" for index in chosen]


class Aborted(Exception):
    """A request has got 409."""


class Connection:
    def __init__(self, reader, writer):
        self.reader, self.writer, self.lease = reader, writer, None

    async def post(self, target, body):
        data = json.dumps(body).encode()
        self.writer.write(
            f"POST {target} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
            f"Content-Length: {len(data)}\r\n\r\n".encode() + data)
        head = (await self.reader.readuntil(b"\r\n\r\n")).lower()
        content = b""
        if length := head.partition(b"content-length:")[2]:
            content = await self.reader.readexactly(int(length.split()[0]))
        else:
            while size := int(await self.reader.readline(), 16):
                content += (await self.reader.readexactly(size + 2))[:-2]
            while (await self.reader.readline()).strip():
                pass
        if head[9:12] == b"409":
            raise Aborted
        if head[9:10] != b"2":
            raise RuntimeError(f"{target}: {content[:500]}")
        return json.loads(content)


def gets(keys, **fields):
    return [{"op": "get", "key": key, **fields} for key in keys]


def successors(keys, read):
    numbers = [int(got["entry"]["value"]) if got["found"] else 0 for got in read["results"]]
    pairs = zip(keys, numbers, strict=True)
    return [{"op": "put", "key": key, "value": str(number + 1)} for key, number in pairs]


async def in_two_requests(link, keys):
    begun = await link.post("/v1/txns", {"ops": gets(keys, lock=True)})
    await link.post(f"/v1/txns/{begun['txn_id']}/commit", {"ops": successors(keys, begun)})


async def in_four_requests(link, keys):
    txn = (await link.post("/v1/txns", {"key": keys[0]}))["txn_id"]
    read = await link.post(f"/v1/batch?txn={txn}", {"ops": gets(keys, lock=True)})
    await link.post(f"/v1/batch?txn={txn}", {"ops": successors(keys, read)})
    await link.post(f"/v1/txns/{txn}/commit", {})


async def optimistically(link, keys):
    read = await link.post("/v1/txn", {"then": gets(keys)})
    await link.post("/v1/commit", {"read_version": read["version"], "ops": successors(keys, read)})


async def in_one_request(link, keys):
    await link.post("/v1/txn", {"then": [{"op": "increment", "key": key} for key in keys]})


async def in_etcd(link, keys):
    (key,) = keys
    lock = await link.post("/v3/lock/lock", {"name": b64(f"lock/{key}"), "lease": link.lease})
    number = sum_in_etcd(await link.post("/v3/kv/range", {"key": b64(key)}))
    await link.post("/v3/kv/put", {"key": b64(key), "value": b64(str(number + 1))})
    await link.post("/v3/lock/unlock", {"key": lock["key"]})


def sum_in_etcd(response):
    return sum(int(base64.b64decode(pair["value"])) for pair in response.get("kvs", []))


def stored_sum(server, folder):
    if isinstance(server, cluster.EtcdCluster):
        body = json.dumps({"key": b64(f"{folder}/"), "range_end": b64(f"{folder}0")}).encode()
        return sum_in_etcd(json.loads(server.call("POST", "/v3/kv/range", body)))
    lines = server.call("GET", f"/v1/scan?prefix={folder}/&stream=true").splitlines()
    return sum(int(json.loads(line).get("value", 0)) for line in lines)


async def measure(server, increment, clients, keys_of):
    """One round on new keys. It fails if an increment is lost."""
    folder, committed, aborted = uuid.uuid4().hex[:8], [], []
    links = [
        Connection(*await asyncio.open_connection("127.0.0.1", server.port))
        for _ in range(clients)]
    for link in links if increment is in_etcd else []:
        link.lease = (await link.post("/v3/lease/grant", {"TTL": 3600}))["ID"]
    start = time.monotonic()

    async def work(number, link):
        while time.monotonic() < start + bench.SECONDS:
            keys = [f"{folder}/{key}" for key in sorted(keys_of(number))]
            try:
                await increment(link, keys)
                committed.append(len(keys))
            except Aborted:
                aborted.append(len(keys))
        link.writer.close()

    await asyncio.gather(*(work(*each) for each in enumerate(links)))
    rate = len(committed) / (time.monotonic() - start)
    if (total := stored_sum(server, folder)) != sum(committed):
        raise RuntimeError(f"{server.name} has {total} of {sum(committed)} increments")
    return {"rate": rate, "commits": len(committed), "aborts": len(aborted)}


def abort_percentage(rounds):
    aborts = sum(each["aborts"] for each in rounds)
    return 100 * aborts / (aborts + sum(each["commits"] for each in rounds))


def under(*load):
    return lambda way: asyncio.run(measure(*way, *load))


def measure_contention(nodes):
    ways = {
        "`/v1/txn`": (nodes, in_one_request),
        "open, locked in order": (nodes, in_two_requests),
        "`/v1/commit`": (nodes, optimistically),
    }
    load = under(CONTENDING_CLIENTS, lambda _: zipfian_keys(CONTENDED_KEYS))
    rounds = results.alternate("contention", load, ways)
    base = rounds["`/v1/commit`"]
    results.save("contention", ["transaction", "commits/s", "aborts, %", "÷ `/v1/commit`"], [
        [title, results.median(own), abort_percentage(own), results.ratio(own, base)]
        for title, own in rounds.items()])


def measure_locks(nodes, etcd):
    state = steady.warm([nodes, etcd])
    ways = {"Martlet": (nodes, in_four_requests), "etcd": (etcd, in_etcd)}
    rows = [
        results.compare(f"locked increments of {title}", under(CLIENTS, keys_of), ways)
        for title, keys_of in (("one key", lambda _: [0]), ("one key each", lambda own: [own]))]
    caption = (f"Each of {CLIENTS} clients sends four requests: begin, get, put and commit, or in "
               f"etcd lock, get, put and unlock. {state}")
    results.save("locks", ["per second", *ways, "ratio"], rows, caption)


def run():
    with bench.running(cluster.MartletCluster) as nodes:
        measure_contention(nodes)
        with bench.running(cluster.EtcdCluster) as etcd:
            measure_locks(nodes, etcd)


if __name__ == "__main__":
    run()
