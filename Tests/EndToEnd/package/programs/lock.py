"""Runs a command under a lock: lock.py NAME COMMAND..."""

import math
import sys

import martlet

try:
    with martlet.Client().lock(f"lock/{sys.argv[1]}", ttl=30, wait=math.inf) as lock:
        status = lock.run(sys.argv[2:], env={"TOKEN": str(lock.token)})
except martlet.MartletError as error:
    sys.exit(str(error))
sys.exit(status)
