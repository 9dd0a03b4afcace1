# Runs the parts of `make bench`, each in a process of its own, so that a failure costs one part.
#
#   make bench                      all parts; forgets the results of the previous run
#   make bench PARTS="tls across"   repeats some parts, and keeps the results of the others
#   make bench-docs                 writes the results into docs/performance.md and README.md
import contextlib
import datetime
import json
import os
import shutil
import signal
import subprocess
import sys
import time

import bench
import results

# The command of each part, and the seconds that it may take: once, and per second of each round.
# That is about twice what it needs.
PARTS = {
    "across": (["across.py"], 80, 50),
    "node": (["bench.py"], 60, 75),
    "cluster": (["cluster.py"], 30, 22),
    "failover": (["failover.py"], 40, 14),
    "contention": (["commits.py", "contention"], 20, 14),
    "locks": (["locks.py"], 60, 24),
    "tls": (["tls.py"], 20, 20),
}


def run_part(name):
    """Returns why the part failed, or nothing. Its servers end with it."""
    (script, *arguments), once, each = PARTS[name]
    seconds = once + each * bench.ROUNDS * bench.SECONDS + 14 * int(os.environ.get("FAILOVERS", 0))
    path = os.path.join(os.path.dirname(__file__), script)
    process = subprocess.Popen([sys.executable, "-B", path, *arguments], start_new_session=True)
    try:
        status = process.wait(seconds)
        return f"it ended with status {status}" if status else None
    except subprocess.TimeoutExpired:
        return f"it took more than {seconds} s"
    finally:
        # An interrupt lets the part remove its data.
        process.send_signal(signal.SIGINT)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(5)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)


def main(names):
    if unknown := set(names) - set(PARTS):
        sys.exit(f"There is no part {', '.join(unknown)}. Choose from {', '.join(PARTS)}.")
    if not names and os.path.exists(results.FOLDER):
        shutil.rmtree(results.FOLDER)
    os.makedirs(results.FOLDER, exist_ok=True)
    method = (f"`ROUNDS={bench.ROUNDS} SECONDS={bench.SECONDS} make bench` on "
              f"{datetime.date.today()}: {bench.machine()}; {bench.versions()}.")
    print(method, flush=True)
    with open(os.path.join(results.FOLDER, "method.json"), "w") as file:
        json.dump(method, file)
    failures = []
    for name in names or PARTS:
        start = time.monotonic()
        if reason := run_part(name):
            failures.append(f"The part {name} failed: {reason}. Repeat it with PARTS={name}.")
        bench.say(f"{name} took {time.monotonic() - start:.0f} s")
    sys.exit("\n".join(failures) or None)


if __name__ == "__main__":
    main(sys.argv[1:])
