"""A query through an index has the rows of a scan, reads few rows, and costs at most two scans."""

import os
import random
from concurrent.futures import ThreadPoolExecutor

import pytest
from declared import declare
from harness import Cluster, patience, until
from numbered_rows import key, read_pages, write

ROWS = int(os.environ.get("INDEX_ROWS", "100000"))
TYPES = {"email": "text_lower", "city": "text", "likes": "int64", "tags": "json"}
COLUMNS = [{"name": name, "type": kind} for name, kind in TYPES.items()]


def body_of(terms):
    """Turns the terms of a GET into a POST, because only a page reports its counts."""
    body = {"prefix": "r/", "columns": COLUMNS, "where": []}
    for name, value in (term.split("=") for term in terms.split("&")):
        items = [item.partition(".") for item in value.split(",")]
        if name == "where":
            condition = dict(zip(("column", "op", "value"), value.split(".", 2), strict=False))
            if condition["op"] == "in":
                condition["values"] = condition.pop("value").split(",")
            body[name].append(condition)
        elif name == "order_by":
            body[name] = [{"column": column, "descending": bool(way)} for column, _, way in items]
        elif name == "aggregates":
            body[name] = [{"op": op} | ({"column": of} if of else {}) for op, _, of in items]
        else:
            body[name] = [value] if name == "group_by" else value
    return body if "aggregates" in body else body | {"select": ["_key", "_version", "email"]}


def ask(node, terms, limit=None, index=None):
    return read_pages(node, body_of(terms) | ({"index": index} if index else {}), limit)


def add_indexes(node, **indexes):
    for name, members in indexes.items():
        columns = [
            {"name": each.strip("-"), "type": TYPES[each.strip("-")], "descending": "-" in each}
            for each in members.split()
        ]
        declare(node, {"prefix": "r/", "columns": columns}, name)


def require_bound(node, terms, limit=None):
    """Reads find runs of deleted keys, which later ones skip. So the scan comes first each time."""
    for _ in range(4):
        scan, chosen = ask(node, terms, limit, "none"), ask(node, terms, limit)
        assert chosen.rows == scan.rows, terms
        assert chosen.work <= 2 * scan.work, terms


def person(number):
    return {
        "email": f"User{number}@example.org",
        "city": f"c{number % 20}",
        "likes": number * 7919 % ROWS,
        "tags": ["all", f"t{number % (ROWS // 100)}"],
    }


@pytest.fixture(scope="module")
def people(tmp_path_factory):
    """Three regions, so that a test can make the fourth."""
    with Cluster(1, folder=tmp_path_factory.mktemp("plans")) as cluster:
        for quarter in (1, 2):
            cluster.split(key(quarter * ROWS // 4), "kv")
        write(cluster[0], ((number, person(number)) for number in range(ROWS)))
        add_indexes(cluster[0], email="email", best="city -likes", tags="tags")
        yield cluster


def test_the_counts_hold_directly_after_a_split(people):
    cases = [
        (f"where=email.eq.USER{ROWS - 7}@example.org", None, "email", 1, 53),
        ("where=city.eq.c3&order_by=likes.desc", 20, "best", 84, 302),
        ("where=tags.contains.t7&aggregates=count", None, "tags", 100, 350),
        ("order_by=_key", 50, None, 50, 20),
        ("order_by=_key.desc", 50, None, 50, 20),
    ]
    expected = [ask(people[0], terms, limit, "none").rows for terms, limit, *_ in cases]
    assert [len(rows) for rows in expected] == [1, 20, 1, 50, 50]
    for quarter in (2, 3):
        people.split(key(quarter * ROWS // 4), "kv")
        for (terms, limit, index, scanned, work), rows in zip(cases, expected, strict=True):
            answer = ask(people[0], terms, limit)
            assert (answer.rows, answer.indexes) == (rows, [index]), terms
            assert answer.scanned <= scanned and answer.work <= work, terms


@pytest.mark.parametrize(
    ("terms", "limit"),
    [
        ("where=email.prefix.user", 5),
        ("where=tags.contains.all", 1000),
        ("where=tags.contains.all&aggregates=count", None),
        ("where=city.lt.c14&aggregates=count", None),
        ("where=likes.lt.5&order_by=email", 10),
    ],
)
def test_an_index_that_proposes_most_rows(people, terms, limit):
    require_bound(people[0], terms, limit)


@pytest.mark.parametrize("finished", [None, {"city": "done"}])
def test_a_queue(start, finished):
    node, passed = start(), ROWS * 6 // 10
    add_indexes(node, open="city", queue="city likes")
    write(node, ((job, {"city": "open", "likes": job}) for job in range(passed + 100)))
    write(node, ((job, finished) for job in range(passed)))
    require_bound(node, "where=city.eq.open&order_by=likes", 10)
    require_bound(node, "where=city.eq.open", 10)
    require_bound(node, "where=city.eq.open&aggregates=count")
    bounded = ask(node, f"where=city.eq.open&where=likes.ge.{passed}&order_by=likes", 10)
    assert (bounded.indexes, bounded.scanned) == (["queue"], 10)


@pytest.mark.long
def test_a_queue_after_the_cleanup(start):
    node, passed = start(), ROWS // 10
    node.succeed("PATCH", "/v1/settings", {"history_seconds": 60})
    add_indexes(node, queue="city likes")
    write(node, ((job, {"city": "open", "likes": job}) for job in range(passed + 100)))
    oldest = "where=city.eq.open&order_by=likes"
    # A query at this point would keep its version, and so the jobs, beyond the wait.
    write(node, ((job, None) for job in range(passed)))
    until(lambda: ask(node, oldest, 1, "queue").work < 16, "the cleanup", patience(300), 1)
    rows = ask(node, oldest, 200, "queue").rows
    assert [row["_key"] for row in rows] == [key(passed + job) for job in range(100)]
    for terms in (oldest, "where=city.eq.open", f"{oldest}&where=likes.ge.{passed}"):
        require_bound(node, terms, 100)


def test_a_small_table_is_sorted_by_its_index(start):
    node = start()
    add_indexes(node, top="-likes")
    write(node, ((number, person(number)) for number in range(150)))
    require_bound(node, "order_by=likes.desc", 100)
    answer = ask(node, "order_by=likes.desc", 100)
    assert (answer.indexes, answer.scanned) == (["top"], 100)


def test_a_repeated_sorted_page_passes_no_other_rows(people):
    answers = [ask(people[0], f"where=city.eq.c{n}&order_by=likes.desc", 20) for n in range(3)]
    assert answers[-1].work <= answers[-1].scanned + 25


def test_counters(start):
    node = start()
    add_indexes(node, email="email", top="-likes")
    write(node, ((number, person(number) | {"likes": 0}) for number in range(1000)))
    for likes in range(ROWS // 100):
        write(node, ((number, person(number) | {"likes": likes}) for number in range(20)))
    require_bound(node, "order_by=likes.desc", 30)
    require_bound(node, "where=likes.gt.0&aggregates=count")
    lookup = ask(node, "where=email.eq.user7@example.org")
    assert lookup.scanned == 1 and lookup.work <= 16


@pytest.mark.parametrize("size", [5_000, 70_000])
def test_large_values(start, size):
    node = start()
    add_indexes(node, top="-likes", city="city")
    # The small values must not inherit the credit of the large ones.
    for text in ("x" * size, ""):
        write(node, ((number, person(number) | {"text": text}) for number in range(100)))
        require_bound(node, "order_by=likes.desc", 10)
        require_bound(node, "where=email.eq.nobody&order_by=likes.desc", 10)
        require_bound(node, "where=city.eq.c3")
        require_bound(node, "where=likes.ge.0&aggregates=count")
        assert ask(node, "order_by=likes.desc", 10).indexes == ["top"]


def test_a_page_asks_no_region_beyond_its_last_row(new_cluster):
    cluster = new_cluster(1)
    for border in (1, 2, *range(20, 1220, 200)):
        cluster.split(key(border), "kv")
    write(cluster[0], ((number, {"city": "a" * (number > 1)}) for number in range(1220)))
    add_indexes(cluster[0], city="city")
    for terms, limit in [("", 15), ("", None), ("&order_by=_key", 15)]:
        require_bound(cluster[0], f"where=city.gt.{terms}", limit)


def random_value(draw):
    members = {
        "email": ["a", "A", "ab", "b" * 1100, None, 7],
        "city": ["", "a", "a\0", "b", None],
        "likes": [*range(-3, 4), 2.0, None, 0.5],
        "tags": [[], [7, "7", 7.0], ["a", "7.0"], ["a", [7]], "a", list(range(300))],
    }
    value = {name: draw.choice(members[name]) for name in members if draw.random() < 0.9}
    return draw.choice([None, [], *[value] * 8])


def random_query(draw):
    """Returns the terms and the limit of a query, and an index that fits it."""
    comparison = draw.choice(["eq", "lt", "le", "gt", "ge", "in"])
    likes = f"where=likes.{comparison}.{draw.choice([-1, 0.5, 2])}"
    city = draw.choice(["eq.a", "eq.", "is_null", "prefix.a", "in.b,a,b"])
    index, terms, order = draw.choice([
        ("email", f"where=email.{comparison}.{draw.choice('aAb')}", "email"),
        ("best", f"where=city.{city}", draw.choice(["likes.desc", "city,likes.desc"])),
        ("tags", f"where=tags.contains.{draw.choice([7, 7.0, 'a'])}", "likes"),
    ])  # fmt: skip
    terms += draw.choice(["", f"&{likes}", f"&where=_key.ge.{key(40)}"]) + "&invalid=null"
    if draw.random() < 0.2:
        return f"{terms}&group_by=city&aggregates=count,sum.likes", None, index
    terms += draw.choice(["", "&order_by=_key.desc", *[f"&order_by={order}"] * 2])
    return terms, draw.choice([1, 7, 200]), index


def test_random_queries_beside_commits_across_regions(new_cluster):
    cluster, draw = new_cluster(3), random.Random(1)
    cluster.split(key(50), "kv")
    versions = [write(cluster[0], ((number, random_value(draw)) for number in range(150)))]
    add_indexes(cluster[0], email="email", best="city -likes", tags="tags likes")
    filled = 0
    with ThreadPoolExecutor(1) as pool:
        for turn in range(100):
            changes = [(number, random_value(draw)) for number in draw.sample(range(150), 4)]
            writing = pool.submit(write, cluster[1], changes)
            if turn == 50:
                cluster.split(key(100), "kv")
            node, (terms, limit, index) = draw.choice(cluster.nodes), random_query(draw)
            newest = node.get("/v1/count?prefix=other/")["version"]
            terms += f"&at={draw.choice([newest, draw.choice(versions)])}"
            named, chosen, scan = (ask(node, terms, limit, each) for each in (index, None, "none"))
            assert named.rows == chosen.rows == scan.rows, terms
            assert (named.indexes[0], scan.indexes[0]) == (index, None), terms
            filled += bool(scan.rows)
            versions.append(writing.result())
    assert filled > 70
