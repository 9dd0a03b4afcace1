"""The programs in docs/clients/recipes.md, as a reader saves them: alone, at once, when one fails,
and with hostile input. Those in the folder `programs` run in the same way."""

import fcntl
import re
import shutil
import signal
import subprocess
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import martlet
import pytest
from harness import WAIT_SECONDS, environment, free_port, patience, refusing_address, send, until
from harness.pages import blocks


class Recipes:
    def __init__(self, folder, url):
        self.folder = folder
        self.url = url
        self.started = []
        programs = blocks("clients/recipes.md", "python", "sh")
        assert len(programs) == 6
        shutil.copytree(Path(__file__).with_name("programs"), folder, dirs_exist_ok=True)
        for program in programs:
            (folder / program.split()[1]).write_text(program)

    def change(self, name, old, new):
        text = (self.folder / name).read_text()
        assert old in text
        (self.folder / name).write_text(text.replace(old, new))

    def start(self, *words):
        """The output goes to a file, because a child that survives would keep a pipe open."""
        output = self.folder / f"output{len(self.started)}"
        with output.open("w") as file:
            process = subprocess.Popen(
                words, cwd=self.folder, env=environment(self.url), stdout=file
            )
        process.text = output.read_text
        self.started.append(process)
        return process

    def run(self, *words):
        process = self.start(*words)
        return process.wait(WAIT_SECONDS), process.text()

    def is_running(self):
        """Whether a process of CHILD is alive: they hold the lock of a file."""
        with (self.folder / "alive").open("a") as file:
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                return True
        return False


CHILD = "flock alive sleep 1000 & wait"


@pytest.fixture
def recipes(node, tmp_path):
    saved = Recipes(tmp_path, node.url)
    yield saved
    for process in saved.started:
        process.kill()
        process.wait()


def state(db):
    return {entry.key_text: entry.text for entry in db.scan()}


def job(text):
    return {"input": text}


def test_the_page_shows_what_happens(recipes):
    text = "".join(blocks("clients/recipes.md", "console"))
    text = text.replace("http://127.0.0.1:7171", recipes.url)
    steps = re.findall(r"(?m)^\$ (.*)\n((?:[^$].*\n)*)", text)
    assert len(steps) == 9
    variables = ""
    for command, expected in steps:
        if re.fullmatch(r"\w+=\S*", command):
            variables += command + "\n"
            continue
        said = recipes.run("bash", "-c", variables + command)[1]
        assert re.fullmatch(re.escape(expected.strip()).replace("…", ".*"), said.strip()), command


def test_transfers_at_the_same_time_move_what_they_report(db, recipes):
    db.txn(then=[martlet.Put("account/a", "20"), martlet.Put("account/b", "20")])
    orders = [("a", "b", "7"), ("b", "a", "5")] * 6
    orders = [(*order, str(number)) for number, order in enumerate(orders)]
    started = [recipes.start("python3", "transfer.py", *order) for order in orders]
    has_moved = [process.wait(WAIT_SECONDS) == 0 for process in started]
    change = 5 * sum(has_moved[1::2]) - 7 * sum(has_moved[::2])
    assert sum(has_moved) >= 6 and abs(change) <= 20
    assert db.delete_range("transfer/") == sum(has_moved)
    assert state(db) == {"account/a": str(20 + change), "account/b": str(20 - change)}


def test_a_transfer_survives_a_lost_response(db, recipes, proxy):
    db.txn(then=[martlet.Put("account/a", "100"), martlet.Put("account/b", "0")])
    recipes.url, proxy.steps = proxy.url, ["lose"]
    replays = proxy.node.metric("martlet_txn_replays_total")
    for _ in range(2):
        assert recipes.run("python3", "transfer.py", "a", "b", "30", "rent") == (0, "transferred\n")
    assert proxy.node.metric("martlet_txn_replays_total") == replays + 1
    assert db.delete_range("transfer/") == 1
    assert state(db) == {"account/a": "70", "account/b": "30"}


@pytest.mark.parametrize("order", ["a b -50", "a b 0", "a b 1.5", "a typo 5", "a other 5", "a a 5"])
def test_no_transfer_creates_or_takes_money(db, recipes, order):
    db.txn(then=[martlet.Put(key, "100") for key in ("account/a", "account/b", "other")])
    before = state(db)
    status, _ = recipes.run("python3", "transfer.py", *order.split(), "rent")
    db.delete("transfer/rent")
    assert (status, state(db)) == (0 if order == "a a 5" else 1, before)


def test_a_lock_has_one_holder(db, recipes):
    step = "echo $TOKEN >> tokens; sleep 0.05; echo $TOKEN >> tokens"
    started = [recipes.start("python3", "lock.py", "a", "sh", "-c", step) for _ in range(6)]
    assert [process.wait(WAIT_SECONDS) for process in started] == [0] * 6
    tokens = [int(line) for line in (recipes.folder / "tokens").read_text().split()]
    assert tokens == sorted(tokens) and len(set(tokens)) == 6
    assert state(db) == {}


@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGTERM, signal.SIGSTOP, "deleted"])
def test_no_child_of_the_command_survives_its_lock(db, recipes, fault):
    recipes.change("lock.py", "ttl=30", f"ttl={patience(3)}")
    holder = recipes.start("python3", "lock.py", "a", "sh", "-c", CHILD)
    until(recipes.is_running, "the command runs")
    if fault == "deleted":
        db.delete("lock/a")
        assert holder.wait(WAIT_SECONDS) == 1
    else:
        holder.send_signal(fault)
        until(lambda: db.get("lock/a") is None, "the lock expires")
    until(lambda: not recipes.is_running(), "the command has ended")


def test_no_child_of_a_finished_command_survives_its_lock(recipes):
    command = (
        "flock alive sh -c 'touch begun; sleep 1000' & until [ -e begun ]; do sleep 0.01; done"
    )
    assert recipes.run("python3", "lock.py", "a", "sh", "-c", command) == (0, "")
    until(lambda: not recipes.is_running(), "the child has ended")


def test_a_failed_leader_is_replaced(db, recipes):
    elected = "follower\nleader\n"
    recipes.change("leader.py", "ttl=10", f"ttl={patience(3)}")
    first = recipes.start("python3", "leader.py")
    until(lambda: db.get("scheduler/host"), "the first one works")
    second = recipes.start("python3", "leader.py")
    until(lambda: second.text() == "follower\n", "the second one follows")
    assert first.text() == elected
    first.send_signal(signal.SIGSTOP)
    until(lambda: second.text() == elected, "the second one leads")
    first.send_signal(signal.SIGCONT)
    until(lambda: first.text() == f"{elected}follower\n", "the first one steps down")


def test_the_shell_script_uses_the_next_address(db, recipes, proxy):
    with refusing_address() as refusing:
        recipes.url = f"{refusing}, {proxy.url},{db.url}"
        proxy.steps = ["lose"]
        assert recipes.run("sh", "allowed.sh", "ada") == (0, "")
        assert state(db) == {"recent/ada": "1", "requests/ada": "1"}


@pytest.mark.parametrize(
    "command, failed", [("", 0), ("typo", 0), ("sh -c typo", 0), ("python3 typo.py", 2)]
)
def test_a_worker_with_a_wrong_command_stops(db, recipes, command, failed):
    db.txn(then=[martlet.Put(f"job/{number}", job("photo")) for number in range(9)])
    assert recipes.run("python3", "worker.py", *command.split())[0] == 1
    assert (db.count("job/"), db.count("failed/"), db.count()) == (9 - failed, failed, 9)
    assert [entry.json() for entry in db.scan("job/")] == [job("photo")] * (9 - failed)


def test_the_queue_counts_each_job_once_while_a_node_is_killed(cluster, recipes):
    recipes.url = ",".join(node.url for node in cluster)
    recipes.change("pipeline.py", "AsyncClient()", f"AsyncClient(timeout={WAIT_SECONDS})")
    cluster.split("r", "kv")
    db = martlet.Client(recipes.url, timeout=WAIT_SECONDS)
    with db.watch("square/") as results:
        pipeline = recipes.start("python3", "pipeline.py")
        assert results.poll(WAIT_SECONDS)
    cluster[0].kill()
    assert (pipeline.wait(WAIT_SECONDS), pipeline.text()) == (0, "100 22100\n")


@pytest.mark.extras
def test_the_web_service(db, node, recipes):
    url = f"http://127.0.0.1:{(port := free_port())}"
    words = ["uvicorn", "shop:app", "--timeout-graceful-shutdown", "5", "--port", str(port)]
    recipes.start("python3", "-m", *words)

    def call(method, path, **headers):
        response = send(url, method, path, None, headers)
        return response.status, response.json()

    def serves():
        try:
            return call("GET", "/carts") == (200, {"carts": {}, "cursor": None})
        except ConnectionError:
            return False

    until(serves, "the service listens")
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"{url}/events", timeout=WAIT_SECONDS) as events:
        assert call("PUT", "/carts/ada", **{"Idempotency-Key": f"first-{port}"}) == (200, [])
        assert events.readline() == b'["ada"]\n'
    until(lambda: node.metric("martlet_watches_open") == 0, "the watch ends with its caller")
    with ThreadPoolExecutor(4) as pool:
        added = pool.map(lambda item: call("POST", f"/carts/ada?item={item}")[0], "abcdefgh")
        assert list(added) == [200] * 8
    assert call("PUT", "/carts/ada", **{"Idempotency-Key": f"first-{port}"})[0] == 200
    assert sorted(db.get("cart/ada").json()) == list("abcdefgh") and db.get("cart/ada").expires_at
    assert call("POST", "/carts/bob?item=a")[0] == 404
    db.txn(then=[martlet.Put(f"{kind}/{n}", []) for n in range(25) for kind in ("cart", "secret")])
    first = call("GET", "/carts")[1]
    second = call("GET", f"/carts?cursor={first['cursor']}")[1]
    assert (len(first["carts"] | second["carts"]), second["cursor"]) == (26, None)
    for cursor in ("wrong", db.page("secret/", limit=1).cursor):
        assert call("GET", f"/carts?cursor={cursor}")[0] == 400


def test_each_job_is_done_once_by_one_of_many_workers(db, recipes):
    db.txn(then=[martlet.Put(f"job/{number}", job(f"{number}\n")) for number in range(30)])
    workers = [recipes.start("python3", "worker.py", "cat") for _ in range(4)]
    assert [worker.wait(WAIT_SECONDS) for worker in workers] == [0] * 4
    done = "".join(worker.text() for worker in workers).split()
    assert (sorted(map(int, done)), state(db)) == (list(range(30)), {})


def test_a_job_is_data_and_a_failed_one_is_kept(db, recipes):
    hostile = "touch executed; $(touch executed)"
    db.txn(then=[martlet.Put("job/1", job(hostile)), martlet.Put("job/2", job("good"))])
    assert recipes.run("python3", "worker.py", "grep", "good") == (0, "good\n")
    assert (db.get("failed/1").json()["input"], db.count()) == (hostile, 1)
    assert not (recipes.folder / "executed").exists()


def test_a_job_that_is_replaced_while_it_runs_is_not_lost(db, recipes):
    db.put("job/1", job("old"))
    put = """curl -s -o /dev/null -X PUT -d '{"input":"new"}' "$MARTLET_URL/v1/kv/job/1" """
    replace = f"grep new || {put}"
    assert recipes.run("python3", "worker.py", "sh", "-c", replace) == (0, "new\n")


def test_a_job_of_a_failed_worker_is_done_by_another(db, recipes):
    recipes.change("worker.py", '"50"', f'"{patience(3)}"')
    recipes.change("worker.py", "+ 60", f"+ {patience(5)}")
    db.put("job/1", job("work"))
    first = recipes.start("python3", "worker.py", "sh", "-c", CHILD)
    until(recipes.is_running, "the job runs")
    first.kill()
    assert recipes.run("python3", "worker.py", "flock", "-n", "alive", "cat") == (0, "work")
    assert state(db) == {}


@pytest.mark.parametrize(
    "name", ['x"},{"op":"delete","key":"victim"},{"op":"get","key":"x', "a\\", "$(id) é\n", "-n"]
)
def test_a_user_name_is_only_a_name(db, recipes, name):
    db.put("victim", "alive")
    assert recipes.run("sh", "allowed.sh", name) == (0, "")
    assert state(db) == {"victim": "alive", f"recent/{name}": "1", f"requests/{name}": "1"}


def test_the_rate_limit_says_no_if_it_cannot_count(db, recipes):
    db.put("recent/ada", "no number")
    assert recipes.run("sh", "allowed.sh", "ada")[0] != 0
    assert recipes.run("sh", "allowed.sh", "")[0] != 0
    with refusing_address() as recipes.url:
        assert recipes.run("sh", "allowed.sh", "bob")[0] != 0
