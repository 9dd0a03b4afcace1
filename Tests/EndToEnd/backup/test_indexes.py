"""One index from its declaration to a restore. The suite `indexes` has the other cases."""

from backups import run
from declared import UNIQUE, add_users, declare, holders, remove


def test_a_restore_gives_back_a_unique_index(new_cluster, tmp_path):
    cluster, file = new_cluster(1), tmp_path / "saved"
    (node,) = cluster
    cluster.split("users/m", "kv")
    add_users(node, a="ada", z="zoe")
    declare(node, UNIQUE)
    run([node], "backup", file)
    add_users(node, z="eve", a="zoe")
    run([node], "restore", file, "--replace")
    assert holders(node, "zoe") == ["users/z"]
    remove(node)
    run([node], "restore", file, "--replace")
    assert node.get("/v1/indexes/email")["state"] == "ready"
    assert holders(node, "zoe") == ["users/z"]
    assert node.send("PUT", "/v1/kv/users/b", {"email": "Zoe"}).code == "unique_violation"
