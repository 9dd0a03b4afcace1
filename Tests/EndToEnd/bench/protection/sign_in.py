# Measures a caller with a known JWT, alone and beside 64 clients with invalid JWTs.
#
#   make bench PARTS=sign-in
#
# The target: the p99 at most doubles. A wrong signature is the most costly refusal, and an unknown
# issuer the cheapest. The clients never pause. They stand for other machines, so they get the
# processor only when the node and the measured client leave it.
import contextlib
import statistics
import subprocess
import time

import results
from harness import Client, Cluster, require, until
from peers import find
from results import SECONDS
from signin.issuer import Issuer

CLIENTS = 64
# The measured client sends on a schedule, so that a stall counts for each request that it delays.
RATE = 500
SCRIPT = """
local jwt, count = "%s", 0
request = function()
  count = count + %d
  local forged = jwt:sub(1, -21) .. string.format("%%010d", count) .. jwt:sub(-10)
  return wrk.format("GET", "/v1/kv/u/own", {Authorization = "Bearer " .. forged})
end
"""


@contextlib.contextmanager
def strangers(node, script):
    path = node.folder / "strangers.lua"
    path.write_text(script)
    command = [find("wrk"), "-t1", f"-c{CLIENTS}", f"-d{SECONDS + 300}s", "-s", path, node.url]
    before = verifications(node)
    with subprocess.Popen(["chrt", "--idle", "0", *command], stdout=subprocess.DEVNULL) as load:
        try:
            until(lambda: verifications(node) > before + CLIENTS, "the first refusals")
            yield
            require(load.poll() is None, "wrk has ended early")
        finally:
            load.kill()


def verifications(node):
    return node.metric("martlet_jwt_verifications_total")


def measure(node, client, script):
    with strangers(node, script) if script else contextlib.nullcontext():
        before, start, times = verifications(node), time.monotonic(), []
        for number in range(RATE * SECONDS):
            due = start + number / RATE
            time.sleep(max(0, due - time.monotonic()))
            response = client.send("GET", "/v1/kv/u/own")
            require(response.status == 200, f"GET: {response}")
            times.append(1000 * (time.monotonic() - due))
        rate = (verifications(node) - before) / (time.monotonic() - start)
    return {"p99": statistics.quantiles(times, n=100)[98], "rate": rate}


def main():
    with Issuer() as issuer, Cluster(1, tokens=True, options=[]) as cluster:
        node, jwt = cluster[0], issuer.sign("u", expires_in=86_400)
        rights = [{"space": "kv", "prefix": "{sub}/", "read": True, "write": True}]
        node.succeed("PUT", "/v1/tokens/users", {"rights": rights, "jwt": issuer.rule()})
        scripts = {
            "none": None,
            "all different": SCRIPT % (jwt, 1),
            "all equal": SCRIPT % (jwt, 0),
            "of an unknown issuer": SCRIPT % (issuer.sign("u", iss="https://other.example"), 1),
        }
        with Client(node.url, jwt) as client:
            client.succeed("PUT", "/v1/kv/u/own", b"1")
            rounds = results.alternate("p99", lambda script: measure(node, client, script), scripts)
    rows = [
        [name, results.median(each), results.median(each, "p99"),
         results.ratio(each, rounds["none"], "p99")]
        for name, each in rounds.items()
    ]
    titles = [f"invalid JWTs of {CLIENTS} clients", "verifications/s", "GET p99, ms", "ratio"]
    results.save("sign-in", titles, rows)


if __name__ == "__main__":
    main()
