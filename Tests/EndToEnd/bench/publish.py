# Writes the results of the last `make bench` into the manual: `make bench-docs`.
#
# The text between `<!-- bench NAME -->` and `<!-- end -->` becomes the table NAME. A table that the
# run lacks is removed, so that the manual never mixes two runs.
import json
import re
import sys
from pathlib import Path

import chart
import results
from bench import ETCD, KV, RAW, WEBDIS
from peers import ROOT

BLOCK = re.compile(r"(<!-- bench (\S+) -->\n).*?(<!-- end -->)", re.S)
COLUMNS = [KV, RAW, ETCD, WEBDIS]


def summary(tables):
    """The rates for the README and the chart, in the order of `COLUMNS`."""
    def cell(name, row, column):
        table = tables.get(name, {"rows": []})
        found = [cells for cells in table["rows"] if cells[0] == row]
        return dict(zip(table["titles"], found[0], strict=True)).get(column) if found else None

    def line(name, row):
        return [cell(name, row, column) for column in COLUMNS]

    def spread(row, column, raw_row=None):
        places = [(row, column), (raw_row, column), (row, ETCD)]
        return [*(cell("across-rates", *place) for place in places), None]

    within, across = "transaction, two keys in one region", "transaction, two keys in two regions"
    return {
        "one node: GET": line("node", "GET"),
        "one node: PUT": line("node", "PUT"),
        "one node: transaction with two keys": line("node", "transaction, two keys"),
        "three nodes: GET": line("cluster", "GET from the leader"),
        "three nodes: PUT": spread(f"PUT {KV}", "one region", f"PUT {RAW}"),
        "three nodes: transaction with two keys": spread(within, "one region"),
        "three nodes: transaction across two of 50 regions": spread(across, "50 regions"),
    }


def write_chart(rates):
    names = ["Martlet, /v1/kv", "Martlet, /v1/raw", ETCD, WEBDIS]
    groups = {
        title: [(name, rate, name.startswith("Martlet"))
                for name, rate in zip(names, line, strict=True) if rate]
        for title, line in rates.items()}
    picture = chart.draw("Requests per second over HTTP/1.1 with 64 connections", groups)
    Path(ROOT, "docs/performance.svg").write_text(picture)


def main():
    tables = {file.stem: json.loads(file.read_text())
              for file in Path(results.FOLDER).glob("*.json")}
    if "method" not in tables:
        sys.exit("There are no results. Run make bench first.")
    texts = {"method": tables.pop("method")}
    texts |= {name: results.markdown(**table) for name, table in tables.items()}
    rates = {title: line for title, line in summary(tables).items() if any(line)}
    texts["summary"] = results.markdown(
        ["requests/s", *COLUMNS], [[title, *line] for title, line in rates.items()])

    def block(match):
        if match[2] not in texts:
            print(f"The run has no table {match[2]}.", file=sys.stderr)
        return f"{match[1]}\n{texts.get(match[2], 'This run has no figures here.')}\n\n{match[3]}"

    write_chart(rates)
    for name in ("README.md", "docs/performance.md"):
        page = Path(ROOT, name)
        page.write_text(BLOCK.sub(block, page.read_text()))
    print("Wrote README.md, docs/performance.md and docs/performance.svg.")


if __name__ == "__main__":
    main()
