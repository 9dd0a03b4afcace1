"""No process that `kv lock` or `kv watch --exec` has started outlives it, unless it is kept."""

import signal

import pytest
from harness import patience, until
from jobs import is_running

JOB = "flock alive sleep 1000"
# Each leaves the command's process group. The last one also loses its parent and its variables.
ESCAPES = [
    f"exec timeout 1000 {JOB}",
    f"timeout 1000 {JOB}; true",
    f"(setsid env -i {JOB} &); sleep 1000",
]


def begin(programs, *words):
    command = programs.start("martlet", "kv", *words)
    command.await_that(lambda: is_running(programs), "running job")
    return command


@pytest.mark.parametrize("script", ESCAPES)
@pytest.mark.parametrize("fault", ["the key is deleted", signal.SIGKILL, signal.SIGSTOP])
def test_a_job_ends_before_the_next_holder_begins(db, programs, script, fault):
    holder = begin(programs, "lock", "lock", "--ttl", f"{patience(3)}s", "--", "sh", "-c", script)
    if isinstance(fault, str):
        db.delete("lock")
        assert holder.wait() == 76
    else:
        holder.process.send_signal(fault)
    programs.run("martlet", "kv", "lock", "lock", "--", "flock", "--nonblock", "alive", "true")


def test_a_daemon_ends_with_the_command_that_has_started_it(db, programs):
    script = f"setsid {JOB} & until [ -e go ]; do sleep 0.02; done"
    holder = begin(programs, "lock", "lock", "--", "sh", "-c", script)
    (programs.folder / "go").touch()
    assert holder.wait() == 0 and not is_running(programs)


def test_the_other_children_of_a_shell_are_left_alone(db, programs):
    script = f"{JOB} & echo $! > other; exec martlet kv lock lock -- sh -c 'kill -KILL 0'"
    programs.run("sh", "-c", script, status=137)
    other = int((programs.folder / "other").read_text())
    until(lambda: is_running(programs), "the other child runs")
    programs.run("sh", "-c", f"kill {other} $(cat /proc/{other}/task/{other}/children)")


@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGKILL])
def test_the_command_of_a_watch_ends_with_it(db, programs, how):
    db.put("k", "1")
    script = f"trap 'touch cleaned; exit' TERM; setsid {JOB} & wait"
    watch = begin(programs, "watch", "--initial", "--exec", script)
    watch.process.send_signal(how)
    assert watch.wait() == -how
    until(lambda: not is_running(programs), "the job has ended")
    assert (programs.folder / "cleaned").exists() == (how == signal.SIGTERM)


def test_what_a_watch_starts_in_the_background_lives_as_long_as_the_watch(db, programs):
    since = db.version()
    db.put("k", "1")
    script = f"if [ -e alive ]; then ! flock --nonblock alive true; else {JOB} & fi"
    watch = begin(programs, "watch", "--since", since, "--limit", 2, "--exec", script)
    db.put("k", "2")
    assert watch.wait() == 0 and not is_running(programs)


@pytest.mark.parametrize("words", ["lock lock -- sh -c", "watch --initial --exec"])
def test_a_daemon_can_be_kept(db, programs, words):
    db.put("k", "1")
    daemon = "until [ -e go ]; do sleep 0.02; done; touch survived"
    name, *rest = words.split()
    script = f"setsid timeout {patience(60)} sh -c '{daemon}' & exit 1"
    programs.run("martlet", "kv", name, "--keep-daemons", *rest, script, status=1)
    assert db.get("lock") is None
    (programs.folder / "go").touch()
    until((programs.folder / "survived").exists, "the daemon works")


def test_no_daemon_is_kept_if_the_lock_is_lost(db, programs):
    script = f"trap 'exit 0' TERM; setsid {JOB} & wait"
    options = ["--keep-daemons", "--ttl", f"{patience(3)}s"]
    holder = begin(programs, "lock", "lock", *options, "--", "sh", "-c", script)
    db.delete("lock")
    assert holder.wait() == 76 and not is_running(programs)
