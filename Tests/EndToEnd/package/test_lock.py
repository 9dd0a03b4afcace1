"""`Client.lock`: exclusion, tokens, renewal and loss."""

import time
from concurrent.futures import ThreadPoolExecutor

import martlet
import pytest
from harness import patience, until
from harness.proxy import problem


def test_holders_follow_each_other_with_rising_tokens(db):
    events = []

    def hold(_):
        with db.lock("lock") as lock:
            events.append(lock.token)
            db.put("work", "takes a moment")
            events.append(lock.token)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(hold, range(12)))
    assert events == sorted(events) and len(set(events)) == 12
    assert db.get("lock") is None


def test_a_lock_is_renewed_beyond_its_first_expiry(db):
    with db.lock("lock", ttl=patience(3)) as lock:
        first = db.get("lock").expires_at.timestamp()
        with pytest.raises(martlet.LockTimeout), db.lock("lock", wait=first - time.time() + 0.5):
            pytest.fail("two holders")
        assert lock.is_held
    with pytest.raises(RuntimeError), lock:
        pytest.fail("a second use")


def test_a_lost_lock_fences_its_holder_and_leaves_the_next_one_alone(db):
    with pytest.raises(martlet.LockLost), db.lock("lock", ttl=patience(3)) as lock:
        db.put("lock", "another holder")
        assert not db.txn([lock.condition], [martlet.Put("report", "stale")])
        until(lambda: not lock.is_held, "the renewal notices the loss")
    assert (db.get("lock").text, db.get("report")) == ("another holder", None)


def test_a_holder_without_renewals_gives_up(proxy):
    with (
        pytest.raises(martlet.LockLost),
        martlet.Client(proxy.url).lock("lock", ttl=patience(3)) as lock,
    ):
        proxy.steps = [problem(503, "no_leader", "same_request")] * 1000
        lock.run(["sleep", "600"])
        pytest.fail("the command has ended by itself")


def test_a_success_that_arrives_after_the_expiry_is_no_lock(db, proxy):
    def pass_on():
        until(lambda: db.txn([martlet.Compare("lock", exists=False)], [taken]), "it expires")

    taken = martlet.Put("lock", "another holder")
    proxy.steps = [pass_on]
    with (
        pytest.raises(martlet.LockTimeout),
        martlet.Client(proxy.url).lock("lock", ttl=patience(1), wait=0),
    ):
        pytest.fail("two holders")


@pytest.mark.parametrize(
    "command, status",
    [
        (["sh", "-c", 'test "$(cat)" = "in$A" && exit 3'], 3),
        (["sh", "-c", "kill -TERM $$"], 143),
        (["sh", "-c", "kill -KILL 0"], 137),
        (["./no such program"], 127),
    ],
)
def test_a_command_returns_its_status(db, command, status):
    with db.lock("lock") as lock:
        assert lock.run(command, input=b"input", env={"A": "put"}) == status
        with pytest.raises(TypeError, match="list of words"):
            lock.run("echo text")
    with pytest.raises(martlet.LockLost):
        lock.run(command)
