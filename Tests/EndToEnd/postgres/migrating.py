"""What the tests of migrations share. MIGRATION_ROWS sets the size of the long ones."""

import json
import os

from sessions import request

MANY_ROWS = int(os.environ.get("MIGRATION_ROWS", "200000"))


def fill(run, target, values, rows):
    """Inserts `values` for each n from 1 to `rows`, in several transactions."""
    for first in range(1, rows + 1, 2000):
        numbers = f"generate_series({first}, {min(first + 1999, rows)}) n"
        run(f"INSERT INTO {target} SELECT {values} FROM {numbers}")


def checksum(table):
    return f"SELECT count(*), sum(hashtextextended(whole::text, 0)) FROM {table} whole"


def count_keys(prefix):
    return int(json.loads(request("GET", f"/v1/count?prefix={prefix}").body)["count"])


def stored_keys(schema):
    """All keys but the guards."""
    every, guards = count_keys(f"{schema}/"), count_keys(f"{schema}/.guards/")
    assert every > guards or guards == 0
    return every - guards


def expire_leases(session):
    """Deletes the keys that would expire if all migrations of the session's schema paused."""
    schema = session.value("SELECT current_schema")
    entries = json.loads(request("GET", f"/v1/scan?prefix={schema}/.").body)["entries"]
    deletions = [{"op": "delete", "key": each["key"]} for each in entries if "expires_at" in each]
    body, headers = json.dumps({"then": deletions}), {"Content-Type": "application/json"}
    assert not deletions or request("POST", "/v1/txn", body, headers).status == 200
