# The rounds and tables of all benchmarks. A table is printed as Markdown, and kept as JSON.
import json
import os
import statistics
import sys
import time

from harness import ROOT

ROUNDS = int(os.environ.get("ROUNDS", "5"))
SECONDS = int(os.environ.get("SECONDS", "3"))
ROWS = int(os.environ.get("ROWS", "200000"))
# Fast operations need more data, or their fixed costs would decide the comparison.
MANY_ROWS = 5 * ROWS
ONLY = [name for name in os.environ.get("ONLY", "").split(",") if name]
# How often each node has to flush before a steady state is measured.
USUAL_FLUSHES = 3
FLUSHES = int(os.environ.get("FLUSHES", USUAL_FLUSHES))
# Each choice of settings has a folder, so that a short trial replaces no table of a full run.
FOLDER = ROOT / ".build/bench/results" / "-".join([
    f"{ROUNDS}x{SECONDS}s", str(ROWS), *ONLY,
    *([f"{FLUSHES}flushes"] if FLUSHES != USUAL_FLUSHES else [])])


def alternate(title, measure, subjects):
    """Returns the rounds of each subject by its name. The subjects take turns in running first.

    `measure` takes a subject, and returns a number, or several by their names.
    """
    rounds, names = {name: [] for name in subjects}, list(subjects)
    for number in range(ROUNDS):
        turn = number % len(names)
        for name in names[turn:] + names[:turn]:
            figure = measure(subjects[name])
            rounds[name].append(figure)
            first = next(iter(figure.values())) if isinstance(figure, dict) else figure
            print(f"{number + 1}/{ROUNDS}  {title}, {name}: {cell(first)}", file=sys.stderr)
    return rounds


def timed(work, clock=time.monotonic):
    start = clock()
    work()
    return clock() - start


def repeat(measure):
    """Fills a round with work of a fixed size, and returns the mean of its results."""
    end, figures = time.monotonic() + SECONDS, []
    while not figures or time.monotonic() < end:
        figures.append(measure())
    return statistics.mean(figures)


def cell(value):
    if value is None or isinstance(value, str):
        return value or ""
    if isinstance(value, int) or abs(value) >= 100:
        return f"{value:,.0f}"
    return f"{value:.1f}" if abs(value) >= 10 else f"{value:.2f}"


def markdown(titles, rows, caption=""):
    def line(cells):
        return "| " + " | ".join(cells) + " |"

    is_text = [any(isinstance(row[n], str) for row in rows) for n in range(len(titles))]
    rule = "|" + "".join("---|" if text else "---:|" for text in is_text)
    lines = [caption, "", line(titles), rule, *(line(map(cell, row)) for row in rows)]
    return "\n".join(lines).lstrip()


def save(name, titles, rows, caption=""):
    table = {"titles": list(titles), "rows": [list(row) for row in rows], "caption": caption}
    FOLDER.mkdir(parents=True, exist_ok=True)
    (FOLDER / f"{name}.json").write_text(json.dumps(table, indent=1))
    print(f"\n{markdown(**table)}\n", flush=True)


def numbers(rounds, what):
    return [figure[what] if isinstance(figure, dict) else figure for figure in rounds or []]


def median(rounds, what="rate"):
    return statistics.median(numbers(rounds, what)) if rounds else None


def ratio(ours, theirs, what="rate"):
    """The median ratio within a round, because the speed of a machine varies between rounds."""
    pairs = zip(numbers(ours, what), numbers(theirs, what), strict=False)
    return median([own / other for own, other in pairs])


def row(title, ours, theirs, what="rate"):
    """The two figures of the round with the median ratio, so that they agree with that ratio."""
    pairs = zip(numbers(ours, what), numbers(theirs, what), strict=False)
    rounds = [(own / other, own, other) for own, other in pairs]
    if not rounds:
        return [title, median(ours, what), median(theirs, what), None]
    quotient, own, other = statistics.median_low(rounds)
    return [title, own, other, quotient]


def compare(title, measure, subjects):
    """Measures two subjects, and returns their row."""
    return row(title, *alternate(title, measure, subjects).values())
