"""Outside the rights of a token with `jwt`, a variable is refused, and base64 gives braces."""

import base64

import pytest
from admin import right, send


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
def test_the_commands_refuse_a_variable(admin, programs, line):
    programs.variables["MARTLET_TOKEN_FILE"] = str(admin.file)
    admin.create("app", right("kv", ""))
    refused = programs.run("martlet", *(line % "{sub}").split(), status=64)
    assert "{sub}" in refused.messages and "base64" in refused.messages
    programs.run("martlet", *(line % '{"a":1}{}').split())


def bodies(**prefix):
    return {
        "quotas": {"space": "kv", "bytes": 1 << 20} | prefix,
        "indexes": {"columns": [{"name": "a", "type": "text"}]} | prefix,
        "tokens": {"rights": [{"space": "kv", "read": True} | prefix]},
    }


def test_the_routes_take_such_braces_only_in_base64(admin, issuer):
    prefix = "{/{/org/id}/"
    for kind, body in bodies(prefix=prefix).items():
        refusal = send(admin.node, admin.secret, f"PUT /v1/{kind}/braces", body)
        assert refusal.status == 400 and "{/org/id}" in refusal.json()["detail"], refusal
        assert b"braces" not in admin.send(f"GET /v1/{kind}").body
    encoded = base64.b64encode(prefix.encode())
    for kind, body in bodies(prefix_base64=encoded.decode()).items():
        admin.send(f"PUT /v1/{kind}/braces", body)
        assert encoded in admin.send(f"GET /v1/{kind}").body
    for kind, body in bodies(prefix="{a b}/{c").items():
        assert b"{a b}" in admin.send(f"PUT /v1/{kind}/other", body).body
    admin.create("users", right("kv", "talk/{sub}/"), jwt=issuer.rule())
    assert admin.send("GET /v1/tokens/users").json()["rights"][0]["prefix"] == "talk/{sub}/"
