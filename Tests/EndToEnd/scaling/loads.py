"""Clients that send each request to a random node, and check every response.

They repeat nothing, so that each failure is seen. A request may fail only while a test has
declared a fault, and then only in a way that the contract allows.
"""

import contextlib
import hashlib
import http.client
import itertools
import random
import threading
import time

from harness import Failure, guarantee, patience, require, target

ACCOUNTS = [f"account/{number:02}" for number in range(40)]
BALANCE = 1000
KEYS_PER_REGION = 100
# Half of the largest request.
BATCH_BYTES = 8 << 20
# The pause of each client between two requests. The nodes share two cores with the clients.
PAUSE_SECONDS = 0.02
REQUEST_SECONDS = patience(10)
CONFLICTS = ("txn_conflict", "txn_aborted")
OUTAGES = (429, 503, 504, 507)


def scan(node, path, prefix):
    """All keys with a prefix, and their values."""
    page = node.get(target(path, prefix=prefix, limit=1000))
    entries = page["entries"]
    while "next_cursor" in page:
        page = node.get(target(path, cursor=page["next_cursor"], limit=1000))
        entries += page["entries"]
    return {entry["key"]: entry["value"] for entry in entries}


class Ballast:
    """Raw keys that give the regions their size. No compression makes their values much smaller."""

    def __init__(self, regions, value_bytes=4096):
        self.regions = regions
        self.value_bytes = value_bytes

    @staticmethod
    def border(region):
        return f"data/{region:03}/"

    def entries(self, region):
        keys = (f"{self.border(region)}{number:03}" for number in range(KEYS_PER_REGION))
        size = self.value_bytes // 2
        return {key: hashlib.shake_128(key.encode()).hexdigest(size) for key in keys}

    def divide(self, cluster):
        for region in range(1, self.regions):
            cluster.split(self.border(region))

    def write(self, cluster):
        for region in range(self.regions):
            ops = [{"op": "put", "key": k, "value": v} for k, v in self.entries(region).items()]
            count = max(1, BATCH_BYTES // self.value_bytes)
            for first in range(0, len(ops), count):
                batch = {"ops": ops[first : first + count]}
                results = cluster.succeed("POST", "/v1/raw/batch", batch)["results"]
                require(all(each["ok"] for each in results), str(results)[:400])

    def check(self, cluster, lost=()):
        for region, node in zip(range(self.regions), itertools.cycle(cluster.serving())):
            found = scan(node, "/v1/raw/scan", self.border(region))
            expected = {} if region in lost else self.entries(region)
            guarantee(found == expected, f"{self.border(region)} differs on {node.name}")


class Bank:
    """Transfers across regions. Each writes a receipt, from which the balances follow."""

    borders = ["account/", *ACCOUNTS[10::10], "receipt/"]

    def __init__(self):
        self.numbers = itertools.count()
        self.acknowledged = set()
        self.refused = set()

    def prepare(self, cluster):
        ops = [{"op": "put", "key": key, "value": str(BALANCE)} for key in ACCOUNTS]
        cluster.succeed("POST", "/v1/txn", {"then": ops})

    def step(self, send):
        if random.random() < 0.2:
            return self.audit(send)
        payer, payee = random.sample(ACCOUNTS, 2)
        amount = random.randint(1, 100)
        version = send("GET", "/v1/version").json()["version"]
        receipt = f"receipt/{next(self.numbers):08}"
        values = {receipt: f"{payer} {payee} {amount}"}
        for key, change in ((payer, -amount), (payee, amount)):
            values[key] = int(send("GET", f"/v1/kv/{key}?at={version}").body) + change
        ops = [{"op": "put", "key": key, "value": str(value)} for key, value in values.items()]
        response = send("POST", "/v1/commit", {"read_version": version, "ops": ops}, CONFLICTS)
        (self.refused if response.code else self.acknowledged).add(receipt)

    def audit(self, send):
        page = send("GET", "/v1/scan?prefix=account/").json()
        balances = [int(entry["value"]) for entry in page["entries"]]
        guarantee(len(balances) == len(ACCOUNTS), f"accounts are missing: {page}")
        guarantee(sum(balances) == BALANCE * len(ACCOUNTS), f"the total is wrong: {page}")

    def check(self, node):
        # One scan reads one version, also if a transfer with an unknown outcome commits late.
        found = scan(node, "/v1/scan", "")
        receipts = {key: value for key, value in found.items() if key.startswith("receipt/")}
        guarantee(not (lost := self.acknowledged - set(receipts)), f"lost: {sorted(lost)}")
        guarantee(not (extra := self.refused & set(receipts)), f"refused but done: {sorted(extra)}")
        balances = dict.fromkeys(ACCOUNTS, BALANCE)
        for payer, payee, amount in map(str.split, receipts.values()):
            balances[payer] -= int(amount)
            balances[payee] += int(amount)
        guarantee({key: int(found[key]) for key in ACCOUNTS} == balances, "receipts and balances")


class Counter:
    """A key that clients increment and read. The values give the order of the operations.

    A history is linearizable if no operation returns less than one that ended before it began, no
    two increments return the same value, and no value exceeds the number of increments begun.
    """

    def __init__(self, key, space):
        self.key = key
        self.space = space
        self.lock = threading.Lock()
        self.begun = 0
        self.highest = 0
        self.sums = set()

    def prepare(self, cluster):
        cluster.succeed("PUT", f"{self.space}/kv/{self.key}", b"0")

    def step(self, send):
        is_increment = random.random() < 0.5
        with self.lock:
            floor = self.highest + is_increment
            self.begun += is_increment
        if is_increment and self.space == "/v1/raw":
            # Raw keys count with compare-and-swap, so that the load covers it too.
            value = floor
            body = {"key": self.key, "previous_value": str(value - 1), "value": str(value)}
            if not send("POST", "/v1/raw/cas", body).json()["swapped"]:
                return
        elif is_increment:
            response = send("POST", "/v1/increment", {"key": self.key, "delta": 1})
            value = int(response.json()["value"])
        else:
            is_follower = self.space == "/v1/raw" and random.random() < 0.5
            query = "?replica=follower" if is_follower else ""
            value = int(send("GET", f"{self.space}/kv/{self.key}{query}").body)
        with self.lock:
            guarantee(floor <= value <= self.begun, f"{self.key}: {value} after {floor}")
            if is_increment:
                guarantee(value not in self.sums, f"{self.key}: two increments returned {value}")
                self.sums.add(value)
            self.highest = max(self.highest, value)

    def check(self, node):
        value = int(scan(node, f"{self.space}/scan", self.key)[self.key])
        guarantee(self.highest <= value <= self.begun, f"{self.key}: {value}, not {self.highest}")


class Outage(Exception):
    """A request has failed during a declared fault."""


class Load:
    """Two clients of the bank and two of the counters, in regions of their own."""

    def __init__(self, cluster, ballast):
        self.cluster = cluster
        self.ballast = ballast
        self.counters = [
            Counter(f"{ballast.border(region)[:-1]}~count", "/v1/raw")
            for region in range(0, ballast.regions, 3)
        ]
        self.bank = Bank()
        self.counters += [Counter(f"{key}/count", "/v1") for key in ("a", "queue")]
        self.tasks = [*self.counters, self.bank]
        self.errors = []
        # Odd during a fault. A request may fail if the number was odd or changed meanwhile.
        self.faults = 0
        self.steps = []
        self.threads = []
        self.is_running = False

    def divide(self):
        self.ballast.divide(self.cluster)
        for key in Bank.borders:
            self.cluster.split(key, "kv")

    def prepare(self):
        self.ballast.write(self.cluster)
        for task in self.tasks:
            task.prepare(self.cluster)

    def start(self):
        tasks = [self.counters] * 2 + [[self.bank]] * 2
        self.is_running = True
        self.steps = [0] * len(tasks)
        self.threads = [threading.Thread(target=self.run, args=each) for each in enumerate(tasks)]
        for thread in self.threads:
            thread.start()
        self.wait_for_progress()

    def stop(self):
        self.is_running = False
        for thread in self.threads:
            thread.join()
        self.require_no_error()

    def require_no_error(self):
        require(not self.errors, "\n".join(self.errors))

    def wait_for_progress(self, steps=10):
        """Waits until each client has completed further steps."""
        goals = [count + steps for count in self.steps]

        def has_progressed():
            self.require_no_error()
            return all(count >= goal for count, goal in zip(self.steps, goals, strict=True))

        self.cluster.until(has_progressed, "the clients to make progress")

    @contextlib.contextmanager
    def fault(self):
        """Requests may fail within this block, and until the clients make progress again."""
        self.faults += 1
        yield
        self.wait_for_progress()
        self.faults += 1

    def check(self):
        """Stops the clients, and compares the data on every node with what they were told."""
        self.stop()
        self.ballast.check(self.cluster)
        for node in self.cluster.serving():
            for task in self.tasks:
                task.check(node)

    def run(self, index, tasks):
        clients = {}
        while self.is_running and len(self.errors) < 10:
            try:
                random.choice(tasks).step(lambda *request: self.send(clients, *request))
                self.steps[index] += 1
            except Outage:
                continue
            except Exception as error:
                self.errors.append(f"{time.strftime('%T', time.gmtime())} {error!r}")
        for client in clients.values():
            client.close()

    def send(self, clients, method, path, body=None, refusals=()):
        time.sleep(PAUSE_SECONDS)
        faults = self.faults
        if not (nodes := self.cluster.serving()):
            raise Outage
        node = random.choice(nodes)
        # A restarted node needs a new connection.
        if (life := (node, node.process)) not in clients:
            clients[life] = node.connect(timeout=2 * REQUEST_SECONDS)
        try:
            response = clients[life].send(
                method, path, body, {"Request-Timeout": str(REQUEST_SECONDS)}
            )
            if response.status < 300 or response.code in refusals:
                return response
            require(response.status in OUTAGES, f"{method} {path} on {node.name}: {response}")
        except (OSError, http.client.HTTPException) as error:
            response = repr(error)
        if faults % 2 or faults != self.faults:
            raise Outage
        raise Failure(f"{method} {path} on {node.name} failed without a fault: {response}")
