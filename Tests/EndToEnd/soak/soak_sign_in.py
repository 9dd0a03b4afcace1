"""The soak test's callers with JWTs, which expire all the time while their issuer changes keys."""

import threading
import time
from collections.abc import Callable
from functools import partial

import martlet
from admin import right
from harness import WAIT_SECONDS, Cluster, require
from signin.issuer import TOLERANCE, Issuer

# A JWT ends after the first time, and the service takes the next one after the second. The
# difference exceeds the ten seconds for which a JWT with a new key may get 503.
LIFETIME_SECONDS, RENEWAL_SECONDS = 25, 8
# The pause between two visitors, and the number of visitors between two changes of the keys.
PAUSE_SECONDS, VISITORS_PER_ROTATION = 0.5, 60
ALGORITHMS = ["RS256", "ES256", "EdDSA"]


class SignIn:
    """One service stays for the whole run, and each visitor comes only once."""

    def __init__(self, cluster: Cluster, urls: str, issuer: Issuer) -> None:
        self.issuer, self.signing = issuer, threading.RLock()
        self.connect = partial(martlet.Client, urls, timeout=WAIT_SECONDS)
        self.jwt, self.renewal_time = "", 0.0
        self.renewals = self.rotations = self.visitors = 0
        service = {"jwt": issuer.rule(claims={"sub": "service"}), "rights": [right("kv", "")]}
        visitors = {"jwt": issuer.rule(), "rights": [right("kv", "visitor/{sub}/")]}
        cluster.succeed("PUT", "/v1/tokens/service", service)
        cluster.succeed("PUT", "/v1/tokens/visitors", visitors)

    def sign(self, subject: str, seconds: int = LIFETIME_SECONDS) -> str:
        algorithm = ALGORITHMS[self.visitors % len(ALGORITHMS)]
        with self.signing:
            return self.issuer.sign(subject, alg=algorithm, expires_in=seconds - TOLERANCE)

    def jwt_of_service(self) -> str:
        with self.signing:
            if time.monotonic() >= self.renewal_time:
                self.jwt = self.sign("service")
                self.renewal_time = time.monotonic() + RENEWAL_SECONDS
                self.renewals += 1
            return self.jwt

    def run(self, stop: threading.Event) -> None:
        while not stop.wait(PAUSE_SECONDS):
            self.visitors += 1
            self.visit(f"v{self.visitors}", neighbour=f"v{self.visitors - 1}")
            if self.visitors % VISITORS_PER_ROTATION == 0:
                self.rotate()

    def visit(self, subject: str, neighbour: str) -> None:
        key = f"visitor/{subject}/name"
        with self.connect(token=partial(self.sign, subject)) as db:
            db.put(key, subject, ttl=2 * WAIT_SECONDS)
            entry = db.get(key)
            require(entry and entry.text == subject, f"{subject} reads {entry}")
            require_refusal(403, lambda: db.get(f"visitor/{neighbour}/name"))
        with self.connect(token=self.sign(subject, seconds=-2)) as db:
            require_refusal(401, lambda: db.get(key))

    def rotate(self) -> None:
        """Withdraws the keys before the current ones, whose JWTs have all expired."""
        with self.signing:
            self.issuer.published = self.issuer.published[-len(self.issuer.keys) :]
            self.issuer.rotate()
        self.rotations += 1


def require_refusal(status: int, request: Callable[[], object]) -> None:
    try:
        result = request()
    except martlet.AccessDenied as error:
        require(error.problem.get("status") == status, f"expected {status}, but got: {error}")
    else:
        require(False, f"a request returns {result} instead of {status}")
