"""A column means the same member in every spelling, and stored definitions keep their meaning."""

import pytest
from backups import backup, run
from declared import built, declare, names, remove

NESTED = {"profile": {"email": "ada@example.org"}}


def unique(column):
    return {"prefix": "users/", "unique": True, "columns": [column | {"type": "text"}]}


def writes(node, row):
    statuses = [node.send("PUT", f"/v1/kv/users/{number}", row).status for number in (1, 2)]
    node.succeed("POST", "/v1/delete-range", {"prefix": "users/"})
    return statuses


def test_each_spelling_of_a_nested_member_is_enforced_and_found(start):
    node = start()
    for column in {"name": "profile.email"}, {"name": "email", "path": "/profile/email"}:
        declare(node, unique(column))
        assert writes(node, NESTED) == [200, 409]
        node.succeed("PUT", "/v1/kv/users/1", NESTED)
        where = [{"column": column["name"], "op": "eq", "value": "ada@example.org"}]
        query = {"prefix": "users/", "columns": unique(column)["columns"], "where": where}
        page = node.succeed("POST", "/v1/query", query)
        assert (page["index"], page["rows"]) == ("email", [{column["name"]: "ada@example.org"}])
        remove(node)


def test_other_spellings_are_refused(start):
    node = start()
    for text in "$.email", "tags[0]", "/profile/email", " email":
        refusal = node.send("PUT", "/v1/indexes/email", unique({"name": text}))
        assert refusal.status == 400 and "profile.email" in refusal.json()["detail"], refusal
    for text in "$.email", "tags[0]", "":
        assert node.send("PUT", "/v1/indexes/a", unique({"name": "a", "path": text})).status == 400
    assert names(node) == []
    declare(node, unique({"name": "tags[0]", "path": "/tags[0]"}))
    assert writes(node, {"tags[0]": "x"}) == [200, 409]


@pytest.mark.parametrize(
    ("column", "member"),
    [({"name": "profile.email"}, "profile.email"), ({"name": "a", "path": "/b"}, "/b")],
)
def test_a_restore_keeps_the_meaning_of_a_stored_column(start, column, member):
    old, new = start(), start()
    declare(old, unique({"name": column["name"], "path": "/" + member.replace("/", "~1")}))
    assert built(old)["columns"] == unique(column)["columns"]
    run([new], "restore", "-", given=backup(old))
    assert built(new) == built(old)
    assert writes(new, {member: "x"}) == [200, 409]
    assert writes(new, NESTED | {"b": "x"}) == [200, 200]
