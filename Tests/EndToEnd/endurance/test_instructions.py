"""The instructions per request, key or row, which no change may raise unnoticed.

Callgrind counts all threads of one node, without the kernel. `make test-instructions` prints the
counts. Valgrind emulates the same processor on all machines with AVX2, so the libraries choose the
same code there.
"""

import itertools
import json
import random
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from admin import Admin, right
from harness import PROGRAM, WAIT_SECONDS, Node, encode, until
from lockstep import send_groups

# Each limit is about 10 % above the count of a release build. Lower it after an improvement.
# Commits across regions get 20 %, because their second phases do not run in lockstep.
LIMITS = {
    "get": 49_000,
    "scan-row": 11_500,
    "put": 105_000,
    "two-keys": 213_000,
    "batch-key": 49_000,
    "two-regions": 790_000,
}
RATIOS_MAX = {
    # Relative to a region without an index. The aims are 1.01 and 1.25; the rest allows for noise.
    "beside-index": 1.04,
    "under-index": 1.3,
    # Relative to a secret in a head of the same size.
    "get-jwt": 1.15,
}
# First uses and work in the background only add, so the least count is the load's. A load that is
# above its limit gets further attempts.
ATTEMPTS_MIN, ATTEMPTS_MAX = 2, 8
KEYS, GROUP, SCAN_ROWS = 1000, 48, 50
VALUE = "v" * 100
ROW = encode({f"field{number}": f"some words {number:03}" for number in range(10)}).decode()
BATCHES = itertools.count()

pytestmark = [
    pytest.mark.long,
    pytest.mark.skipif(
        "avx2" not in Path("/proc/cpuinfo").read_text(), reason="the limits are for x86 with AVX2"
    ),
]


class CountedNode(Node):
    """A node under callgrind."""

    is_slowed = True

    def command(self):
        return [
            "valgrind", "--quiet", "--tool=callgrind", "--fair-sched=yes", "--instr-atstart=no",
            f"--callgrind-out-file={self.folder}/counts", f"--vgdb-prefix={self.folder}/vgdb",
            *super().command(),
        ]  # fmt: skip

    def control(self, *words):
        # Containers may forbid ptrace. Without it, valgrind looks for commands only while the node
        # is working, so requests wake the node.
        options = [f"--vgdb-prefix={self.folder}/vgdb", "--max-invoke-ms=0"]
        with subprocess.Popen(["vgdb", *options, *words], stderr=subprocess.PIPE) as vgdb:
            try:
                until(lambda: self.is_ready() and vgdb.poll() is not None, f"callgrind's {words}")
            finally:
                vgdb.kill()
            assert vgdb.returncode == 0, vgdb.stderr.read()

    def count(self, load):
        """Returns the instructions per unit, and the file with their profile."""
        self.control("zero")
        units = load(self)
        self.control("dump")
        profile = max(self.folder.glob("counts.*"), key=lambda path: int(path.suffix[1:]))
        return int(re.search(r"(?m)^totals: (\d+)", profile.read_text())[1]) // units, profile


def keys(prefix):
    return [f"{prefix}{number:08}" for number in range(KEYS)]


def puts(names, value=VALUE):
    return [{"op": "put", "key": name, "value": value} for name in names]


def in_groups(request, mark, groups, size=GROUP, units=1):
    """A load on scattered keys. The response contains `mark` once for each of its units."""
    numbers = random.Random(1).sample(range(KEYS - SCAN_ROWS), groups * size)
    requests = [[request(f"{n:08}") for n in numbers[first::groups]] for first in range(groups)]

    def load(node):
        found = send_groups(node, requests).count(mark.encode())
        assert found == len(numbers) * units
        return found

    return load


def transactions(prefixes, groups):
    def request(digits):
        names = [prefix + digits for prefix in prefixes]
        compare = [{"key": name, "exists": True} for name in names]
        return "POST", "/v1/txn", json.dumps({"compare": compare, "then": puts(names)})

    return in_groups(request, '"succeeded":true', groups)


def scan(digits):
    return "GET", f"/v1/scan?start=c{digits}&limit={SCAN_ROWS}", ""


def batch(node):
    operations = puts(keys(f"d{next(BATCHES):02}/"), ROW)
    assert node.succeed("POST", "/v1/batch", {"ops": operations})["failed"] == 0
    return KEYS


LOADS = {
    "get": in_groups(lambda digits: ("GET", f"/v1/kv/a{digits}", ""), VALUE, groups=19),
    "scan-row": in_groups(scan, '"key"', groups=8, size=8, units=SCAN_ROWS),
    "put": in_groups(lambda digits: ("PUT", f"/v1/kv/a{digits}", VALUE), '"version"', groups=10),
    "two-keys": transactions("ab", groups=5),
    "batch-key": batch,
    "two-regions": transactions("az", groups=2),
}


@pytest.fixture(scope="module")
def counted(tmp_path_factory):
    assert shutil.which("valgrind"), "valgrind is missing. Run `make test-instructions`."
    folder = tmp_path_factory.mktemp("instructions")
    # Valgrind would take minutes to read the debug information.
    program = folder / "martlet"
    subprocess.run(["objcopy", "--strip-debug", PROGRAM, program], check=True, timeout=WAIT_SECONDS)
    # On a slow machine, ordinary requests would go to the slow log, and that would be counted.
    options = ["--cores", "1", "--cache-size", "1GiB", "--slow-request", "60s"]
    with CountedNode(folder, *options, program=program) as node:
        for prefix, value in {"a": VALUE, "b": VALUE, "c": ROW, "z": VALUE}.items():
            node.succeed("POST", "/v1/txn", {"then": puts(keys(prefix), value)})
        node.control("instrumentation", "on")
        yield node
    program.unlink()


@pytest.mark.parametrize("name", LOADS)
def test_load_stays_within_its_limit(counted, name):
    if name == "two-regions":
        counted.succeed("POST", "/v1/regions/1/split", {"space": "kv", "key": "m"})
        counted.get("/v1/count")
    counts = [counted.count(LOADS[name]) for _ in range(ATTEMPTS_MIN)]
    while min(counts)[0] > LIMITS[name] and len(counts) < ATTEMPTS_MAX:
        counts.append(counted.count(LOADS[name]))
    least, profile = min(counts)
    print(f"\n{name:12} {least:9,} instructions, limit {LIMITS[name]:9,} ", end="")
    assert 0 < least <= LIMITS[name], f"Find the new work with `callgrind_annotate {profile}`."


def check_ratios(counted, loads):
    """Compares the other loads with the first."""
    base, *others = loads
    counts = {name: [] for name in loads}
    for attempt in range(1, ATTEMPTS_MAX + 1):
        for name, load in loads.items():
            counts[name].append(counted.count(load))
        ratios = {name: min(each)[0] / min(counts[base])[0] for name, each in counts.items()}
        excess = [min(counts[name])[1] for name in others if ratios[name] > RATIOS_MAX[name]]
        if attempt > ATTEMPTS_MIN and not excess:
            break
    for name, ratio in ratios.items():
        print(f"\n{name:12} {min(counts[name])[0]:9,} instructions, {ratio:.3f} times ", end="")
    assert not excess, f"Find the new work with `callgrind_annotate {excess[0]}`."


def rows_under(prefix):
    def request(digits):
        return "PUT", f"/v1/kv/{prefix}{digits}", ROW.replace("words 005", f"-{digits}")

    return in_groups(request, '"version"', groups=10)


def test_index_adds_little_to_a_put(counted):
    # One region has n and the indexed o, and another has p. Neither issues timestamps itself.
    for border in "pq":
        counted.succeed("POST", "/v1/regions/1/split", {"space": "kv", "key": border})
    index = {"prefix": "o", "columns": [{"name": "field5", "type": "text"}]}
    counted.succeed("PUT", "/v1/indexes/words", index)
    until(lambda: counted.get("/v1/indexes/words")["state"] == "ready", "the index is built")
    prefixes = {"put-row": "p", "beside-index": "n", "under-index": "o"}
    check_ratios(counted, {name: rows_under(prefix) for name, prefix in prefixes.items()})


def gets_with(headers):
    return in_groups(lambda digits: ("GET", f"/v1/kv/a/{digits}", "", headers), VALUE, groups=10)


# It is the last test, because the node needs tokens afterwards.
def test_known_jwt_adds_little_to_a_get(counted, issuer):
    counted.succeed("POST", "/v1/txn", {"then": puts(keys("a/"))})
    admin = Admin(counted)
    secret = admin.create("app", right("kv", "a/"))
    admin.create("users", right("kv", "{sub}/"), jwt=issuer.rule(jwks=issuer.jwks()))
    jwt = issuer.sign("a", expires_in=3600, padding="p" * 380)
    assert 1024 <= len(jwt) < 1050
    heads = {
        "get-secret": {"authorization": f"Bearer {secret}", "p": "p" * (len(jwt) - len(secret))},
        "get-jwt": {"authorization": f"Bearer {jwt}"},
    }
    check_ratios(counted, {name: gets_with(headers) for name, headers in heads.items()})
