"""Runs one operation of failure_table.py with the Python client."""

import itertools
import os
import sys
from pathlib import Path

import martlet


def collect(db: martlet.Client) -> str:
    with db.transaction(ttl=60) as tx, db.watch("n", initial=True) as watch:
        tx.get("seen", lock=True)
        seen = "".join(itertools.takewhile(bool, (commit.changes[0].text for commit in watch)))
        tx.put("seen", seen)
    return seen


def run(db: martlet.Client, operation: str) -> object:
    if operation == "collect":
        return collect(db)
    if operation == "get":
        return db.get("n").text
    if operation == "watch":
        return next(db.watch("n", initial=True)).changes[0].text
    try:
        return db.increment("n")
    except martlet.OutcomeUnknown as error:
        if operation != "repeat":
            raise
        return db.repeat(error)["results"][0]["value"]


def main(addresses: str, timeout: str, operation: str) -> str:
    file = os.environ.get("DRIVER_FUNCTION_FILE")
    credentials = {"token": Path(file).read_text} if file else {}
    with martlet.Client(addresses, timeout=int(timeout), **credentials) as db:
        try:
            return f"ok {run(db, operation)}"
        except martlet.MartletError as error:
            is_silence = isinstance(error.__cause__, OSError)
            return error.code or ("unreachable" if is_silence else "not_from_node")


if __name__ == "__main__":
    print(main(*sys.argv[1:]))
