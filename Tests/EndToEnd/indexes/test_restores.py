"""Backups and archives keep the definitions, and no unique index begins during a restore."""

from archives import Archive, present, stop
from backups import backup, header, restore, run
from declared import EMAIL, UNIQUE, add_users, built, declare, holders, names, remove

COLUMN = {"name": 'ü"', "type": "decimal(5,2)", "path": "a.b", "descending": True}
BINARY = {"prefix_base64": "/wA=", "columns": [COLUMN], "unique": False}


def test_a_restore_declares_the_indexes_of_its_keys(start):
    old, new = start(), start()
    assert "indexes" not in header(backup(old))
    declare(old)
    declare(old, BINARY, "binary")
    old.kill()
    old.start()
    assert names(old) == ["binary", "email"]
    assert header(backup(old, start="v"))["indexes"] == [BINARY | {"name": "binary"}]
    assert "indexes" not in header(backup(old, space="raw")) | header(backup(old, prefix="x"))
    data = backup(old)
    assert b"2 indexes would be" in run([new], "restore", "-", "--dry-run", given=data).stdout
    run([new], "restore", "-", "--space", "raw", given=data)
    assert names(new) == []
    run([new], "restore", "-", "--prefix", "users/a", given=data)
    assert names(new) == ["email"]
    remove(new)
    declare(new, EMAIL | {"prefix": "other/"})
    result = run([new], "restore", "-", "--without-keys", given=data, status=65)
    assert b"the index email=" in result.stderr and b"1 index declared" in result.stdout
    assert built(new, "binary") == built(old, "binary") and built(new)["prefix"] == "other/"


def test_a_unique_index_waits_for_the_end_of_a_restore(start):
    node = start()
    add_users(node, a="ada", b="bob")
    data = backup(node)
    add_users(node, a="bob", b="ada")
    assert restore(node, data, replace="true", more="true").status == 200
    assert node.send("PUT", "/v1/indexes/one", UNIQUE).code == "restore_conflict"
    declare(node)
    assert restore(node, data, replace="true").status == 200
    assert holders(node, "ada") == ["users/a"]
    assert declare(node, UNIQUE, "one")["state"] == "ready"
    assert restore(node, data, replace="true").status == 200


def test_each_moment_of_an_archive_has_its_indexes(start, programs, tmp_path):
    old, new, archive = start(), start(), Archive(programs, tmp_path / "archive")
    add_users(old, a="ada")
    writer = archive.start([old])
    archive.catch_up(writer, old)
    declare(old, UNIQUE)
    moment = present(old)
    archive.catch_up(writer, old)
    remove(old)
    archive.catch_up(writer, old)
    stop(writer)
    assert "indexes" not in header(archive.export())
    assert header(archive.export("--at", moment))["indexes"] == [UNIQUE | {"name": "email"}]
    text = archive.restore(new, "--at", moment)
    assert "1 index declared" in text and "indexes are left out" not in text
    assert built(new)["unique"] and holders(new, "ada") == ["users/a"]


def test_a_restore_ends_after_the_check_of_a_unique_index(start):
    old, new = start(), start()
    add_users(old, a="ada", b="ada")
    assert declare(old, UNIQUE)["state"] == "violated"
    data = backup(old)
    said = run([new], "restore", "-", given=data).stderr
    assert b"warning[unique_violation]" in said and b"users/b" in said and b"--without-keys" in said
    add_users(new, b="bob")
    assert b"unique" not in run([new], "restore", "-", "--without-keys", given=data).stderr
    assert new.get("/v1/indexes/email")["state"] == "ready"
