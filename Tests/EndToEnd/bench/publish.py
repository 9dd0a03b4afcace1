# Writes the results of the last `make bench` into the manual: `make bench-docs`.
#
# The text between `<!-- bench NAME -->` and `<!-- end -->` becomes the table NAME. A table that the
# run lacks is removed, so that the manual never mixes two runs unnoticed. TABLES names the only
# tables to replace, and each of them then states its own run.
import json
import os
import re
import sys
from pathlib import Path

import chart
import results
from across import MANY, ONE, TITLES
from bench import ETCD, KV, RAW, WEBDIS
from peers import ROOT

BLOCK = re.compile(r"(<!-- bench (\S+) -->\n).*?(<!-- end -->)", re.S)
COLUMNS = [KV, RAW, ETCD, WEBDIS]
HEADLINES = [
    "one node: GET", "one node: PUT", "three nodes: PUT", f"three nodes: {TITLES['within']}",
    f"{MANY}: {TITLES['across']}"]


def comparisons(tables):
    """Yields each comparison with etcd: its title, and its figures in the order of `COLUMNS`."""
    def rows(name):
        table = tables.get(name, {"rows": []})
        return [(row[0], dict(zip(table["titles"], row, strict=True))) for row in table["rows"]]

    for title, row in rows("node"):
        yield f"one node: {title}", [row[column] for column in COLUMNS]
    for title, row in rows("latency"):
        yield f"one node: {title}", [None, row[RAW], row[ETCD], None]
    for title, row in rows("across-rates") + rows("across-latency"):
        for place, column in (("three nodes", ONE), (MANY, MANY)):
            yield f"{place}: {title}", [row[column], None, row[ETCD], None]
    for title, row in rows("locks") + rows("watches") + rows("backup"):
        yield title, [row["Martlet"], None, row[ETCD], None]


def is_peer_faster(title, figures):
    """The title of a duration ends with its unit. All other figures are rates."""
    pairs = [(own, other) for own in figures[:2] for other in figures[2:] if own and other]
    return any(other < own if title.endswith(", ms") else other > own for own, other in pairs)


def summary(tables):
    """The rows of the README: the headlines, and each row in which a peer is faster."""
    return {title: figures for title, figures in comparisons(tables)
            if title in HEADLINES or is_peer_faster(title, figures)}


def write_chart(rates):
    names = ["Martlet, /v1/kv", "Martlet, /v1/raw", ETCD, WEBDIS]
    groups = {
        title: [(name, rate, name.startswith("Martlet"))
                for name, rate in zip(names, line, strict=True) if rate]
        for title, line in rates.items() if title in HEADLINES}
    picture = chart.draw("Requests per second over HTTP/1.1 with 64 connections", groups)
    Path(ROOT, "docs/performance.svg").write_text(picture)


def main():
    tables = {file.stem: json.loads(file.read_text())
              for file in Path(results.FOLDER).glob("*.json")}
    if "method" not in tables:
        sys.exit("There are no results for these ROUNDS, SECONDS and ROWS. Run make bench first.")
    texts = {"method": tables.pop("method")}
    texts |= {name: results.markdown(**table) for name, table in tables.items()}
    rates = summary(tables)
    texts["summary"] = results.markdown(
        ["per second, or ms", *COLUMNS], [[title, *line] for title, line in rates.items()])
    chosen = os.environ.get("TABLES", "").split()
    if missing := set(chosen) - set(tables):
        sys.exit(f"The run has no table {', '.join(missing)}. Choose from {', '.join(tables)}.")
    for name in chosen:
        texts[name] = f"This table is from a separate run of {texts['method']}\n\n{texts[name]}"

    def block(match):
        if chosen and match[2] not in chosen:
            return match[0]
        if match[2] not in texts:
            print(f"The run has no table {match[2]}.", file=sys.stderr)
        return f"{match[1]}\n{texts.get(match[2], 'This run has no figures here.')}\n\n{match[3]}"

    if not chosen:
        write_chart(rates)
    for name in ("README.md", "docs/performance.md"):
        page = Path(ROOT, name)
        page.write_text(BLOCK.sub(block, page.read_text()))
    print(f"Wrote {', '.join(chosen) or 'all tables and the chart'} into the manual.")


if __name__ == "__main__":
    main()
