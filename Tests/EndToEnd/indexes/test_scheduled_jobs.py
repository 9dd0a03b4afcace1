"""The job queue on an index in docs/clients/recipes.md, as a reader saves it."""

import signal
import time

import martlet
import pytest
from harness import guarantee, until
from harness.pages import blocks
from numbered_rows import read_pages

#: A worker waits in the middle of each job, until it gets SIGUSR1.
PAUSING = [
    ("# scheduled.py", "from signal import *; pthread_sigmask(SIG_BLOCK, [SIGUSR1])"),
    ("# Do the work here.", "; sigwait([SIGUSR1])"),
]
#: The last transaction of each job counts it.
COUNTING = ("[Delete(key)]", '[Delete(key), martlet.Increment("finished")]')


@pytest.fixture
def node(start):
    """The index would outlast the test on a shared node."""
    return start()


@pytest.fixture
def start_worker(programs):
    """Each change replaces a text of the recipe. By default no claim ends during a test."""

    def start(*changes, claim_seconds=86400):
        (program,) = blocks("clients/recipes.md#scheduled-jobs", "python")
        for old, new in [*changes, COUNTING, ("+ 60", f"+ {claim_seconds}")]:
            assert program.count(old) == 1, old
            program = program.replace(old, new)
        return programs.start("python3", "-c", program)

    return start


def taken(*workers):
    return [line.split()[0] for worker in workers for line in worker.text.split("\n")[:-1]]


def await_finished(db, count, *workers):
    def finished():
        assert all(each.process.poll() is None for each in workers), [w.messages for w in workers]
        return int(entry.text) if (entry := db.get("finished")) else 0

    # Each thousand jobs have their own limit of time.
    for goal in [*range(1000, count, 1000), count]:
        until(lambda goal=goal: finished() >= goal, f"{goal} finished jobs", pause=0.1)


def poll_work(node):
    """The work of the recipe's query."""
    due = {"column": "due", "op": "le", "value": str(time.time())}
    body = {"prefix": "task/", "columns": [{"name": "due", "type": "float64"}], "where": [due]}
    return read_pages(node, body | {"order_by": [{"column": "due"}]}, 1000).work


@pytest.mark.parametrize("count", [300, pytest.param(30_000, marks=pytest.mark.long)])
def test_eight_workers_take_each_job_once(node, db, start_worker, count):
    """As many jobs are not due, and keep a scan from becoming cheap."""
    keys = [f"task/{number:05}" for number in range(count)]
    puts = [martlet.Put(key, {"due": number * 7919 % count}) for number, key in enumerate(keys)]
    puts += [martlet.Put(f"{key}-later", {"due": time.time() + 86400}) for key in keys]
    db.create_index("due", "task/", columns={"due": "float64"})
    for first in range(0, len(puts), 2000):
        db.txn(then=puts[first : first + 2000])
    first_work = poll_work(node)
    workers = [start_worker() for _ in range(8)]
    await_finished(db, count - count // 30, *workers)
    late_work = poll_work(node)
    await_finished(db, count, *workers)
    guarantee(sorted(taken(*workers)) == keys, "a job was lost, or taken twice")
    assert (db.count("task/"), db.get("finished").text) == (count, str(count))
    assert max(late_work, poll_work(node)) <= 3 * first_work


def test_a_late_job_runs_and_others_stay(db, start_worker):
    staying = {"task/future": {"due": time.time() + 86400}, "task/odd": {"due": "soon"}}
    db.txn(then=[martlet.Put(*each) for each in [*staying.items(), ("task/text", "no JSON")]])
    first = db.insert("task/", {"due": time.time()})
    worker = start_worker()
    await_finished(db, 1, worker)
    db.put("task/late", {"due": 0})
    await_finished(db, 2, worker)
    assert taken(worker) == [first.key.decode(), "task/late"]
    assert db.count("task/") == 3


def test_the_index_fits_the_poll(db, start_worker):
    """A query fails if it names an index that cannot serve it."""
    db.put("task/1", {"due": 0})
    await_finished(db, 1, start_worker(("limit=1000", 'limit=1000, index="due"')))


@pytest.mark.parametrize("fault", ["dead", "slow"])
def test_the_job_of_a_failed_worker_is_finished_once(db, start_worker, fault):
    db.put("task/1", {"due": 0})
    first = start_worker(*PAUSING, claim_seconds=1)
    first.await_that(lambda: taken(first), "the job")
    if fault == "dead":
        first.kill()
    second = start_worker()
    await_finished(db, 1, second)
    assert taken(second) == ["task/1"]
    if fault == "slow":
        second.kill()
        resume_until_next_job(db, first, "task/2")
    assert db.get("finished").text == "1"


def test_a_job_that_is_replaced_while_it_runs_is_not_lost(db, start_worker):
    db.put("task/1", {"due": 0})
    worker = start_worker(*PAUSING)
    worker.await_that(lambda: taken(worker), "the job")
    resume_until_next_job(db, worker, "task/1")
    assert (taken(worker), db.get("finished")) == (["task/1"] * 2, None)


def resume_until_next_job(db, worker, key):
    """The worker has then tried to finish its first job, and pauses in the second."""
    db.put(key, {"due": 0})
    worker.process.send_signal(signal.SIGUSR1)
    worker.await_that(lambda: len(taken(worker)) == 2, "the next job")
