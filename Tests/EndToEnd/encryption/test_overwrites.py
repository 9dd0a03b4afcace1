"""No offset of an encrypted file is written twice, because that would reuse its key stream."""

import re
import subprocess
from pathlib import Path

import pytest
from encrypted import check_entries, write_entries
from harness import SMALL, Node

REFUSED = [
    "append_reopened", "append_truncated", "append_at", "extend", "truncate_by_name", "recycle",
    "random_access", "map",
]  # fmt: skip


@pytest.mark.long
def test_both_databases_refuse_to_write_an_offset_twice(tmp_path, old):
    library, source = tmp_path / "overwrites.so", Path(__file__).with_name("overwrites.cpp")
    options = ["-std=c++17", "-shared", "-fPIC"]
    subprocess.run(["g++", *options, "-o", library, source, "-lrocksdb"], check=True)
    node = Node(tmp_path / "node", *SMALL, *old)
    node.variables = {"LD_PRELOAD": str(library), "OVERWRITE_FOLDER": str(tmp_path)}
    with node:
        write_entries(node)
        check_entries(node)
    log = node.log.read_text()
    assert set(re.findall(r"(?m)^database .*/(.*)$", log)) == {"db recycles 0", "log recycles 0"}
    assert set(re.findall(r"(?m)^overwrite (.*)$", log)) == {
        "append done changed",
        "preallocate done unchanged",
        *(f"{name} refused unchanged" for name in REFUSED),
    }
