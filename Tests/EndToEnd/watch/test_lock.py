"""`martlet kv lock`: exclusion, statuses, signals, the terminal, and the end of the command."""

import os
import pty
import select
import signal

import martlet
import pytest
from harness import patience, refusing_address, until
from jobs import is_running

# The processes hold the lock of a file while they live, and ignore SIGTERM.
STUBBORN = "trap '' TERM; flock alive sleep 1000 & wait"
SHORT_TTL = f"{patience(3)}s"


@pytest.fixture(autouse=True)
def no_ignored_signals():
    """The programs would inherit what a shell ignores for a background job, or nohup does."""
    signals = (signal.SIGINT, signal.SIGQUIT, signal.SIGHUP)
    ignored = [n for n in signals if signal.getsignal(n) == signal.SIG_IGN]
    for number in ignored:
        signal.signal(number, lambda *_: None)
    yield
    for number in ignored:
        signal.signal(number, signal.SIG_IGN)


def lock(programs, script, *options):
    return programs.start("martlet", "kv", "lock", "lock", *options, "--", "sh", "-c", script)


def hold(programs, script=STUBBORN, *options):
    holder = lock(programs, script, *options)
    holder.await_that(lambda: is_running(programs), "running command")
    return holder


def test_holders_follow_each_other_with_rising_tokens(db, programs):
    step = "echo $MARTLET_FENCING_TOKEN >> tokens"
    holders = [lock(programs, f"{step}; sleep 0.05; {step}") for _ in range(6)]
    assert [(holder.wait(), holder.messages) for holder in holders] == [(0, "")] * 6
    tokens = [int(line) for line in (programs.folder / "tokens").read_text().split()]
    assert tokens == sorted(tokens) and len(set(tokens)) == 6
    assert db.get("lock") is None


def test_waiting_clients_do_not_poll(db, node, programs):
    python = "import martlet\nwith martlet.Client().lock('lock'): print('python')"
    with db.lock("lock", ttl=600):
        waiters = [lock(programs, "echo command"), programs.start("python3", "-c", python)]
        until(lambda: node.metric("martlet_watches_open") == 2, "both watch the key")
        refused = lock(programs, "echo early", "--wait", "1s")
        assert (refused.wait(), refused.text) == (75, "")
        assert "error[lock_taken]" in refused.messages
        assert [waiter.text for waiter in waiters] == ["", ""]
    assert [(waiter.wait(), waiter.text) for waiter in waiters] == [
        (0, "command\n"),
        (0, "python\n"),
    ]


def test_a_signal_ends_a_client_that_waits(db, node, programs):
    with db.lock("lock"):
        waiter = lock(programs, "echo ran")
        until(lambda: node.metric("martlet_watches_open") == 1, "it watches the key")
        waiter.process.terminate()
        assert (waiter.wait(), waiter.text) == (-signal.SIGTERM, "")


def test_the_lock_is_renewed_and_its_owner_fences_writes(db, programs):
    script = "echo $MARTLET_LOCK_OWNER; flock alive sleep 1000"
    holder = hold(programs, script, "--ttl", SHORT_TTL)
    first = db.get("lock")
    assert holder.text == f"{first.text}\n"
    until(lambda: db.get("lock").expires_at > first.expires_at, "the lock is renewed")
    assert lock(programs, "true", "--wait", "0").wait() == 75 and is_running(programs)


@pytest.mark.parametrize(
    "command, status",
    [
        (["sh", "-c", 'test "$1" = --ttl && exit 3', "sh", "--ttl"], 3),
        (["sh", "-c", "kill -TERM $$"], 143),
        (["sh", "-c", "kill -KILL 0"], 137),
        (["sh", "-c", "kill -PIPE $$"], 141),
        (["sh", "-c", "kill -INT $$"], -signal.SIGINT),
        (["./no such program"], 127),
        (["/"], 126),
        ([], 64),
    ],
)
def test_the_status_is_that_of_the_command(db, programs, command, status):
    programs.run("martlet", "kv", "lock", "lock", "--", *command, status=status)
    assert db.get("lock") is None


def test_the_command_inherits_the_standard_streams_and_nothing_else(programs):
    script = "echo input | martlet kv lock lock -- sh -c 'cat; ls /proc/$$/fd'"
    assert programs.run("sh", "-c", script).text.split() == ["input", "0", "1", "2"]


@pytest.mark.parametrize("name", ["TERM", "INT", "HUP", "QUIT", "USR1"])
def test_a_signal_is_passed_on_and_the_lock_is_held_to_the_end(db, programs, name):
    script = f"trap 'martlet kv get lock && exit 7' {name}; flock alive sleep 1000 & wait"
    holder = hold(programs, script)
    holder.process.send_signal(signal.Signals[f"SIG{name}"])
    assert holder.wait() == 7 and db.get("lock") is None
    until(lambda: not is_running(programs), "the child has ended")


@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP])
def test_the_command_ends_before_the_next_holder_begins(programs, fault):
    holder = hold(programs, STUBBORN, "--ttl", SHORT_TTL)
    holder.process.send_signal(fault)
    assert lock(programs, "flock --nonblock alive true").wait() == 0
    if fault == signal.SIGSTOP:
        holder.process.send_signal(signal.SIGCONT)
        assert holder.wait() == 76


def test_the_command_ends_if_the_cluster_hangs(start, programs):
    node = start()
    programs.url = node.url
    script = "trap 'echo warned' TERM; (trap '' TERM; flock alive sleep 1000) & wait; wait"
    holder = hold(programs, script, "--ttl", SHORT_TTL)
    with node.frozen():
        assert (holder.wait(), holder.text) == (76, "warned\n")
        until(lambda: not is_running(programs), "the child has ended")
    assert "warning[lock_not_renewed]" in holder.messages
    assert "error[lock_lost]: the lock was not renewed in time" in holder.messages


def test_a_lock_that_is_taken_away_is_lost_and_left_alone(db, programs):
    holder = hold(programs, STUBBORN, "--ttl", SHORT_TTL)
    db.put("lock", "another holder")
    assert holder.wait() == 76 and "deleted or replaced" in holder.messages
    until(lambda: not is_running(programs), "the child has ended")
    assert db.get("lock").text == "another holder"
    db.delete("lock")
    assert lock(programs, "martlet kv delete lock").wait() == 76


def test_without_a_cluster_nothing_runs(programs):
    with refusing_address() as programs.url:
        unlocked = lock(programs, "echo ran")
        assert (unlocked.wait(), unlocked.text) == (69, "")


@pytest.mark.long
def test_a_lock_outlives_the_node_that_gave_it(cluster, programs):
    programs.url = ",".join(node.url for node in cluster)
    holder = hold(
        programs, "flock alive sh -c 'until [ -e go ]; do sleep 0.05; done'", "--ttl", patience(20)
    )
    waiter = lock(programs, "flock --nonblock alive true")
    until(lambda: cluster[0].metric("martlet_watches_open") == 1, "the second client waits")
    cluster[0].kill()
    db = martlet.Client(programs.url)
    before = db.get("lock")
    until(lambda: db.get("lock").expires_at > before.expires_at, "the lock is renewed")
    (programs.folder / "go").touch()
    assert (holder.wait(), waiter.wait()) == (0, 0)


def test_the_command_can_use_the_terminal_of_a_shell(db, programs):
    shell, terminal = pty.fork()
    if shell == 0:
        os.execvpe("bash", ["bash", "--norc", "-i"], programs.environment() | {"HISTFILE": ""})
    screen = bytearray()

    def type_and_await(keys, expected):
        screen.clear()
        os.write(terminal, keys)

        def is_shown():
            if select.select([terminal], [], [], 0)[0]:
                screen.extend(os.read(terminal, 4096))
            return expected in screen

        until(is_shown, f"the terminal shows {expected}")

    try:
        script = b"'echo $((6*7)); while read line; do echo got-$line; done'"
        type_and_await(b"martlet kv lock lock -- sh -c " + script + b"\n", b"42")
        type_and_await(b"one\n", b"got-one")
        type_and_await(b"\x1a", b"Stopped")
        type_and_await(b"fg\n", b"read line")
        type_and_await(b"two\n", b"got-two")
        os.write(terminal, b"\x03")
        until(lambda: db.get("lock") is None, "the lock is released")
        type_and_await(b"echo status-$?\n", b"status-130")
    finally:
        os.close(terminal)
        os.kill(shell, signal.SIGKILL)
        os.waitpid(shell, 0)
