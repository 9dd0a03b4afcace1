"""Backups on their way through pipes, other programs and the nightly timer."""

import os
import time

import pytest
from harness import PROGRAM, ROOT, patience

NIGHTLY = ROOT / "docker/systemd/nightly-backup"


def shell(programs, script, status=0):
    return programs.run("bash", "-euo", "pipefail", "-c", script, status=status)


def test_the_base_of_an_incremental_backup_may_be_a_pipe(programs):
    shell(programs, "martlet kv put a 1; martlet backup | gzip > full.gz; martlet kv put b 2")
    shell(programs, "martlet backup one --since <(gzip -dc full.gz)")
    shell(programs, "gzip -dc full.gz | martlet backup two --since -")
    shell(programs, "for each in one two; do martlet verify <(gzip -dc full.gz) $each; done")
    assert "would replace" in shell(programs, "martlet backup one --since ./one", 64).messages


@pytest.mark.parametrize(
    "change", ["sed 's/$/\\r/'", "(printf '\\357\\273\\277'; cat)", "iconv -t UTF-16", "gzip"]
)
def test_a_packed_or_converted_file_gets_advice(programs, change):
    shell(programs, f"martlet kv put a 1; martlet backup | {change} > copy")
    assert "unpack it, or convert it" in shell(programs, "martlet verify copy", 65).messages


@pytest.mark.long
def test_a_restore_outlasts_a_pipe_that_pauses(node, programs):
    puts = [{"op": "put", "key": f"k{number}", "value": "v" * 100} for number in range(5000)]
    node.succeed("POST", "/v1/txn", {"then": puts})
    shell(programs, "martlet backup file; martlet kv put k1 changed")
    producer = "sleep 35; head -c 300000 file; sleep 35; tail -c +300001 file"
    restore = programs.start("bash", "-c", f"({producer}) | martlet restore - --replace")
    assert restore.process.wait(patience(300)) == 0, restore.messages
    assert node.send("GET", "/v1/kv/k1").text == "v" * 100


class Disk:
    """The timer's folder, on a disk of 1,000 KiB whose other files take `used`."""

    def __init__(self, programs, used):
        self.programs, self.folder = programs, programs.folder / "backups"
        self.folder.mkdir()
        taken = f"$(cat {self.folder}/* 2>/dev/null | wc -c) / 1024"
        df = programs.folder / "bin/df"
        df.write_text(f'#!/bin/sh\necho size avail; echo 1000 "$((1000 - {used} - {taken}))"\n')
        df.chmod(0o755)

    def add(self, day, kibibytes, age_days):
        path = self.folder / f"2001-01-0{day}T030000Z.ndjson"
        path.write_bytes(bytes(kibibytes << 10))
        os.utime(path, (time.time() - age_days * 86400,) * 2)
        return path.name

    def back_up(self, status=0):
        return self.programs.run(NIGHTLY, PROGRAM, self.folder, status=status)

    def names(self):
        return sorted(path.name for path in self.folder.iterdir())


def test_the_timer_keeps_a_week_of_compressed_backups(programs):
    disk = Disk(programs, used=0)
    _, *recent = (disk.add(day, 1, age) for day, age in [(1, 8), (2, 2), (3, 1)])
    disk.back_up()
    *kept, new = disk.names()
    assert kept == recent
    shell(programs, f"gzip -dc backups/{new} | martlet verify -")


def test_the_timer_makes_room_and_never_fills_the_disk(node, programs):
    node.succeed("PUT", "/v1/kv/large", os.urandom(400 << 10))
    disk = Disk(programs, used=300)
    *_, newest = (disk.add(day, 200, age_days=9 - 3 * day) for day in (1, 2))
    assert "has room for" in disk.back_up(status=1).messages
    assert disk.names() == [newest]
