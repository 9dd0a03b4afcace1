# The transactions of across.py on 50 regions, without and with an Idempotency-Key.
#
#   make bench bench-docs PARTS=idempotency TABLES=idempotency
#
# The last row shows how many transactions of each column have used async commit.
import contextlib
import tempfile

import across
import load
import results
import steady
from load import NEW_KEYS

WITHOUT, WITH = "without `Idempotency-Key`", "with `Idempotency-Key`"
ASYNC = "martlet_txn_async_commits_total"


def measure(nodes, lua, kind):
    before = across.metrics(nodes)[ASYNC]
    figure = across.measure(nodes, lua, kind)
    # The requests that the end of a run interrupts still commit.
    share = min(1, (across.metrics(nodes)[ASYNC] - before) / figure["count"])
    return figure | {"async": round(100 * share)}


def write_scripts(stack, nodes, kind):
    request = across.request_for(kind, nodes)
    return {
        name: load.write_script(stack.enter_context(tempfile.TemporaryDirectory()), request, script)
        for name, script in ((WITHOUT, ""), (WITH, NEW_KEYS))}


def run():
    with contextlib.ExitStack() as stack:
        nodes = across.start(stack, across.MANY)
        caption = steady.warm([nodes], transacts=True)
        scripts, nearby = (write_scripts(stack, nodes, kind) for kind in ("across", "within"))
        within = results.alternate("one region", lambda lua: measure(nodes, lua, "within"), nearby)
        rates = results.alternate("rate", lambda lua: measure(nodes, lua, "across"), scripts)
        times = results.alternate("latency", lambda lua: measure(nodes, lua, "latency"), scripts)

    def row(title, figures, what):
        if what == "async":
            return [title, *(results.median(figures[name], what) for name in scripts), None]
        _, keyed, plain, ratio = results.row(title, figures[WITH], figures[WITHOUT], what)
        return [title, plain, keyed, ratio]

    results.save("idempotency", ["two keys", *scripts, "with ÷ without"], [
        row("one region: transactions/s", within, "rate"),
        row("two regions: transactions/s", rates, "rate"),
        row("two regions: median latency of one client, ms", times, "p50"),
        row("two regions: async commits, %", rates, "async")], caption)


if __name__ == "__main__":
    run()
