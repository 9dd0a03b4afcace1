"""Tokens in the commands, the Python package, Prometheus and the page."""

import json
import pickle

import martlet
import pytest
from admin import right, send
from browser import Browser
from harness import ROOT, Client, free_port, patience, until
from harness.pages import check_console
from harness.proxy import Proxy


def token(programs, *words, status=0):
    return programs.run("martlet", "token", *words, status=status)


def test_the_manual_shows_what_happens(programs):
    check_console("setup/security.md", programs)


def test_the_options_become_the_terms_of_a_token(admin, programs):
    programs.variables["MARTLET_TOKEN_FILE"] = str(admin.file)
    options = "--read kv:a: --write kv:a: --read raw: --role monitor --ttl 1h --streams 2 --audit"
    options += " --requests-per-second 500 --bytes-per-second 1MiB --write-bytes-per-day 2KiB"
    created = token(programs, "create", "shop", *options.split())
    assert created.text.startswith("mlt_") and created.messages == ""
    (programs.folder / "shop").write_text(created.text)
    shown = json.loads(token(programs, "show", "--json", "--token-file", "shop").text)
    assert shown["rights"] == [right("kv", "a:"), right("raw", "", "r")]
    terms = ("role", "requests_per_second", "bytes_per_second", "streams", "audit")
    assert [shown[name] for name in terms] == ["monitor", 500, 1 << 20, 2, True]
    assert shown["write_bytes_per_day"] == 2048
    assert " write-bytes-per-day=2048 " in token(programs, "show", "shop").text
    assert token(programs, "show", "shop").text.endswith(f"\t{shown['expires_at']}\n")
    again = token(programs, "create", "shop", "--role", "admin", "--file", "new", status=1)
    assert again.text == "" and list(programs.folder.glob("new*")) == []
    for words in (["show"], ["rotate"], ["revoke"], ["update", "--role", "admin"]):
        assert "token_not_found" in token(programs, *words, "none", status=1).messages
    assert "last_admin" in token(programs, "revoke", "admin", status=65).messages


def test_running_clients_continue_as_anonymous(node, programs):
    assert "warning[no_tokens]" in token(programs, "list").messages
    assert token(programs, "create", "anonymous", "--read", "kv:", "--write", "kv:").text == ""
    token(programs, "create", "admin", "--role", "admin", "--file", "admin")
    programs.run("martlet", "kv", "put", "k", "1")
    programs.run("martlet", "raw", "put", "k", "1", status=77)


def test_a_rotation_replaces_the_file_of_the_command_itself(node, programs):
    token(programs, "create", "admin", "--role", "admin", "--file", "admin")
    file = programs.folder / "admin"
    old = file.read_text().strip()
    token(programs, "create", "other", "--role", "admin", "--file", "admin", status=74)
    token(programs, "rotate", "admin", "--file", "admin", "--token-file", "admin")
    assert file.stat().st_mode & 0o777 == 0o600
    secrets = (old, file.read_text().strip())
    assert [send(node, secret, "GET /v1/token").status for secret in secrets] == [401, 200]


def test_the_first_token_survives_a_lost_response(node, programs):
    with Proxy(node) as proxy:
        proxy.is_write = lambda request: request.command == "PUT"
        proxy.steps = ["lose"]
        secret = token(programs, "create", "admin", "--role", "admin", "--url", proxy.url).text
        proxy.shutdown()
    assert proxy.steps == [] and send(node, secret.strip(), "GET /v1/tokens").status == 200
    assert all(secret.strip().encode() not in body for _, body in proxy.writes)


def test_a_lost_admin_token_is_recovered(node, admin, programs):
    programs.variables["MARTLET_TOKEN_FILE"] = "lost"
    secret = token(programs, "recover", "--data-dir", node.data).text.strip()
    names = [each["name"] for each in send(node, secret, "GET /v1/tokens").json()["tokens"]]
    assert names == ["admin", "recovered"] and admin.send("GET /v1/token")
    token(programs, "recover", "--data-dir", programs.folder, status=65)
    peer_secret = (node.data / "PEER_SECRET").read_text().strip()
    assert send(node, peer_secret, "GET /v1/scan").status == 401


def test_every_command_takes_a_token(admin, programs):
    commands = [
        "raw put k 1", "raw get k", "raw scan", "raw count", "raw export", "raw increment n",
        "raw touch k --ttl 1h", "raw delete k",
        "kv put k 1", "kv export", "kv undo k --to 1s", "kv lock l -- true",
        "txn list", "status", "stores", "settings", "moves", "region list", "token list",
    ]  # fmt: skip
    for command in commands:
        programs.variables = {}
        refused = programs.run("martlet", *command.split(), status=77)
        assert "error[unauthenticated]" in refused.messages and "--token-file" in refused.messages
        programs.variables = {"MARTLET_TOKEN_FILE": str(admin.file)}
        programs.run("martlet", *command.split())
    load = [
        "--workload",
        "put",
        "--duration",
        f"{patience(2)}s",
        "--warmup",
        "0",
        "--connections",
        "1",
    ]
    assert json.loads(programs.run("martlet", "bench", programs.url, *load, "--json").text)["count"]
    programs.variables = {"MARTLET_TOKEN_FILE": "deleted after the join"}
    assert programs.run("martlet", "healthcheck").text == "ready\n"
    # The command makes two connections, and a pipe can be read only once.
    programs.run("bash", "-c", f"martlet kv lock l --token-file <(cat {admin.file}) -- true")


def test_a_backup_needs_its_role_and_a_restore_an_admin(admin, programs):
    admin.send("PUT /v1/kv/k", b"1")
    (programs.folder / "backup").write_text(admin.create("backup", role="backup"))
    programs.run("martlet", "backup", "saved", status=77)
    programs.run("martlet", "backup", "saved", "--token-file", "backup")
    admin.send("DELETE /v1/kv/k")
    programs.run("martlet", "restore", "saved", "--token-file", "backup", status=77)
    programs.run("martlet", "restore", "saved", "--token-file", admin.file)
    assert admin.send("GET /v1/kv/k").text == "1"


def test_no_message_repeats_a_secret(admin, programs):
    shop = admin.create("shop", right("kv", "a/"))
    files = {"empty": "", "two": f"{shop} {shop}", "long": shop * 100, "binary": f"{shop}\0"}
    for name, text in {**files, "shop": shop}.items():
        (programs.folder / name).write_text(text)
    for file in (*files, "missing", shop):
        failed = programs.run("martlet", "kv", "get", "a/k", "--token-file", file, status=77)
        assert "error[token_unreadable]" in failed.messages and shop not in failed.messages
    for words in (["--token", shop], [f"--token={shop}"]):
        misused = programs.run("martlet", "kv", "get", "a/k", *words, status=64)
        assert "--token-file" in misused.messages and shop not in misused.messages
    denied = programs.run("martlet", "kv", "get", "b", "--token-file", "shop", status=77)
    assert "permission_denied" in denied.messages and shop not in denied.messages


def test_the_python_package(node, admin, monkeypatch):
    secret = admin.create("shop", right("kv", "a/"))
    db = pickle.loads(pickle.dumps(martlet.Client(node.url, token=secret)))
    watch = db.watch("a/")
    with db.lock("a/lock"):
        db.transact(lambda tx: tx.put("a/k", "1"))
    assert next(watch).changes[0].key == b"a/lock" and secret not in repr(db)
    for client, code in ((db, "permission_denied"), (martlet.Client(node.url), "unauthenticated")):
        with pytest.raises(martlet.AccessDenied, match=code):
            client.put("b", "1")
    assert martlet.Client(node.url, token_file=admin.file).count() == 1
    monkeypatch.setenv("MARTLET_TOKEN_FILE", str(admin.file))
    assert martlet.Client(node.url).count() == 1
    assert martlet.Client(node.url, token=secret).authorization == db.authorization
    for wrong in ({"token": f"{secret} x"}, {"token_file": secret}, {"token": ""}):
        with pytest.raises(ValueError, match="secret") as raised:
            martlet.Client(node.url, **wrong)
        assert secret not in str(raised.value)


@pytest.mark.long
def test_the_example_for_prometheus(node, admin, programs):
    example = (ROOT / "docker/prometheus/prometheus.yml").read_text()
    command = next(line for line in example.splitlines() if "token create" in line)
    token(programs, *command.split("martlet token ")[1].split(), "--token-file", admin.file)
    # Only the job of the nodes is kept, with this test's node as its one target.
    job = example[example.index("scrape_configs:") : example.index("    static_configs:")]
    job = job.replace("# authorization:", "authorization:")
    target = f"    static_configs: [{{targets: ['{node.url.removeprefix('http://')}']}}]\n"
    (programs.folder / "prometheus.yml").write_text(
        "global: {scrape_interval: 1s}\n" + job + target
    )
    address = f"127.0.0.1:{free_port()}"
    options = ["--config.file=prometheus.yml", "--storage.tsdb.path=tsdb"]
    server = programs.start("prometheus", *options, f"--web.listen-address={address}")
    server.await_that(lambda: "ready to receive" in server.messages, "ready Prometheus")
    with Client(f"http://{address}") as client:
        until(lambda: '"health":"up"' in client.send("GET", "/api/v1/targets").text, "it scrapes")


@pytest.mark.long
def test_the_page_asks_for_a_token(node, admin, tmp_path):
    admin.send("PUT /v1/kv/a/k", b"a value")
    shop = admin.create("shop", right("kv", "a/"))
    (tmp_path / "browser").mkdir()
    page = Browser(tmp_path / "browser")

    def sign_in(secret):
        page.click("#sign-in button")
        page.type("dialog input", secret)
        page.click("dialog button.primary")

    try:
        page.open(f"{node.url}/ui/")
        page.wait("#sign-in", "This cluster needs a token")
        sign_in("mlt_wrong")
        page.wait("dialog", "does not know this token")
        page.click("dialog button", "Cancel")
        sign_in(admin.secret)
        page.wait("header", "Store 1")
        admin.create("spare", right("raw", "<b>/"))
        page.click("nav a", "Access")
        page.wait("#tokens .bound code", lambda texts: {"a/", "<b>/"} <= set(texts))
        page.click("#tokens button[aria-label='Revoke spare']")
        page.click("dialog button.danger")
        page.wait("#tokens .bound code", lambda texts: "a/" in texts and "<b>/" not in texts)
        page.click("header button", "Sign out")
        sign_in(shop)
        page.click("main a[href*='key=']")
        page.wait("main", "a value")
        page.click("nav a", "Regions")
        page.wait("#sign-in", "the role operator")
        page.click("nav a", "Keys")
        admin.send("DELETE /v1/tokens/shop")
        page.wait("#sign-in", "no longer valid")
        assert shop not in page.run("return location.href + document.documentElement.outerHTML")
        assert page.errors() == []
    finally:
        page.close()
