# The server's CPU time per request with TLS, compared with cleartext and with nghttpd.
#
#   make bench PARTS=tls
#
# Servers are pinned to one processor and the load generator to another, because TLS costs the
# client as much as the server. Each round has a random order. All servers use one thread and the
# same curve for handshakes.
import glob
import os
import random
import re
import shutil
import statistics
import subprocess
import tempfile

import bench
import peers
import results

ROUNDS = bench.ROUNDS
SECONDS = 1
HANDSHAKES = 300
BIG = 1 << 20
URL = "/v1/raw/kv/"

# name: title, options of h2load, key, its bytes
LOADS = {
    "many": ("GET, 16 connections × 32 streams", ["-c16", "-m32"], "small", 100),
    "one": ("GET, 64 connections × 1 stream", ["-c64", "-m1"], "small", 100),
    "big": ("GET of 1 MiB, 4 connections × 4 streams", ["-c4", "-m4"], "big", BIG),
    "handshake": ("TLS 1.3 handshake and one GET",
                  [f"-c{HANDSHAKES}", f"-n{HANDSHAKES}", "--groups=P-256"], "small", 100),
}


class Tied:
    """A server on the first processor, with one small value and one big one."""

    def __init__(self, name, work, port, command, scheme):
        self.name = name
        self.url = f"{scheme}://127.0.0.1:{port}"
        with open(os.path.join(work, name + ".log"), "wb") as log:
            self.process = subprocess.Popen(
                ["taskset", "-c", "0", *command], stdout=log, stderr=log)

    def processor_seconds(self):
        threads = glob.glob(f"/proc/{self.process.pid}/task/*/schedstat")
        return sum(int(open(thread).read().split()[0]) for thread in threads) / 1e9

    def cost(self, load):
        """Processor time of one request, in microseconds."""
        _, options, key, _ = LOADS[load]
        lasts = [] if load == "handshake" else [f"-D{SECONDS}"]
        before = self.processor_seconds()
        said = subprocess.run(
            ["taskset", "-c", "1", "h2load", "-t1", *options, *lasts, self.url + URL + key],
            capture_output=True, text=True, timeout=60).stdout
        spent = self.processor_seconds() - before
        done = re.search(r"status codes: (\d+) 2xx", said)
        if not done or int(done.group(1)) == 0:
            raise RuntimeError(f"h2load against {self.name} said: {said}")
        return spent / int(done.group(1)) * 1e6


def certificate(work):
    files = [os.path.join(work, name) for name in ("key.pem", "certificate.pem")]
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
         "-nodes", "-days", "2", "-subj", "/CN=localhost", "-addext",
         "subjectAltName=DNS:localhost,IP:127.0.0.1", "-keyout", files[0], "-out", files[1]],
        check=True, capture_output=True)
    return files


def start(work):
    key, chain = certificate(work)
    port = bench.PORT + 80

    def martlet(name, port, scheme, *options):
        node = peers.Node(
            os.path.join(work, name), "--cores", "1", "--log-level", "warning", *options, port=port)
        return Tied(name, work, port, node.command(), scheme)

    public = os.path.join(work, "public")
    os.makedirs(public + URL)
    for _, _, name, size in LOADS.values():
        with open(public + URL + name, "wb") as file:
            file.write(b"v" * size)
    return [
        martlet("clear", port, "http"),
        martlet("tls", port + 1, "https", "--tls-cert", chain, "--tls-key", key),
        Tied("nghttpd", work, port + 2, [
            peers.find("nghttpd"), "-n1", "-a", "127.0.0.1", "-d", public, str(port + 2), key,
            chain], "https"),
    ]


def fill(server):
    """Retries until the server accepts requests."""
    for _, _, key, size in LOADS.values():
        command = ["curl", "--silent", "--fail", "--insecure", "--retry", "50",
                   "--retry-connrefused", "--retry-delay", "0", "--retry-max-time", "10"]
        if server.name != "nghttpd":
            command += ["--request", "PUT", "--data-binary", "@-"]
        subprocess.run(
            command + [server.url + URL + key], input=b"v" * size, check=True,
            stdout=subprocess.DEVNULL)


def measure(servers):
    costs = {(load, server.name): [] for load in LOADS for server in servers}
    for _ in range(ROUNDS):
        for load in LOADS:
            for server in random.sample(servers, len(servers)):
                if load != "handshake" or server.name != "clear":
                    costs[load, server.name].append(server.cost(load))
    return costs


def report(costs):
    def cell(load, name):
        return statistics.median(costs[load, name]) if costs[load, name] else None

    results.save("tls", ["CPU time, µs", "cleartext", "TLS", "nghttpd with TLS"], [
        [title, *(cell(load, name) for name in ("clear", "tls", "nghttpd"))]
        for load, (title, *_) in LOADS.items()])


def main():
    missing = [name for name in ("nghttpd", "h2load", "taskset", "openssl", "curl")
               if not peers.find(name)]
    if missing or os.cpu_count() < 2:
        print(f"TLS is not measured: {', '.join(missing) or 'a second processor'} is missing.")
        return
    work = tempfile.mkdtemp(prefix="tls-", dir=os.path.join(peers.ROOT, ".build"))
    servers = []
    try:
        servers = start(work)
        for server in servers:
            fill(server)
        report(measure(servers))
    finally:
        for server in servers:
            server.process.terminate()
        for server in servers:
            server.process.wait()
        shutil.rmtree(work, ignore_errors=True)


if __name__ == "__main__":
    main()
