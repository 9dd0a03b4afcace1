"""The longest turn of an event loop while three nodes make the largest commits in one phase.

    make bench PARTS=turns

The gauges never fall, so each round starts a new cluster.
"""

import sys

import results
from harness import ROOT, Cluster

sys.path += [f"{ROOT}/Tests/EndToEnd/{name}" for name in ("endurance", "indexes", "transactions")]
import bulk_commits  # noqa: E402

CLIENTS = 12
COMMITS = {
    "10,000 keys of 300 bytes": bulk_commits.long_keys,
    "10,000 indexed rows that expire": bulk_commits.expiring_rows,
    "5,000 each of writes, comparisons and reads": bulk_commits.all_lists,
}


def measure(commit):
    with Cluster(3, options=["--cores", "1"]) as cluster:
        bulk_commits.run(cluster, commit, CLIENTS)
        nodes = cluster.serving()
        work = max(node.busy.measure() for node in nodes)
        return {"ms": 1000 * max(node.busy.longest for node in nodes), "work": work}


def run():
    lines = []
    for title, rounds in results.alternate("turn", measure, COMMITS).items():
        longest, work = (max(results.numbers(rounds, what)) for what in ("ms", "work"))
        lines.append([title, results.median(rounds, "ms"), longest, work])
    titles = ["longest turn, ms", "median round", "worst round", "work of the largest step"]
    results.save("turns", titles, lines)


if __name__ == "__main__":
    run()
