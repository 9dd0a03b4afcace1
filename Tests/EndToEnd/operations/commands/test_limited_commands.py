"""Every command completes with a token that has low limits, and costs no more than its job."""

import re

import pytest
from harness import SMALL, Node, until

LIMITS = ["--requests-per-second 1", "--bytes-per-second 4KiB", "--work-per-second 5"]
# Each command has a word that only its complete output has. Later ones use what earlier ones leave.
# These need several requests, so each run of the tests has them.
USUAL = {
    "backup saved && martlet verify saved": "3 keys",
    "restore base --replace --with-configuration": "0 quotas restored",
    "kv get t/c --at 0s": "third",
    "kv scan t/": "third",
    "kv export t/": "third",
    "du": "t/",
    "stores": "leader",
    "token update other --read raw:": "",
    "kv lock job -- echo held": "held",
}
# The cost of these must not depend on the size of t/.
SMALL_JOBS = {
    "raw put t/r 1": "",
    "raw get t/r": "1",
    "raw increment t/r": "2",
    "raw touch t/r --ttl 1h": "",
    "raw scan t/ --limit 1": "t/",
    "raw delete t/r": "",
    "raw import rows.csv --prefix t/ --key-column id": "2 entries",
    "raw delete --prefix t/row --yes": "2",
    "kv put t/j '{\"n\":1}'": "",
    "kv patch t/j '{\"n\":2}'": "",
    "kv get t/j --at 0s": '"n":2',
    "kv history t/j": '"n":1',
    "kv insert t/new/ 1": "t/new/",
    "kv increment t/n": "1",
    "kv touch t/n --ttl 1h": "",
    "kv txn txn.json": "",
    "kv undo t/j --to 0s": "",
    "kv delete t/n": "",
    "kv put t/j 1 > version": "",
    "kv import rows.csv --prefix t/ --key-column id": "2 entries",
    "kv scan t/ --limit 1": "t/",
    "kv columns t/row": "name",
    "kv query t/row -c name:text": "Ada",
    "kv watch t/row --since $(cat version) --limit 1": "Ada",
    "kv lock job -- echo held": "held",
    "kv patch --prefix t/row --where name:text.eq.Ada {} --yes": "1 key patched",
    "kv delete --prefix t/row --where name:text.is_null --yes": "0 keys removed",
    "kv delete --prefix t/row --yes": "2",
    "index list": "",
    "quota set shop kv:shop/ 1GiB": "",
    "quota list": "shop",
    "quota remove shop": "",
    "token create guest --read kv:": "",
    "token show guest": "guest",
    "token list": "guest",
    "token rotate guest": "",
    "token revoke guest": "",
    "token check rows.csv 2>&1 | grep jwt_refused": "malformed",
    "txn list": "",
    "top --once": "",
    "requests list": "",
    "slow": "",
    "events": "token_changed",
    "log --level debug --for 1s": "debug",
    "status": "survival",
    "healthcheck": "",
    "settings": "replicas",
    "moves": "",
    "region list": "",
    "region show": "leader",
}
LARGE_JOBS = {
    "raw count t/": "0",
    "raw export t/": "",
    "kv count t/": "5",
    "index create names t/ -c name:text": "",
    "index remove names": "",
    "bundle support.tar.gz": "",
    "archive run kept --flush-every 1s 2>log & until martlet archive verify kept; do sleep 1; done;"
    " kill $!; wait $!": "",
    "archive backup kept": "reaches",
    "restore --archive kept --replace --with-configuration": "restored",
}
OF_CLUSTERS = {
    "region split --kv t/m": "",
    "transfer-leader 2": "",
    "drain 3": "",
    "undrain 3": "",
    "stores --safe-to-stop 3": "",
    "drain 4 --empty --wait": "",
    "undrain 4": "",
    "settings --balance false": "",
    "region merge --kv t/m": "",
}
# These ask no node with a token. `bench` measures refusals too, and a move or a rollback is
# one request.
EXEMPT = {
    *("serve", "playground", "verify", "recover", "encrypt", "decrypt", "doctor", "version"),
    *("completion", "config show", "config validate", "token recover", "archive list"),
    *("archive verify", "archive export", "bench", "region move", "requests cancel"),
    "txn rollback",
}


class Jobs:
    """Runs each command with an unused token."""

    def __init__(self, programs, shell, url):
        self.shell, self.count = shell, 0
        programs.url = url
        shell("martlet backup base; martlet token create admin --role admin --file admin")
        programs.variables["MARTLET_TOKEN_FILE"] = "admin"
        shell("martlet token create other --read kv:")
        (programs.folder / "rows.csv").write_text("id,name\nrow1,Ada\nrow2,Bob\n")
        (programs.folder / "txn.json").write_text('{"then":[{"op":"increment","key":"t/n"}]}')

    def run(self, command, limit="", status=0):
        self.count += 1
        name = f"job{self.count}"
        self.shell(f"martlet token create {name} --role admin {limit} --file {name}")
        return self.shell(f"export MARTLET_TOKEN_FILE={name}; martlet {command}", status)

    def complete(self, commands, limit=""):
        for command, word in commands.items():
            done = self.run(command, limit)
            assert word in done.text + done.messages, command
            # A transfer says that it waits. Any other mention is a step that was given up.
            assert not re.search(r"\]: (?!continuing).*reached its limit", done.messages), command


@pytest.fixture
def own_node(tmp_path):
    with Node(tmp_path / "node", *SMALL) as node:
        for key, value in ("a", "1" * 5000), ("b", "2"), ("c", "third"):
            node.succeed("PUT", f"/v1/kv/t/{key}", value.encode())
        yield node


@pytest.fixture
def jobs(programs, shell, own_node):
    return Jobs(programs, shell, own_node.url)


def test_the_tables_have_every_command(shell):
    def commands(group):
        _, _, listed = shell(f"martlet {group} --help").text.partition("SUBCOMMANDS:")
        names = [f"{group} {name}".strip() for name in re.findall(r"^  ([a-z-]+) ", listed, re.M)]
        return [each for name in names for each in ([] if group else commands(name)) or [name]]

    tested = [*USUAL, *SMALL_JOBS, *LARGE_JOBS, *OF_CLUSTERS, *EXEMPT]
    for name in commands(""):
        assert any(f"{line} ".startswith(f"{name} ") for line in tested), name


@pytest.mark.parametrize("limit", LIMITS)
def test_commands_with_several_requests_complete(limit, jobs):
    jobs.complete(USUAL, limit)


@pytest.mark.long
@pytest.mark.parametrize("limit", LIMITS)
def test_all_other_commands_complete(limit, jobs):
    jobs.complete(SMALL_JOBS | LARGE_JOBS, limit)


@pytest.mark.long
@pytest.mark.parametrize("limit", LIMITS)
def test_commands_that_change_a_cluster_complete(limit, new_cluster, programs, shell):
    cluster = new_cluster(4, replicas=3)
    Jobs(programs, shell, cluster[0].url).complete(OF_CLUSTERS, limit)


@pytest.mark.long
def test_a_small_job_costs_little_beside_a_large_table(own_node, programs, shell, tmp_path):
    (tmp_path / "large.csv").write_text("key,value\n" + "".join(f"{n},1\n" for n in range(100_000)))
    for space in "raw", "kv":
        shell(f"martlet {space} import large.csv --prefix t/large/ --url {own_node.url}")
    jobs = Jobs(programs, shell, own_node.url)
    own_node.secret = (tmp_path / "admin").read_text().strip()
    jobs.complete(SMALL_JOBS | {"raw count t/": "100000"})

    def work(number):
        label = f'token="job{number}"'
        return own_node.metric("martlet_token_work_total", label, is_optional=True) or 0

    whole = until(lambda: work(jobs.count), "the work of the count")
    for number, command in enumerate(SMALL_JOBS, 1):
        assert work(number) < whole / 2, command


def test_a_token_that_is_used_up_ends_a_command_at_once(jobs):
    done = jobs.run("kv get t/a; martlet kv get t/a", "--bytes-per-second 10", 75)
    assert "error[rate_limited]" in done.messages
