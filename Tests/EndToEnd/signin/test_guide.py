"""The commands of the guide to sign-in. Its web application runs in the suite javascript."""

from admin import send
from harness.pages import check_console


def test_the_commands_print_what_the_guide_shows(node, admin, issuer, programs, shell):
    programs.variables["MARTLET_TOKEN_FILE"] = str(admin.file)
    (programs.folder / "user.jwt").write_text(issuer.sign("u17"))
    check_console("setup/sign-in.md", programs, [("https://login.example", issuer.url)])
    oncall = issuer.sign("u17", groups=["oncall"])
    assert send(node, oncall, "GET /v1/regions").status == 200
    assert send(node, oncall, "GET /v1/kv/users/u17/draft").text == "Hello"
    assert send(node, issuer.sign("u18"), "PUT /v1/kv/users/u18/draft", b"1").status == 403
    assert "oncall" in shell("martlet token check user.jwt").text
