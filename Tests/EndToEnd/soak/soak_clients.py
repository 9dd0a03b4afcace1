"""The clients that the soak test adds to those of the endurance test.

Each repeats a write until it knows the outcome, so `check` can expect exact values. It is called
when no client runs, for the cluster under test and again for the restored one.
"""

import contextlib
import http.client
import itertools
import threading
from collections.abc import Generator
from random import Random

import endurance
import martlet
from harness import WAIT_SECONDS, Client, Node, Response, require, until
from loads import scan
from workloads import ACCOUNTS, BALANCE, Request, new_key

Workload = Generator[Request, Response, None]
# The pause of a client with locks between two of its rounds.
PAUSE_SECONDS = 0.2
DOCUMENT = "document/shared"


class FailoverLoad(endurance.Load):
    """Also repeats a request whose node is dead."""

    def complete(self, request: Request, clients: list[Client], random: Random) -> Response:
        complete = super().complete

        def attempt() -> Response | None:
            try:
                return complete(request, clients, random)
            except (ConnectionError, http.client.HTTPException):
                self.repeated.append("no response")
                return None

        return until(attempt, f"a response to {request.method} {request.path}")


class Patches:
    """All clients increment the total of one document, and each a member of its own."""

    def __init__(self) -> None:
        self.counts: dict[str, int] = {}

    def __call__(self, index: int, _: Random) -> Workload:
        own = f"client{index}"
        steps = [{"op": "increment", "path": f"/{name}", "value": 1} for name in ("total", own)]
        path = f"/v1/kv/{DOCUMENT}?create=true&return_entry=true&encoding=json"
        for count in itertools.count(1):
            response = yield Request("PATCH", path, steps, new_key())
            found = response.json()["entry"]["value_json"]
            require(found[own] == count, f"patch {count} of {own} has left {found}")
            self.counts[own] = count

    def check(self, node: Node) -> None:
        expected = self.counts | {"total": sum(self.counts.values())}
        found = node.get(f"/v1/kv/{DOCUMENT}")
        require(found == expected, f"the document is {found} instead of {expected}")


class FullTenant:
    """Adds keys for ever, so that its quota soon refuses them."""

    prefix = "tenant/"
    quota_bytes = 64 << 10

    def __init__(self) -> None:
        self.accepted: dict[str, str] = {}
        self.refusals = 0

    def __call__(self, index: int, random: Random) -> Workload:
        for number in itertools.count():
            key, value = f"{self.prefix}{index}/{number:09}", random.randbytes(4096).hex()
            response = yield Request("PUT", f"/v1/kv/{key}", value, new_key(), ("quota_exceeded",))
            if response.code:
                self.refusals += 1
            else:
                self.accepted[key] = value

    def check(self, node: Node) -> None:
        count = len(self.accepted)
        require(0 < count < self.refusals, f"the quota took {count} and refused {self.refusals}")
        wrong = scan(node, "/v1/scan", self.prefix).items() ^ self.accepted.items()
        require(not wrong, f"lost, or stored although refused: {sorted(dict(wrong))}")


class Locks:
    """Increments by a read and a write, which lose an update unless a lock has one holder."""

    pair = ["locked/a", "locked/b"]
    fenced = "locked/fenced"

    def __init__(self) -> None:
        self.written: dict[str, list[int]] = {key: [] for key in [*self.pair, self.fenced]}

    def run(self, db: martlet.Client, stop: threading.Event) -> None:
        while not stop.wait(PAUSE_SECONDS):
            # The loss of a node or a leader may end a transaction or a lock without a write.
            with contextlib.suppress(martlet.Conflict, martlet.LockTimeout):
                self.increment_pair(db)
            with contextlib.suppress(martlet.LockLost):
                self.increment_fenced(db)

    def increment_pair(self, db: martlet.Client) -> None:
        with db.transaction() as tx:
            sums = {key: number_in(tx.get(key, lock=True)) + 1 for key in self.pair}
            tx.put_many({key: str(value) for key, value in sums.items()})
        for key, value in sums.items():
            self.written[key].append(value)

    def increment_fenced(self, db: martlet.Client) -> None:
        with db.lock("lock/fenced", ttl=10, wait=WAIT_SECONDS) as lock:
            value = number_in(db.get(self.fenced)) + 1
            if db.txn([lock.condition], [martlet.Put(self.fenced, str(value))]).succeeded:
                self.written[self.fenced].append(value)

    def check(self, node: Node) -> None:
        for key, values in self.written.items():
            last = node.get(f"/v1/kv/{key}")
            is_complete = sorted(values) == list(range(1, last + 1))
            require(is_complete, f"{key} is {last} after {len(values)} increments")


def number_in(entry: martlet.Entry | None) -> int:
    return int(entry.text) if entry else 0


class Mirror:
    """Keeps a copy of all keys with a watch, which must show whole commits, each once in order."""

    def __init__(self, db: martlet.Client) -> None:
        self.version = db.version()
        self.copy = lasting_keys(db, self.version)
        self.watch = db.watch(since=self.version)
        self.commits = self.patches = 0

    def run(self, stop: threading.Event) -> None:
        while not stop.is_set():
            self.advance()

    def advance(self) -> None:
        if not (commit := self.watch.poll(wait=1)):
            return
        require(commit.version >= self.version, f"{commit} follows {self.version}")
        self.version = commit.version
        self.commits += 1
        for change in commit.changes:
            if change.kind == "put" and not change.expires_at:
                self.copy[change.key] = change.value
            else:
                self.copy.pop(change.key, None)
            if change.key == DOCUMENT.encode():
                self.patches += 1
                require(change.json()["total"] == self.patches, f"patch {self.patches}: {commit}")
        total = sum(int(self.copy[key.encode()]) for key in ACCOUNTS)
        require(total == BALANCE * len(ACCOUNTS), f"the accounts have {total} after {commit}")

    def finish(self, db: martlet.Client) -> None:
        last = db.put("finished", "yes")
        until(lambda: self.advance() or b"finished" in self.copy, "the last commit", pause=0)
        require_equal(self.copy, lasting_keys(db, last), "the copy of the watch")


def lasting_keys(db: martlet.Client, at: int | None = None) -> dict[bytes, bytes]:
    """Keys with an expiry are left out, because a restore omits those that have expired since."""
    return {entry.key: entry.value for entry in db.scan(at=at) if not entry.expires_at}


def require_equal(found: dict[bytes, bytes], expected: dict[bytes, bytes], what: str) -> None:
    keys = sorted(dict(found.items() ^ expected.items()))
    require(not keys, f"{what} differs in {len(keys)} keys, such as {keys[:10]}")
