# Compares a node that has 10,000 tokens with one that has none, and with etcd and its users.
#
#   make bench-access                    five rounds of five seconds
#   make bench-access OPTIONS=--quick    three rounds of two seconds, 1,000 tokens
#
# The load is that of bench.py: wrk with HTTP/1.1 and 64 connections, raw keys, etcd's JSON gateway.
# The token and etcd's only user have a right to the prefix of the keys.
import argparse
import concurrent.futures
import datetime
import http.client
import json
import os
import shutil
import statistics
import tempfile
import time

import bench
import load
import peers
from peers import JSON, b64, key


def authorize(server, field):
    for request in server.requests.values():
        request.headers = {**request.headers, "Authorization": field}


class WithTokens(peers.Martlet):
    def enable(self, count):
        def create(name, terms, headers):
            body = json.dumps(terms).encode()
            answer = self.call("PUT", f"/v1/tokens/{name}", body, JSON | headers)
            return json.loads(answer)["secret"]

        def create_for(prefix):
            rights = [{"space": "raw", "prefix": prefix, "read": True, "write": True}]
            return create(prefix, {"rights": rights}, admin)

        admin = {"Authorization": "Bearer " + create("admin", {"role": "admin"}, {})}
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            list(pool.map(create_for, (f"other{number}" for number in range(count - 2))))
        self.field = "Bearer " + create_for("k")
        authorize(self, self.field)

    def first_read(self, link):
        exchange(link, "GET", f"/v1/raw/kv/{key(0)}", None, self.field)


class WithUsers(peers.Etcd):
    login = {"name": "shop", "password": "a password"}

    def enable(self):
        right = {"permType": "READWRITE", "key": b64("k"), "range_end": b64("l")}
        for path, body in [
            ("user/add", {"name": "root", "password": "a password"}),
            ("role/add", {"name": "root"}),
            ("user/grant", {"user": "root", "role": "root"}),
            ("user/add", self.login),
            ("role/add", {"name": "shop"}),
            ("role/grant", {"name": "shop", "perm": right}),
            ("user/grant", {"user": "shop", "role": "shop"}),
            ("enable", {}),
            ("authenticate", self.login),
        ]:
            answer = self.call("POST", f"/v3/auth/{path}", json.dumps(body).encode())
        authorize(self, json.loads(answer)["token"])

    def first_read(self, link):
        token = json.loads(exchange(link, "POST", "/v3/auth/authenticate", self.login))["token"]
        exchange(link, "POST", "/v3/kv/range", {"key": b64(key(0))}, token)


def exchange(link, method, target, body, field=None):
    headers = {"Authorization": field} if field else {}
    link.request(method, target, body and json.dumps(body), headers)
    response = link.getresponse()
    content = response.read()
    if response.status != 200:
        raise RuntimeError(f"{target}: {response.status} {content}")
    return content


def first_reads(server, seconds):
    """New connections per second, one after the other. Python limits the rate of Martlet."""
    began, count = time.monotonic(), 0
    while time.monotonic() - began < seconds and count < 5000:
        link = http.client.HTTPConnection("127.0.0.1", server.port, timeout=60)
        server.first_read(link)
        link.close()
        count += 1
    return count / (time.monotonic() - began)


def compare(title, servers, rounds, measure, targets):
    """Prints the medians, and the median ratios within a round. The order of servers alternates."""
    rates = {name: [] for name in servers}
    for number in range(rounds):
        for name in list(servers)[:: -1 if number % 2 else 1]:
            rates[name].append(measure(servers[name]))
    ratios = []
    for name, target in targets.items():
        each = [a / b for a, b in zip(rates["tokens"], rates[name], strict=True)]
        ratios.append(f"{statistics.median(each):.2f} × {name} (≥ {target})")
    cells = [bench.number(statistics.median(rates[name]) if name in rates else None)
             for name in ("tokens", "without", "etcd")]
    print(f"| {title} | {' | '.join(cells)} | {', '.join(ratios)} |", flush=True)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--quick", action="store_true")
    rounds, seconds, count = (3, 2, 1000) if parser.parse_args().quick else (5, 5, 10_000)
    os.makedirs(bench.FOLDER, exist_ok=True)
    work = tempfile.mkdtemp(dir=bench.FOLDER)
    servers = {
        "tokens": WithTokens(work, bench.PORT),
        "without": peers.Martlet(os.path.join(work, "without"), bench.PORT + 1),
        "etcd": WithUsers(work, bench.PORT),
    }
    try:
        for server in servers.values():
            server.start()
            server.fill()
        servers["tokens"].enable(count)
        servers["etcd"].enable()
        print(f"{datetime.date.today()}, {bench.machine()}; {bench.versions()}; one node each.\n")
        print(f"| per second | {count:,} tokens | without | etcd with a user | ratio (to reach) |")
        print("|---|---:|---:|---:|---|")
        for kind, target in (("get", 8), ("put", 3)):
            compare(
                kind.upper(), servers, rounds,
                lambda server, kind=kind: load.wrk(server, server.requests[kind], seconds)["rate"],
                {"without": 0.97, "etcd": target})
        both = {name: servers[name] for name in ("tokens", "etcd")}
        compare(
            "new connection, login and one GET", both, rounds,
            lambda server: first_reads(server, seconds / 2), {"etcd": 100})
    finally:
        for server in servers.values():
            server.stop()
        shutil.rmtree(work)


if __name__ == "__main__":
    main()
