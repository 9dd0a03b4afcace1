# Compares the watches of three nodes with those of three members of etcd, which is asked over gRPC.
#
#   make bench PARTS=watches
#
# One program, http2_load.cpp, generates the load for both. Each watch is an HTTP/2 stream, with 100
# on a connection. Values have 100 bytes, and requests go to the leader.
import bench
import cluster
import http2
import peers
import results
import splitting
from results import MANY_ROWS, SECONDS

# A tenth of the keys change, in transactions of 100 keys: etcd resumes 1,000 revisions at a time.
CHANGES = max(1, MANY_ROWS // 1000) * 100
REGIONS = 100


def generate(server, mode, **options):
    return http2.generate(server, mode, **options)[0]


def version(server):
    client = peers.Client(server.port)
    if server.name == "etcd":
        return client.call("POST", "/v3/kv/range", {"key": peers.b64("x")})["header"]["revision"]
    return client.call("GET", "/v1/version")["version"]


def latency(server, seconds=SECONDS):
    load = {"rate": 1000, "keys": 10_000, "seconds": seconds}
    return generate(server, "latency", prefix="l/", watches=1, **load)


def measure_latency(servers):
    with bench.running(splitting.Versioned, 100) as divided:
        divided.divide([f"l/{number * 10_000 // REGIONS:07}" for number in range(1, REGIONS)])
        divided.await_leaders(REGIONS, divided.ports)
        subjects = servers | {f"{REGIONS} regions": divided}
        # The first watch makes a cluster index its changes.
        for server in subjects.values():
            latency(server, seconds=1)
        one, etcd, many = results.alternate("p99", latency, subjects).values()
    title = "p99 from a put to its watch"
    yield results.row(f"{title}, ms", one, etcd)
    yield results.row(f"{title} of {REGIONS} regions, ms", many, etcd)


def fan_out(server):
    return generate(server, "fan-out", prefix="f/", watches=1000, seconds=SECONDS, depth=16)


def prepare_resumption(server):
    generate(server, "fill", prefix="h/", count=10 * CHANGES, step=1, depth=8)
    since = version(server)
    generate(server, "fill", prefix="h/", count=CHANGES, step=10, depth=4)
    return lambda: generate(server, "resume", prefix="h/", watches=1, since=since, count=CHANGES)


def main():
    with bench.running(cluster.MartletCluster) as nodes, bench.running(cluster.EtcdCluster) as etcd:
        servers = {"Martlet": nodes, "etcd": etcd}
        rows = list(measure_latency(servers))
        rows.append(results.compare("events/s to 1,000 watches of one prefix", fan_out, servers))
        rows.append(results.compare(
            f"resuming {CHANGES:,} changes among {10 * CHANGES:,} keys, ms", results.repeat,
            {name: prepare_resumption(server) for name, server in servers.items()}))
    caption = "The latencies are those at 1,000 puts per second."
    results.save("watches", ["three nodes", *servers, "ratio"], rows, caption)


if __name__ == "__main__":
    main()
