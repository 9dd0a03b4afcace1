"""The soak test's clients of declared indexes."""

import itertools
import threading
from random import Random

import martlet
from harness import Cluster, require
from soak_clients import Workload
from workloads import Request, new_key

PREFIX = "member/"
WRITERS, ROWS_PER_WRITER = 4, 50
# Nearly half of the addresses are in use, so that many writes are refused.
ADDRESSES = 300
TAGS = ["a", "b", "c", "d"]
COLUMNS = {"email": "text_lower", "tags": "json", "score": "int64"}
# The pause between two comparisons, and those between two builds of the passing index.
PAUSE_SECONDS, ROUNDS_PER_BUILD = 2, 10


class Members:
    """Each writer has its own rows, and all compete for the same addresses."""

    def __init__(self) -> None:
        self.rows: dict[str, dict[str, object]] = {}
        self.duplicates = self.builds = 0

    @staticmethod
    def declare(db: martlet.Client) -> None:
        db.create_index("email", PREFIX, columns={"email": "text_lower"}, unique=True)
        columns = {"tags": "json", "score": "int64"}
        db.create_index("best", PREFIX, columns=columns, descending=["score"])

    def __call__(self, index: int, random: Random) -> Workload:
        while True:
            key = f"{PREFIX}{index}/{random.randrange(ROWS_PER_WRITER):02}"
            path, choice = f"/v1/kv/{key}", random.random()
            row = {"tags": random.sample(TAGS, 2), "score": random.randrange(100)}
            if key in self.rows and choice < 0.2:
                yield Request("DELETE", path, None, new_key())
                del self.rows[key]
            elif key in self.rows and choice < 0.6:
                steps = [{"op": "replace", "path": f"/{name}", "value": row[name]} for name in row]
                yield Request("PATCH", path, steps, new_key())
                self.rows[key] |= row
            else:
                row["email"] = f"{random.choice('mM')}{random.randrange(ADDRESSES)}"
                response = yield Request("PUT", path, row, new_key(), ("unique_violation",))
                if response.code:
                    self.duplicates += 1
                else:
                    self.rows[key] = row

    def run(self, db: martlet.Client, stop: threading.Event) -> None:
        """Compares queries with scans, while a third index is built and removed."""
        for number in itertools.count():
            if stop.wait(PAUSE_SECONDS):
                return
            if number % ROUNDS_PER_BUILD == 0:
                db.remove_index("passing")
                db.create_index("passing", PREFIX, columns={"score": "int64"})
                self.builds += 1
            compare(db, "passing", where=[("score", "ge", number % 100)])
            compare_lasting(db, number)

    def check(self, cluster: Cluster, db: martlet.Client, is_final: bool) -> None:
        """A restore has to declare the indexes by itself."""

        def are_ready() -> bool:
            return {"email", "best"} <= {i.name for i in db.indexes() if i.state == "ready"}

        cluster.until(are_ready, "the indexes are ready")
        for number in range(len(TAGS)):
            compare_lasting(db, number)
        require(self.duplicates and self.builds, "no duplicate was refused, or no index built")
        if is_final:
            found = {entry.key_text: entry.json() for entry in db.scan(PREFIX)}
            wrong = [key for key in found | self.rows if found.get(key) != self.rows.get(key)]
            require(not wrong, f"lost, or stored although refused: {wrong}")


def compare_lasting(db: martlet.Client, number: int) -> None:
    compare(db, "best", where=[("tags", "contains", TAGS[number % len(TAGS)])],
            order_by=["score.desc"], limit=20)
    rows = compare(db, "email", order_by=["email"], limit=WRITERS * ROWS_PER_WRITER)
    require(len({row["email"] for row in rows}) == len(rows), f"a duplicate address in {rows}")


def compare(db: martlet.Client, index: str, **clauses: object) -> list[dict[str, object]]:
    query = {"columns": COLUMNS, "select": ["_key", *COLUMNS], "at": db.version(), **clauses}
    found, scanned = (list(db.query(PREFIX, index=name, **query)) for name in (index, "none"))
    require(found == scanned, f"{index} gives {found} instead of {scanned} for {query}")
    return found
