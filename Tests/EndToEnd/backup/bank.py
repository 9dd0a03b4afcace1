"""A bank whose receipts show whether a state has whole transactions."""

import contextlib
import http.client
import random
import threading

from backups import put
from harness import until, verdict

ACCOUNTS = [f"{side}/{number:02}" for side in ("a", "z") for number in range(10)]
BALANCE = 100


class Bank:
    """Clients that move money between accounts at both ends of the key space."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.stopped = threading.Event()
        # The keys that the acknowledged transfers have written besides the accounts.
        self.receipts = []
        self.threads = [threading.Thread(target=self.work, args=(n,)) for n in range(3)]
        put(cluster.nodes[0], "kv", {name.encode(): b"%d" % BALANCE for name in ACCOUNTS})

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopped.set()
        for thread in self.threads:
            thread.join()

    def work(self, client):
        for number in range(1_000_000):
            if self.stopped.is_set():
                return
            receipt, amount = f"receipts/{client}/{number}", random.randrange(1, 10)
            payer, payee = random.sample(ACCOUNTS, 2)
            ops = [
                {"op": "increment", "key": payer, "delta": -amount},
                {"op": "increment", "key": payee, "delta": amount},
                {"op": "put", "key": receipt, "value": f"{payer} {payee} {amount}"},
            ]
            # A killed node breaks its connections. Such a transfer may or may not be in a backup.
            with contextlib.suppress(OSError, http.client.HTTPException):
                node = random.choice(self.cluster.serving())
                if node.send("POST", "/v1/txn", {"then": ops}).status == 200:
                    self.receipts.append(("kv", receipt.encode()))

    def wait_for_transfers(self):
        count = len(self.receipts) + 20
        until(lambda: len(self.receipts) >= count, "transfers")
        return set(self.receipts)


@verdict()
def require_balanced(values):
    """Each balance is the sum of the receipts."""
    balances = dict.fromkeys(ACCOUNTS, BALANCE)
    for (_, key), value in values.items():
        if key.startswith(b"receipts/"):
            payer, payee, amount = value.decode().split()
            balances[payer] -= int(amount)
            balances[payee] += int(amount)
    assert balances == {name: int(values["kv", name.encode()]) for name in ACCOUNTS}
