# The tables of a run. Each is printed as Markdown and kept as .build/bench/results/NAME.json.
import json
import os
import statistics

import peers

FOLDER = os.path.join(peers.ROOT, ".build", "bench", "results")


def cell(value):
    if value is None or isinstance(value, str):
        return value or ""
    if isinstance(value, int) or abs(value) >= 100:
        return f"{value:,.0f}"
    return f"{value:.1f}" if abs(value) >= 10 else f"{value:.2f}"


def markdown(titles, rows):
    def line(cells):
        return "| " + " | ".join(cells) + " |"

    is_text = [any(isinstance(row[n], str) for row in rows) for n in range(len(titles))]
    rule = "|" + "".join("---|" if text else "---:|" for text in is_text)
    return "\n".join([line(titles), rule, *(line(map(cell, row)) for row in rows)])


def save(name, titles, rows):
    rows = [list(row) for row in rows]
    os.makedirs(FOLDER, exist_ok=True)
    with open(os.path.join(FOLDER, f"{name}.json"), "w") as file:
        json.dump({"titles": list(titles), "rows": rows}, file, indent=1)
    print("\n" + markdown(titles, rows), flush=True)


def median(rounds, what="rate"):
    return statistics.median(figure[what] for figure in rounds) if rounds else None


def ratio(ours, theirs, what="rate"):
    """The median ratio within a round, because the speed of a machine varies between rounds."""
    ratios = [a[what] / b[what] for a, b in zip(ours, theirs, strict=False)]
    return statistics.median(ratios) if ratios else None
