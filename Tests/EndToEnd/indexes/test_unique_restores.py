"""A restore keeps a unique index enforced, whatever interrupts it and whoever writes beside it."""

import json
from collections.abc import Callable

import pytest
from backups import backup, end_of_block, put, restore, run, state, unfinished, upload
from declared import UNIQUE, add_users, declare, holders
from harness import Cluster, Node, until

TENANT = {"prefix": "users/a/", "space": "kv", "replace": "true"}


def write_tenant(node: Node, addresses: list[str], padding: int = 0) -> None:
    """Writes the rows without addresses first, so that any order of them is valid."""
    keys = [b"users/a/%04d" % number for number in range(len(addresses))]
    put(node, "kv", dict.fromkeys(keys, b"{}"))
    for key, address in zip(keys, addresses, strict=True):
        if address:
            put(node, "kv", {key: json.dumps({"email": address, "_": "." * padding}).encode()})


def addresses_of(node: Node) -> list[str]:
    rows = map(json.loads, state(node, ["kv"]).values())
    return [row["email"] for row in rows if "email" in row]


@pytest.fixture
def node(new_cluster: Callable[[int], Cluster]) -> Node:
    cluster = new_cluster(1)
    cluster.split("users/a/0002", "kv")
    cluster.split("users/b", "kv")
    declare(cluster[0], UNIQUE)
    return cluster[0]


def test_rows_that_have_exchanged_their_values_return(node: Node) -> None:
    write_tenant(node, ["p", "q", "r", "s"])
    full, wanted = backup(node), state(node)
    write_tenant(node, ["s", "r", "q", "p", "t"])
    later = backup(node, since=json.loads(full.splitlines()[0])["version"])
    changed = state(node)
    counts = restore(node, full, **TENANT).json()
    assert (counts["restored"], counts["deleted"]) == (4, 1) and state(node) == wanted
    assert restore(node, full, more="true", **TENANT).status == 200
    assert restore(node, later, **TENANT).status == 200
    assert state(node) == changed


def test_a_value_of_another_tenant_is_refused(node: Node) -> None:
    write_tenant(node, ["p", "q", "r"])
    data = backup(node)
    write_tenant(node, ["", "", ""])
    add_users(node, b="q")
    refusal = restore(node, data, **TENANT)
    assert (refusal.code, refusal.json()["key"]) == ("unique_violation", "users/a/0001")
    assert "Change the other key" in refusal.text and "users/b" not in refusal.text
    said = run([node], "restore", "-", "--prefix", "users/a/", "--replace", "--space", "kv",
               given=data, status=65).stderr  # fmt: skip
    assert b"unique_violation" in said and b"users/a/0001" in said, said
    node.succeed("DELETE", f"/v1/restores/{unfinished(node)[0]['restore_id']}")
    assert addresses_of(node) == ["p", "r", "q"]
    add_users(node, b="other")
    assert restore(node, data, **TENANT).status == 200
    assert holders(node, "q") == ["users/a/0001"]


def test_an_odd_row_of_the_backup_is_named(node: Node, start: Callable[[], Node]) -> None:
    source = start()
    put(source, "kv", {b"users/a/1": b"no JSON"})
    refusal = restore(node, backup(source), **TENANT)
    assert (refusal.code, refusal.json()["key"]) == ("type_mismatch", "users/a/1")


@pytest.mark.parametrize("is_abandoned", [False, True])
def test_a_killed_restore_leaves_no_duplicate(node: Node, is_abandoned: bool) -> None:
    write_tenant(node, ["p", "q", "r", "s"], padding=400_000)
    data, wanted = backup(node), state(node)
    write_tenant(node, ["t", "u", "p", "s"])
    with upload(node, data, **TENANT) as paused:
        paused.send(data[: end_of_block(data, 0)])

        # The first block gives up `t` and `u`, but has to wait for `p`.
        def takes_a_freed_value() -> bool:
            return node.send("PUT", "/v1/kv/users/b", {"email": "t"}).status == 200

        until(takes_a_freed_value, "the first block")
        for taken in "pqs":
            assert node.send("PUT", "/v1/kv/users/c", {"email": taken}).code == "unique_violation"
        node.kill()
    node.start()
    if is_abandoned:
        node.succeed("DELETE", f"/v1/restores/{unfinished(node)[0]['restore_id']}")
        assert addresses_of(node) == ["q", "p", "s", "t"]
    else:
        assert restore(node, data, **TENANT).status == 200
        assert state(node, prefix="users/a/") == wanted


def test_too_many_waiting_rows_need_the_file_twice(node: Node) -> None:
    addresses = [f"m{number}" for number in range(24)]
    write_tenant(node, addresses, padding=900_000)
    data = backup(node)
    # Rows behind all blocks of the file hold the addresses.
    write_tenant(node, [""] * len(addresses))
    add_users(node, **{f"a/z{address}": address for address in addresses})
    refusal = restore(node, data, **TENANT)
    assert refusal.code == "overloaded" and "once more" in refusal.text
    assert restore(node, data, **TENANT).status == 200
    assert holders(node, "m23") == ["users/a/0023"] and addresses_of(node) == addresses
