"""Sends requests at and around the documented limits to three nodes with regions.

Whatever the request, no node ends, no election happens, /livez answers, and the response is a
success or a problem that says what is wrong. After each case a transaction across regions commits,
and in the end no lock is left. The seed chooses the order of the cases, their variants and the node
of each request. Other load on the machine can cause elections, so a strict run needs it alone.
"""

import argparse
import http.client
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from random import Random

import limit_cases
from harness import CORES, WAIT_SECONDS, Cluster, Failure, patience, require, until
from harness.busy import require_bounded_work

# Several election timeouts: the other stores would long have given this one up.
LIVEZ_SECONDS = patience(5)


class Trial:
    """Sends the requests of the cases, and checks what holds for every response."""

    def __init__(self, nodes, seed, is_strict):
        self.is_strict = is_strict
        self.nodes = nodes
        self.seed = seed
        self.random = Random(seed)
        self.limits = nodes[0].get("/v1/limits")
        self.seconds = min(WAIT_SECONDS // 2, self.limits["request_timeout_seconds"])
        self.request_count = 0

    def around(self, name, refusal):
        """The values below, at and above a limit, each with the code that refuses it, or None."""
        limit = self.limits[name]
        return [(limit - 1, None), (limit, None), (limit + 1, refusal)]

    def new_key(self):
        return f"draft/{self.random.choice('by')}/{self.random.getrandbits(64):016x}/"

    def idempotency_key(self):
        return {"Idempotency-Key": f"{self.random.getrandbits(64):016x}"}

    def version(self):
        return self.expect(None, "GET", "/v1/version").json()["version"]

    def send(self, method, path, body=None, headers=None, node=None, may_time_out=False):
        """Requires a success or a clear refusal."""
        node = node or self.random.choice(self.nodes)
        headers = {"Request-Timeout": str(self.seconds), **(headers or {})}
        what = f"{method} {path[:100]} {str(body)[:300] if body else ''} to {node}"
        self.request_count += 1
        with node.connect() as client:

            def attempt():
                response = client.send(method, path, body, headers)
                may_repeat = response.status == 503 and response.json()["retry"] == "same_request"
                return None if may_repeat and not self.is_strict else response

            try:
                response = until(attempt, what)
            except (OSError, http.client.HTTPException) as error:
                raise Failure(f"{what} got no response: {error!r}") from error
        problems = []
        if response.status >= 300:
            require(response.code, f"{what} got no problem: {response}")
            problems = [response.json()]
        elif path.partition("?")[0].endswith("/batch"):
            problems = [each["error"] for each in response.json()["results"] if not each["ok"]]
        for problem in problems:
            is_timeout = may_time_out and problem["status"] == 504
            is_clear = (problem["status"] < 500 or is_timeout) and problem["detail"]
            require(is_clear, f"{what} got {problem}")
        return response

    def expect(self, refusal, method, path, body=None, headers=None):
        """Requires the problem code `refusal`, or a success if it is None."""
        node = self.random.choice(self.nodes)

        def attempt():
            response = self.send(method, path, body, headers, node)
            return None if response.code == "overloaded" else response

        response = until(attempt, f"room for {method} {path[:100]}")
        require(
            response.code == refusal,
            f"{method} {path[:100]} got {response} instead of {refusal or 'a success'}",
        )
        return response

    def hurry(self, method, path, body=None, headers=None, node=None, seconds=1):
        """Sends a valid request that may take minutes, with a timeout that it may exceed."""
        headers = {"Request-Timeout": str(seconds), **(headers or {})}
        response = self.send(method, path, body, headers, node, may_time_out=True)
        require(response.status != 400, f"{method} {path} is not valid: {response}")

    def at_once(self, node, paths):
        with ThreadPoolExecutor(len(paths)) as pool:
            list(pool.map(lambda path: self.send("GET", path, node=node), paths))


class Elections:
    """Tells elections from the transfers with which stores balance their leaders."""

    def __init__(self, nodes):
        self.nodes = nodes
        # In this order, a transfer that happens in between counts as a transfer.
        self.transfers = self.count_transfers()
        self.terms = self.read_terms()

    def count_transfers(self):
        names = "martlet_raft_leaders_balanced_total", "martlet_raft_leads_offered_total"
        return sum(node.metric(name) for node in self.nodes for name in names)

    def read_terms(self):
        terms = {}
        views = [node.get("/v1/regions?limit=1000")["regions"] for node in self.nodes]
        for region in (region for view in views for region in view):
            terms[region["region_id"]] = max(region["term"], terms.get(region["region_id"], 0))
        return terms

    def require_none(self):
        terms = self.read_terms()
        transfers = self.count_transfers() - self.transfers
        require(
            sum(terms[region] - term for region, term in self.terms.items()) <= transfers,
            f"an election: the terms {self.terms} became {terms} with {transfers:.0f} transfers",
        )


def watch_liveness(node, stop, seconds):
    while not stop.wait(0.1):
        # New connections reach all event loops.
        with node.connect(timeout=seconds) as client:
            try:
                response = client.send("GET", "/livez")
            except (OSError, http.client.HTTPException) as error:
                raise Failure(f"/livez of {node}: {error!r}") from error
        require(response.status == 200, f"/livez of {node}: {response}")


def run_cases(trial, cases, watchers):
    elections = Elections(trial.nodes)
    transfer = {"then": [limit_cases.put(limit_cases.draft(number)) for number in (0, 1)]}
    # The cases that have raised the largest step of a node.
    steps = {}

    def measure_steps(cause):
        before = {node: node.busy.largest_work for node in trial.nodes}
        raised = [node for node in trial.nodes if node.busy.measure() > before[node]]
        steps[cause] = max((node.busy.largest_work for node in raised), default=0)

    if trial.is_strict:
        measure_steps("the preparation")
    for case in cases:
        began = time.monotonic()
        print(f"  {case.__name__}", end="", flush=True)
        try:
            # Each case has its own random numbers, so that --case repeats it exactly.
            trial.random.seed(f"{trial.seed} {case.__name__}")
            case(trial)
            trial.expect(None, "POST", "/v1/txn", transfer)
        finally:
            print(f": {time.monotonic() - began:.1f} s", flush=True)
        for watcher in watchers:
            if watcher.done():
                watcher.result()
        if trial.is_strict:
            elections.require_none()
            measure_steps(case.__name__)
    until(lambda: not trial.expect(None, "GET", "/v1/locks").json()["locks"], "the last lock")
    if trial.is_strict:
        elections.require_none()
        measure_steps("the release of the last locks")
        require_bounded_work(steps)


def run(seed, names, is_strict=True):
    """Unless it is strict, a run allows large steps and elections, and waits for their end."""
    cases = [case for case in limit_cases.CASES if not names or case.__name__ in names]
    Random(seed).shuffle(cases)
    options = [*CORES, "--cache-size", "256MiB"]
    with Cluster(3, options=options) as cluster:
        cluster.divide(limit_cases.SPLITS, limit_cases.SPLITS)
        nodes = cluster.nodes
        trial, stop = Trial(nodes, seed, is_strict), threading.Event()
        limit_cases.load_fixture(nodes[0], trial.limits)
        seconds = LIVEZ_SECONDS if is_strict else WAIT_SECONDS
        with ThreadPoolExecutor(len(nodes)) as pool:
            watchers = [pool.submit(watch_liveness, node, stop, seconds) for node in nodes]
            try:
                run_cases(trial, cases, watchers)
            finally:
                stop.set()
        for watcher in watchers:
            watcher.result()
    print(f"  {trial.request_count} requests, no node ended{', no election' * is_strict}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=1, help="how many seeds, one cluster each")
    names = [case.__name__ for case in limit_cases.CASES]
    parser.add_argument("--case", action="append", choices=names, help="run only these cases")
    options = parser.parse_args()
    for seed in range(options.seed, options.seed + options.seeds):
        print(f"Requests at the limits, seed {seed}", flush=True)
        try:
            run(seed, options.case)
        except Failure as failure:
            sys.exit(f"error: {failure}\nRepeat it with --seed {seed}")


if __name__ == "__main__":
    main()
