"""All parts together, for MINUTES (60) at RATE (300) requests per second: `make soak`.

Three encrypted nodes with tokens, quotas and delayed links serve transfers, patches, locks,
indexes, a watch and pgbench, while an archive follows them, nodes are killed and regions split.
The locks and the watch sign in with JWTs that expire within seconds.
Then all nodes are destroyed, and new clusters get two moments of the archive.

The first node is never killed, because a restart would hide a leak. The report shows that node.
"""

import contextlib
import itertools
import os
import secrets
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random

import endurance
import flatness
import martlet
import pgbench
import pytest
import workloads
from admin import right
from harness import CORES, WAIT_SECONDS, Cluster, Programs, require
from harness.busy import require_bounded_work
from harness.network import Network
from loads import Ballast
from servers import Server, private_folder
from sessions import Session
from signin.issuer import Issuer
from soak_clients import (
    FailoverLoad,
    FullTenant,
    Locks,
    Mirror,
    Patches,
    lasting_keys,
    require_equal,
)
from soak_indexes import WRITERS, Members
from soak_sign_in import SignIn

MINUTES = float(os.environ.get("MINUTES") or 60)
RATE = float(os.environ.get("RATE") or 300)
ROUND_TRIP_SECONDS = 0.004
# The time from the return of a node to the next kill, and the longest absence of a node.
CALM_SECONDS, DOWN_SECONDS = 15, 10
# The archive and the watch may fall behind by this much.
HISTORY_SECONDS = 120
# A read holds its version for 20 minutes, which is longer than the warm-up. A leader that is killed
# has recorded at least half of the time that it counted down, so a hold may last twice as long.
HOLD_SECONDS = 2 * 20 * 60
SCHEMA = "soak"
FIRST_BORDERS = [workloads.ACCOUNTS[50], Locks.pair[1], f"{SCHEMA}/pgbench_branches/", "member/2/"]
LATER_BORDERS = [
    *workloads.ACCOUNTS[5::10], "document/", "hot", "queue/", "queue/1/", "session/", "session/1/",
    *(f"{SCHEMA}/pgbench_accounts/{number:019}" for number in range(10, 100, 20)),
    f"{SCHEMA}/pgbench_history/", f"{SCHEMA}/pgbench_tellers/", f"{FullTenant.prefix}0/{5:09}",
    "member/0/25", "member/1/", "member/3/",
]


def new_key_file(path: Path) -> Path:
    path.touch(0o600)
    path.write_text(secrets.token_hex(32) + "\n")
    return path


def encrypted_cluster(folder: Path) -> Network:
    # A small cache is full before the warm-up ends.
    key_file = new_key_file(folder.with_suffix(".key"))
    options = [*CORES, "--cache-size", "16MiB", "--encryption-key-file", key_file]
    return Network(3, tokens=True, options=options, folder=folder, round_trip=ROUND_TRIP_SECONDS)


def urls(cluster: Cluster) -> str:
    """Clients ask the last node first, which will be killed."""
    return ",".join(node.url for node in reversed(cluster.nodes))


def new_token(cluster: Cluster, name: str, **terms: object) -> str:
    return cluster.succeed("PUT", f"/v1/tokens/{name}", terms)["secret"]


def connect(cluster: Cluster) -> martlet.Client:
    token = new_token(cluster, f"client-{secrets.token_hex(4)}", rights=[right("kv", "")])
    return martlet.Client(urls(cluster), token=token, timeout=WAIT_SECONDS)


def administer(cluster: Cluster) -> martlet.Client:
    return martlet.Client(urls(cluster), token=cluster.secret, timeout=WAIT_SECONDS)


def attach(sql: Session, cluster: Cluster) -> None:
    file = private_folder() / "token"
    file.write_text(new_token(cluster, "sql", rights=[right("kv", f"{SCHEMA}/")]))
    sql.run("CREATE EXTENSION IF NOT EXISTS martlet")
    sql.run(f"CALL martlet.attach('{SCHEMA}', '{urls(cluster)}', token_file => '{file}')")
    sql.run(f"SET search_path = {SCHEMA}")


def check_tables(sql: Session, transactions: int) -> None:
    pgbench.check_balances(sql, transactions)
    assert sql.run("SELECT * FROM martlet.check('pgbench_accounts')") == []


class Archive:
    """An encrypted archive that takes several full backups in a run, and deletes the old ones."""

    def __init__(self, cluster: Cluster, programs: Programs) -> None:
        self.cluster, folder = cluster, programs.folder
        key_file = new_key_file(folder / "archive.key")
        self.place = [folder / "archive", "--archive-key-file", key_file]
        (folder / "archive.token").write_text(new_token(cluster, "archive", role="backup"))
        every = f"{max(1, round(MINUTES / 6))}m"
        self.writer = programs.start(
            "martlet", "archive", "run", *self.place, "--token-file", "archive.token",
            "--full-every", every, "--raw-every", every, "--keep", "20m")
        self.await_present()

    def require_running(self) -> None:
        log = self.writer.messages
        require(self.writer.process.poll() is None and "archive_gap" not in log, log[-3000:])

    def await_present(self) -> None:
        now, name = time.time(), "martlet_archive_stored_timestamp_seconds"

        def has_stored() -> bool:
            self.require_running()
            # Versions may be ahead of the clock, by less than a second.
            return max(node.metric(name, is_optional=True) for node in self.cluster) > now + 1

        self.cluster.until(has_stored, "the archive reaches the present", pause=1)


class Soak:
    """The clients and the faults of one cluster."""

    def __init__(self, cluster: Cluster, sql: Session, programs: Programs) -> None:
        self.cluster = cluster
        self.hot_key, self.patches = workloads.HotKey(), Patches()
        self.tenant, self.locks, self.ballast = FullTenant(), Locks(), Ballast(1)
        self.kills = self.splits = self.sql_commits = 0
        # The version of a moment at which all clients were at work.
        self.busy_version = 0
        cluster.divide(workloads.RAW_SPLITS, FIRST_BORDERS)
        workloads.prepare(cluster[0])
        cluster.configure(history_seconds=HISTORY_SECONDS)
        self.ballast.write(cluster)
        cluster.command("quota", "set", "all", "kv:", "100GiB")
        cluster.command("quota", "set", "tenant", f"kv:{FullTenant.prefix}", FullTenant.quota_bytes)
        attach(sql, cluster)
        pgbench.create_tables(sql, SCHEMA)
        sql.run("CREATE INDEX ON pgbench_accounts (abalance)")
        self.members, self.admin = Members(), administer(cluster)
        self.members.declare(self.admin)
        self.archive = Archive(cluster, programs)

    def run(self, db: martlet.Client, sign_in: SignIn) -> endurance.Report:
        """The first client that fails stops the others."""
        load, mirror = FailoverLoad(self.cluster.nodes, self.cluster[:1]), Mirror(db)
        # Each workload with its number of clients and its share of the requests.
        mix = [
            (workloads.teller, 6, 0.3),
            (self.members, WRITERS, 0.1),
            (workloads.queue, 2, 0.1),
            (workloads.expiring("/v1/raw/kv"), 2, 0.1),
            (workloads.expiring("/v1/kv"), 2, 0.1),
            (self.hot_key, 4, 0.13),
            (self.patches, 4, 0.15),
            (self.tenant, 1, 0.02),
        ]
        tasks = [
            *((load.run, workload, index, clients / (RATE * share))
              for workload, clients, share in mix for index in range(clients)),
            *((work, load.stop) for work in (mirror.run, self.run_sql, self.disturb, sign_in.run)),
            *[(self.locks.run, db, load.stop)] * 3,
            (self.members.run, self.admin, load.stop),
        ]
        with self.admin, ThreadPoolExecutor(len(tasks)) as pool:
            runs = [pool.submit(*task) for task in tasks]
            for run in runs:
                run.add_done_callback(lambda _: load.stop.set())
            try:
                report = endurance.observe(load, MINUTES)
                # An error of this request must not hide that of the client which has failed.
                if not load.stop.is_set():
                    self.busy_version = db.version()
            finally:
                load.stop.set()
        for run in runs:
            run.result()
        mirror.finish(db)
        print(f"{report.requests} requests; repeated: {dict(report.repeated)}")
        print(f"{self.kills} kills, {self.splits} splits, {self.sql_commits} SQL commits, "
              f"{mirror.commits} watched commits, {self.tenant.refusals} refusals by the quota")
        print(f"{self.members.duplicates} refused duplicates, {self.members.builds} built indexes")
        print(f"{sign_in.renewals} renewed JWTs, {sign_in.visitors} visitors, "
              f"{sign_in.rotations} changes of the issuer's keys")
        return report

    def run_sql(self, stop: threading.Event) -> None:
        limits = ["-R", str(RATE / 60), "-T", str(round(MINUTES * 60) + WAIT_SECONDS)]
        with pgbench.start(SCHEMA, self.cluster.folder, *limits) as run:
            try:
                while not stop.wait(1):
                    require(run.poll() is None, "pgbench has ended")
                # pgbench takes this for the end of its time, and finishes its transactions.
                run.send_signal(signal.SIGALRM)
                self.sql_commits = pgbench.processed(run)
            finally:
                run.kill()

    def disturb(self, stop: threading.Event) -> None:
        """Kills two of the nodes in turn, and spreads the splits over the run."""
        cluster, random, began = self.cluster, Random(0), time.monotonic()
        borders = random.sample(LATER_BORDERS, len(LATER_BORDERS))
        for victim in itertools.cycle(reversed(cluster[1:])):
            if stop.wait(CALM_SECONDS):
                return
            self.archive.require_running()
            cluster.command("stores", "--safe-to-stop", victim.id, "--wait")
            # Otherwise all leaders would soon be on the node that is never killed.
            cluster.spread_leaders()
            victim.busy.measure()
            if self.kills % 3 == 0:
                cluster.transfer_leader("1", victim.id)
            victim.kill()
            self.kills += 1
            if self.splits < len(borders) * min(1, (time.monotonic() - began) / (MINUTES * 60)):
                cluster.split(borders[self.splits], "kv")
                self.splits += 1
            stop.wait(random.uniform(0, DOWN_SECONDS))
            cluster.start([victim])

    def check(self, cluster: Cluster, sql: Session) -> None:
        for node in cluster:
            for clients in self.hot_key, self.patches, self.tenant, self.locks:
                clients.check(node)
        self.ballast.check(cluster)
        check_tables(sql, self.sql_commits)
        self.check_indexes(cluster, is_final=True)

    def check_indexes(self, cluster: Cluster, is_final: bool) -> None:
        with administer(cluster) as admin:
            self.members.check(cluster, admin, is_final)


@pytest.mark.long
def test_all_parts_together(tmp_path: Path, issuer: Issuer) -> None:
    require(MINUTES >= 1 and RATE >= 50, "MINUTES has to be at least 1, and RATE at least 50")
    print(f"The logs and the archive are in {tmp_path}.")
    # The end of this block kills the archive's writer and the nodes, and deletes the stores.
    with (
        encrypted_cluster(tmp_path / "first") as cluster,
        contextlib.closing(Programs(tmp_path, urls(cluster))) as programs,
        Session() as sql,
        connect(cluster) as db,
    ):
        soak = Soak(cluster, sql, programs)
        sign_in = SignIn(cluster, urls(cluster), issuer)
        with sign_in.connect(token=sign_in.jwt_of_service) as service:
            report = soak.run(service, sign_in)
        assert soak.kills and soak.splits and sign_in.rotations
        moments = {"busy": lasting_keys(db, soak.busy_version), "last": lasting_keys(db)}
        soak.check(cluster, sql)
        soak.archive.await_present()
        steps = {f"the load on {node}": node.busy.measure() for node in cluster}
    with contextlib.closing(programs):
        programs.run("martlet", "archive", "verify", *soak.archive.place)
    for name, at in ("busy", ["--at", soak.busy_version]), ("last", []):
        with (
            encrypted_cluster(tmp_path / name) as cluster,
            Server() as server,
            Session(server.host) as sql,
            connect(cluster) as db,
        ):
            cluster.command("restore", "--archive", *soak.archive.place, *at)
            require_equal(lasting_keys(db), moments[name], f"the {name} moment of the archive")
            attach(sql, cluster)
            if at:
                check_tables(sql, pgbench.history(sql))
                soak.check_indexes(cluster, is_final=False)
            else:
                soak.check(cluster, sql)
            steps[f"the {name} restore"] = max(node.busy.measure() for node in cluster)
        print(f"The {name} moment is restored, with {len(moments[name])} keys.")
    # Faults disturb the rates and times, and pgbench's history makes the data grow.
    report.require_flat(MINUTES, [endurance.MEMORY])
    if MINUTES >= endurance.MINUTES_JUDGED:
        # The column's allowance would hide a growth of 1 MiB per minute.
        memory = report.series[endurance.MEMORY]
        require(not flatness.has_grown(memory, endurance.MEMORY.share), "the memory creeps up")
    oldest = max(report.series[endurance.HISTORY])
    require(oldest < HISTORY_SECONDS + HOLD_SECONDS, f"the cleanup has kept {oldest:.0f} s")
    require_bounded_work(steps)
