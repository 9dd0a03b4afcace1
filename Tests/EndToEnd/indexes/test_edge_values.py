"""Values at which indexes are known to lose, repeat or invent rows."""

import json

import pytest
from declared import declare
from harness import Cluster

VALUES = [-0.0, 0, "NaN", "Infinity", "-Infinity", 5e-324, 1.5, 1.5, 1.5, 1.5, 3, None]
COLUMNS = [{"name": "group", "type": "text"}, {"name": "x", "type": "float64"}]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """Each row has a commit of its own, and the groups begin alike."""
    with Cluster(1, folder=tmp_path_factory.mktemp("edges")) as cluster:
        for name in ("up", "down"):
            columns = [each | {"descending": name == "down"} for each in COLUMNS]
            declare(cluster[0], {"prefix": "r/", "columns": columns}, name)
        for part, group in enumerate(["a", "a\0", "", "ab"]):
            for number, x in enumerate(VALUES):
                cluster.succeed("PUT", f"/v1/kv/r/{part}{number:02}", {"group": group, "x": x})
        yield cluster[0]


@pytest.mark.parametrize(
    ("terms", "numbers"),
    [
        ("where=x.gt.0&where=x.lt.3", [5, 6, 7, 8, 9]),
        ("where=x.ge.1.5&where=x.le.1.5", [6, 7, 8, 9]),
        ("where=x.eq.0.0", [0, 1]),
        ("where=x.in.0,-0.0,0e9", [0, 1]),
        ("where=x.eq.NaN", [2]),
        ("where=x.gt.3", [2, 3]),
        ("where=x.lt.-1e308", [4]),
        ("where=x.eq.1.5&where=_key.ge.r/007&where=_key.lt.r/009", [7, 8]),
        ("order_by=x.desc&limit=4", [2, 3, 10, 6]),
    ],
)
def test_both_directions_give_the_rows_of_a_scan(node, terms, numbers):
    path = f"/v1/query?prefix=r/&columns=group:text,x:float64&select=_key&where=group.eq.a&{terms}"
    for index in ("none", "up", "down"):
        lines = node.send("GET", f"{path}&index={index}").text.splitlines()
        assert [json.loads(line) for line in lines] == [{"_key": f"r/{n:03}"} for n in numbers]
