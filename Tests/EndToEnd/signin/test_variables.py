"""Outside the rights of a token with `jwt`, a variable is accepted, literal, and warned of."""

import pytest
from admin import right

WARNING = "warning[variable_is_literal]: {sub} "


@pytest.mark.parametrize(
    "line",
    [
        "quota set each kv:talk/%s/ 1MiB",
        "index create each talk/%s/ -c a:text",
        "token create each --read kv:all/ --write kv:talk/%s/",
        "token update app --read raw:%s",
        "backup file --prefix talk/%s/",
    ],
)
def test_the_commands_warn_and_succeed(admin, programs, line):
    programs.variables["MARTLET_TOKEN_FILE"] = str(admin.file)
    admin.create("app", right("kv", ""))
    assert WARNING in programs.run("martlet", *(line % "{sub}").split()).messages
    other = (line % '{"a":1}{}').replace("each", "other")
    assert "warning" not in programs.run("martlet", *other.split()).messages


def test_the_routes_warn_and_succeed(admin, issuer):
    def warnings(name, prefix):
        quota = {"space": "kv", "prefix": prefix, "bytes": 1 << 20}
        index = {"prefix": prefix, "columns": [{"name": "a", "type": "text"}]}
        quotas = admin.send(f"PUT /v1/quotas/{name}", quota).json()["quotas"]
        declared = [
            next(each for each in quotas if each["name"] == name),
            admin.send(f"PUT /v1/indexes/{name}", index).json(),
            admin.send(f"PUT /v1/tokens/{name}", {"rights": [right("kv", prefix)]}).json(),
        ]
        assert [each["name"] for each in declared] == [name] * 3
        return [each.get("warning", "none").split()[0] for each in declared]

    assert warnings("a", "{/{/org/id}/") == ["{/org/id}"] * 3
    assert warnings("b", "{a b}/{c") == ["none"] * 3
    admin.create("users", right("kv", "talk/{sub}/"), jwt=issuer.rule())
    assert "warning" not in admin.send("GET /v1/tokens/users").json()
