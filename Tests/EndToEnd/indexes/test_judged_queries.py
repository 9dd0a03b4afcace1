"""SQLite's planner judges ours, on the same skewed rows with the same indexes.

The results are equal. Where SQLite visits under a hundredth of the rows, Martlet needs under a
tenth of the work of a scan, unless the query has one of the `SLOW_FORMS`.
"""

import contextlib
import functools
import itertools
import random
import sqlite3
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path

import pytest
from declared import declare, remove
from drawn_queries import TYPES, Column, Index, Queries, Query, draw_indexes, draw_rows, draw_tags
from harness import SEED, Cluster, guarantee
from numbered_rows import key, read_pages, write

#: With fewer rows, the fixed work of 20 regions would take most of the permitted work.
ROWS = 30_000
PARTS = range(1, 11)
#: A plan is wide from this estimated work on. It leaves a margin below a tenth of a scan, in which
#: 16 rows count as one.
WIDE = ROWS // 200
WORK_PER_REGION = 4
#: The runs of a query that may be slow after all rows have changed. Each costs at most two scans,
#: so a single one cannot pass all replaced entries.
RUNS_AFTER_CHANGES = 8


class Fit:
    """How a query meets an index, by the rules of docs/applications/indexes.md."""

    def __init__(self, index, case):
        query, self.case = case.query, case
        #: The leading columns that have one value, and the columns after them.
        self.fixed = list(itertools.takewhile(case.fixed.__contains__, dict(index.columns)))
        self.rest = index.columns[len(self.fixed) :]
        self.next = self.rest[0].name if self.rest else None
        on_next = [each for each in query.where if each.name == self.next]
        self.ops = {each.op for each in on_next}
        self.bounds = [each for each in on_next if each.op not in ("ne", "not_null")]
        self.listed = {value for each in self.bounds if each.op == "in" for value in each.constants}
        self.conditions = (*(each for each in query.where if each.name in self.fixed), *self.bounds)
        self.order = tuple(each for each in query.order if each.name not in self.fixed)
        self.has_order = bool(query.order) and self.order == self.rest

    @functools.cached_property
    def is_wide(self):
        """Whether it is costly to read all rows that its conditions select."""
        count = Query(self.conditions, aggregate=("count", None))
        (rows,) = self.case.sqlite.execute(count.sql()).fetchone()
        return rows + self.case.regions * (WORK_PER_REGION + len(self.listed)) >= WIDE

    @property
    def has_filter(self):
        query = self.case.query
        return bool(query.where_any) or len(self.conditions) < len(query.where)


class Case:
    """A query, its indexes, and the number of rows that SQLite has visited for it."""

    def __init__(self, query, indexes, regions, visits, sqlite):
        self.query, self.regions, self.visits, self.sqlite = query, regions, visits, sqlite
        #: The columns that the conditions leave one value.
        self.fixed = {each.name for each in query.where if each.op in ("eq", "is_null")}
        self.restricted = {each.name for each in query.where}
        self.fits = [Fit(index, self) for index in indexes]
        self.usable = [fit for fit in self.fits if fit.fixed or fit.has_order or fit.bounds]

    @property
    def wide_fits(self):
        """All fits, unless one of them makes the query cheap without a better planner."""
        is_served = any(not f.is_wide or f.has_order and not f.has_filter for f in self.usable)
        return [] if is_served else self.fits

    def forms(self):
        return [form.__name__ for form in SLOW_FORMS if form(self)]


def rival_index(case):
    """Several indexes take turns, in each of many regions or by reading rows in their order."""
    query = case.query
    leading = [name for name, _ in query.order[:1]] + list(query.aggregate or ())[1:]
    named = {each.name for each in query.where + query.where_any} | set(leading)
    rivals = [fit for fit in case.fits if (fit.fixed or [fit.next])[0] in named]
    return len(rivals) > 1 and (case.regions > 1 or bool(leading))


def opposite_order(case):
    """The order reverses the next column of an index, and many rows may tie in that."""
    return any(
        fit.order and fit.order[0].name == fit.next and fit.order[0] != fit.rest[0]
        for fit in case.wide_fits
    )


def partial_order(case):
    """The order begins like the rest of an index but differs later, or a filter fixes its start."""
    return any(
        fit.order[0].name in case.fixed or fit.order[:1] == fit.rest[:1] and not fit.has_order
        for fit in case.wide_fits
        if fit.order
    )


def alternatives(case):
    """Only `where_any` selects few rows."""
    return bool(case.query.where_any and case.wide_fits)


def skipped_column(case):
    """The next column of an index has no condition, but a later one has."""
    return any(
        not fit.ops and any(name in case.restricted for name, _ in fit.rest[1:])
        for fit in case.wide_fits
    )


def list_in_each_region(case):
    """Each of many regions looks for each constant of an `in`."""
    return case.regions > 1 and any(
        fit.listed and (fit.is_wide or len(fit.listed) > 2 and case.query.is_in_key_order)
        for fit in case.usable
    )


def page_in_each_region(case):
    """Each of many regions reads its share of a page in the order of an index."""
    return case.regions > 1 and any(
        fit.has_order
        and fit.is_wide
        and (fit.has_filter or case.regions * (WORK_PER_REGION + case.query.limit) >= WIDE)
        for fit in case.usable
    )


def many_point_reads(case):
    """SQLite visits nearly a hundredth too, and a point read costs as much as 16 scanned rows."""
    return case.visits + case.regions * WORK_PER_REGION >= WIDE


#: The queries that are known to be slow. Remove a form when the planner has learnt it.
SLOW_FORMS = [
    rival_index,
    opposite_order,
    partial_order,
    alternatives,
    skipped_column,
    list_in_each_region,
    page_in_each_region,
    many_point_reads,
]


@dataclass
class Tally:
    #: The number of queries that had to be fast.
    required: int = 0
    #: The forms and the description of each slow query.
    slow: list[tuple[list[str], str]] = field(default_factory=list)


class Judge:
    """One table in both databases."""

    def __init__(self, cluster, sqlite, seed, regions):
        self.node, self.sqlite, self.seed, self.regions = cluster[0], sqlite, seed, regions
        self.draw, self.indexes = random.Random(seed), []
        self.rows, self.tags = draw_rows(self.draw, ROWS), draw_tags(random.Random(seed), ROWS)
        #: The first run of a query may have to earn the credit for its index.
        self.slow_runs = 1
        for region in range(1, regions):
            cluster.split(key(region * ROWS // regions), "kv")
        sqlite.execute(f"CREATE TABLE r (number INTEGER PRIMARY KEY, _key, {', '.join(TYPES)})")
        sqlite.execute("CREATE TABLE tags (tag, number INTEGER, PRIMARY KEY (tag, number))")
        sqlite.executemany(
            "INSERT INTO tags VALUES (?, ?)",
            ((tag, number) for number, tags in enumerate(self.tags) for tag in tags),
        )
        self.store()

    def store(self) -> None:
        """Writes all rows."""
        self.queries = Queries(self.draw, self.rows)
        pairs = zip(self.rows, self.tags, strict=True)
        write(self.node, enumerate(self.without_some_nulls(r) | {"tags": t} for r, t in pairs))
        self.sqlite.executemany(
            f"REPLACE INTO r VALUES (?, ?{', ?' * len(TYPES)})",
            ((number, key(number), *row.values()) for number, row in enumerate(self.rows)),
        )
        scan = Query(aggregate=("count", "created")).body() | {"index": "none"}
        self.scan_work = read_pages(self.node, scan).work

    @staticmethod
    def without_some_nulls(row):
        """A missing member is NULL too."""
        return {name: v for name, v in row.items() if v is not None or row["created"] % 2}

    def report_again(self, step: int) -> None:
        """Moves `created` of all rows beyond its present values, which leaves replaced entries."""
        self.rows = [row | {"created": row["created"] + step * ROWS} for row in self.rows]
        self.slow_runs = RUNS_AFTER_CHANGES
        self.store()

    def replace_indexes(self, indexes=None):
        for index in self.indexes:
            remove(self.node, index.name)
            self.sqlite.execute(f"DROP INDEX {index.name}")
        self.indexes = indexes or draw_indexes(self.draw)
        for index in self.indexes:
            assert declare(self.node, index.definition(), index.name)["state"] == "ready"
            self.sqlite.execute(str(index))
        self.sqlite.execute("ANALYZE")

    def visits(self, query):
        """Counts up to a hundredth of the rows. SQLite evaluates the first term first."""
        visited = set()

        def visit(number):
            visited.add(number)
            if len(visited) >= ROWS / 100:
                raise OverflowError
            return True

        self.sqlite.create_function("visit", 1, visit)
        try:
            self.sqlite.execute(query.sql("visit(number)")).fetchall()
        except sqlite3.Error:
            if len(visited) < ROWS / 100:
                raise
        return len(visited)

    def work(self, query):
        """Also compares the rows."""
        expected = self.sqlite.execute(query.sql()).fetchall()
        answer = read_pages(self.node, query.body(), query.limit)
        rows = [tuple(row.values()) for row in answer.rows]
        if rows != expected:
            pairs = itertools.zip_longest(rows, expected)
            ours, theirs = next(pair for pair in pairs if pair[0] != pair[1])
            guarantee(False, f"{ours} instead of {theirs}\n{self.describe(query)}")
        return answer.work

    @staticmethod
    def spellings(query: Query) -> list[Query]:
        """SQLite cannot tell which tag is rare, so it gets each one alone, and the best counts."""
        tags = [each for each in query.where if each.op == "contains"]
        if not tags:
            return [query]
        alternatives = [replace(query, where=())] if query.where_any else []
        return [Query((each,), aggregate=("count", None)) for each in tags] + alternatives

    def judge(self, query, tally):
        work, visits = self.work(query), min(map(self.visits, self.spellings(query)))
        if visits >= ROWS / 100:
            return
        forms = Case(query, self.indexes, self.regions, visits, self.sqlite).forms()
        tally.required += not forms
        for _ in range(self.slow_runs):
            if work >= self.scan_work / 10:
                work = self.work(query)
        if work < self.scan_work / 10:
            return
        text = f"work {work} of {self.scan_work} for {visits} visits, {self.describe(query)}"
        tally.slow.append((forms, text))

    def describe(self, query):
        statements = "".join(f"\n  {each};" for each in [*self.indexes, query.sql()])
        return f"table of seed {self.seed} in {self.regions} regions{statements}"


@contextlib.contextmanager
def new_judge(folder: Path, seed: int, regions: int) -> Iterator[Judge]:
    with (
        Cluster(1, folder=folder) as cluster,
        contextlib.closing(sqlite3.connect(":memory:")) as sqlite,
    ):
        yield Judge(cluster, sqlite, seed, regions)


def run(folder, seed, regions, index_sets, queries):
    """Judges that many queries with each set of indexes."""
    tally = Tally()
    with new_judge(folder, seed, regions) as judge:
        for _ in range(index_sets):
            judge.replace_indexes()
            for _ in range(queries):
                judge.judge(judge.queries.next(judge.indexes), tally)
    return tally


def require_known_forms(tally, count):
    unknown = [text for forms, text in tally.slow if not forms]
    guarantee(not unknown, "\n".join(["slow queries of no known form:", *unknown]))
    assert tally.required >= count / 10, "the forms excuse nearly all queries"


@pytest.mark.parametrize("regions", [1, 20])
def test_some_queries(tmp_path, regions):
    require_known_forms(run(tmp_path, SEED + regions * 100, regions, 2, 30), 60)


@pytest.mark.parametrize("count", [30, pytest.param(300, marks=pytest.mark.long)])
def test_several_tags_in_any_order(tmp_path: Path, count: int) -> None:
    tally = Tally()
    with new_judge(tmp_path, SEED + count, 1) as judge:
        index = Index("tags", (Column("tags", False),), False)
        assert declare(judge.node, index.definition(), index.name)["state"] == "ready"
        for _ in range(count):
            judge.judge(judge.queries.with_tags(judge.tags), tally)
    require_known_forms(tally, count)


@pytest.mark.long
@pytest.mark.parametrize("step", [1, -1])
@pytest.mark.parametrize("is_descending", [False, True])
def test_rows_that_have_changed(tmp_path: Path, step: int, is_descending: bool) -> None:
    """Three quarters of the entries are replaced, and stand at one end of their index."""
    tally, created = Tally(), Column("created", is_descending)
    with new_judge(tmp_path, SEED + step + is_descending, 1) as judge:
        for _ in range(3):
            judge.report_again(step)
        for columns in [(created,), (Column("state", False), created)]:
            judge.replace_indexes([Index("changed", columns, False)])
            for _ in range(40):
                judge.judge(judge.queries.next(judge.indexes), tally)
    require_known_forms(tally, 80)


@pytest.fixture(scope="module")
def tally_of(tmp_path_factory):
    """A function that runs a part of the long run, unless an earlier test has done so."""

    @functools.cache
    def run_part(part):
        return run(tmp_path_factory.mktemp("judged"), SEED + part, 20 if part % 2 else 1, 5, 100)

    return run_part


@pytest.mark.long
@pytest.mark.parametrize("part", PARTS)
def test_5000_queries(tally_of, part):
    """With --capture=no it lists the slow queries."""
    tally = tally_of(part)
    for forms, text in tally.slow:
        print(f"\n{forms}: {text}")
    require_known_forms(tally, 500)


@pytest.mark.long
def test_each_form_is_still_slow(tally_of):
    """A query with several forms counts for none, because it may be slow for another reason."""
    unseen = {form.__name__ for form in SLOW_FORMS}
    for part in PARTS:
        if unseen:
            unseen -= {forms[0] for forms, _ in tally_of(part).slow if len(forms) == 1}
    assert not unseen, f"remove {sorted(unseen)} from SLOW_FORMS"
