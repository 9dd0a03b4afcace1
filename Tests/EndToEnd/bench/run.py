# Runs the parts of `make bench`, each in a process of its own, so that a failure costs one part.
#
#   make bench                      all parts; forgets the results of the previous run
#   make bench PARTS="tls across"   repeats some parts, and keeps the results of the others
#   make bench-docs                 writes the results into the manual and README.md
#
# ROUNDS and SECONDS set the length of each measurement. ROWS sets the size of the data that is
# resumed, backed up, queried, copied and merged, and that of YCSB. FLUSHES sets the length of the
# load before a steady state, and 0 skips it. ONLY selects measurements of the parts whose scripts
# say so. Each choice of these has its own results, so give `make bench-docs` the same.
#
# ETCD replaces the newest etcd of PATH, of Debian's unstable suite and of conda-forge. MONGOD
# replaces conda-forge's MongoDB, without which that column stays empty. BENCH_PORT is the first of
# 200 ports. `make bench-fill` writes the rows of YCSB in advance. They take about 4 GB in
# .build/bench/ycsb, twice as much during a run, and are written again for a changed program.
import contextlib
import datetime
import json
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import bench
import newest_etcd
import results
from harness import PROGRAM, ROOT, patience
from results import ROUNDS, ROWS, SECONDS

SUITES = ROOT / "Tests/EndToEnd"
# The script of each part, and the number of measurements in one of its rounds.
PARTS = {
    "node": ("bench/bench.py", 14),
    "builds": ("bench/builds.py", 2),
    "ycsb": ("bench/mongodb/ycsb.py", 40),
    "indexes": ("bench/mongodb/indexes.py", 40),
    "conditions": ("bench/mongodb/conditions.py", 60),
    "across": ("bench/across.py", 45),
    "idempotency": ("bench/clusters/idempotency.py", 6),
    "merges": ("bench/clusters/merges.py", 40),
    "distance": ("bench/clusters/distance.py", 28),
    "locks": ("bench/clusters/locks.py", 7),
    "failover": ("bench/failover.py", 2),
    "turns": ("bench/clusters/turns.py", 6),
    "tls": ("bench/tls.py", 2),
    "tokens": ("bench/protection/tokens.py", 4),
    "tenants": ("bench/protection/tenants.py", 12),
    "sign-in": ("bench/protection/sign_in.py", 5),
    "encryption": ("bench/protection/encryption.py", 4),
    "watches": ("bench/clusters/watches.py", 7),
    "backup": ("backup/bench.py", 4),
    "archive": ("backup/bench_archive.py", 12),
    "queries": ("package/bench_queries.py", 5),
    "sql": ("postgres/bench.py", 10),
    "scaling": ("scaling/bench.py", 3),
}


def run_part(name):
    """Returns why the part failed, or nothing. Its servers end with it."""
    script, measurements = PARTS[name]
    # Only a part that hangs reaches this limit.
    seconds = patience(400 + ROUNDS * (2 * measurements * SECONDS + ROWS // 5000))
    pythons = {"queries": os.environ.get("BENCH_PYTHON"), "sign-in": ROOT / ".venv/bin/python"}
    python = pythons.get(name, sys.executable)
    sandbox = shlex.split(os.environ["BENCH_SANDBOX"]) if name == "sql" else []
    path = f"PYTHONPATH={SUITES}:{SUITES / 'bench'}:{ROOT / 'Sources/Python'}"
    process = subprocess.Popen(
        ["env", path, *sandbox, python, "-B", SUITES / script],
        stdin=subprocess.DEVNULL, start_new_session=True)
    try:
        status = process.wait(seconds)
        return f"it ended with status {status}" if status else None
    except subprocess.TimeoutExpired:
        return f"it took more than {seconds} s"
    finally:
        # An interrupt lets the part remove its data, and the sandbox end its servers.
        for how in (signal.SIGINT, signal.SIGKILL):
            with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
                os.killpg(process.pid, how)
                process.wait(30)


def main(names):
    if unknown := set(names) - set(PARTS):
        sys.exit(f"There is no part {', '.join(unknown)}. Choose from {', '.join(PARTS)}.")
    if not names and os.path.exists(results.FOLDER):
        shutil.rmtree(results.FOLDER)
    os.makedirs(results.FOLDER, exist_ok=True)
    for how in (signal.SIGINT, signal.SIGTERM):
        signal.signal(how, signal.default_int_handler)
    commit = subprocess.check_output([PROGRAM, "version"], text=True).split()[-1]
    kinds = {"release": "the plain build", "optimised": "the optimised build"}
    kind = kinds.get(PROGRAM.parent.name, "an unknown build")
    method = (f"`make bench ROUNDS={ROUNDS} SECONDS={SECONDS}` with {kind} of `{commit}` on "
              f"{datetime.date.today()}: {bench.machine()}; {bench.versions()}.")
    print(method, flush=True)
    (results.FOLDER / "method.json").write_text(json.dumps(method))
    failures = []
    for name in names or PARTS:
        start = time.monotonic()
        if reason := run_part(name):
            failures.append(f"The part {name} failed: {reason}. Repeat it with PARTS={name}.")
        bench.say(f"{name} took {time.monotonic() - start:.0f} s")
    sys.exit("\n".join(failures) or None)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as links:
        newest_etcd.put_first_in_path(Path(links))
        main(sys.argv[1:])
