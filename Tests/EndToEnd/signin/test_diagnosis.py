"""Operators see the subject of a JWT through any node. Metrics and reports do not have it."""

from admin import Admin, right, send
from harness import SMALL, until
from open_txns import IDLE_SECONDS, background, ok, put

SUBJECT = 'ann@example "x"\n\t\x1b[2J'


def test_the_lists_show_the_subject(new_cluster, issuer, programs):
    asked, node = new_cluster(2, options=[*SMALL, "--slow-request", "1ms"])
    admin = Admin(asked)
    admin.create("users", right("kv", "common/"), jwt=issuer.rule())
    jwt = issuer.sign(SUBJECT)
    programs.url = asked.url
    programs.variables["MARTLET_TOKEN_FILE"] = str(admin.file)

    def subjects(path):
        listed = admin.send(f"GET {path}?token=users").json()["requests"]
        return {each["subject"] for each in listed if each["method"] == "PUT"}

    def shows(*command):
        text = programs.run("martlet", *command).text
        assert "\x1b" not in text
        cells = [line.split("\t")[-1] for line in text.splitlines()]
        return any("ann@example" in cell and "[2J" in cell for cell in cells)

    def assert_hidden():
        for path in ("/v1/debug/report", "/metrics"):
            text = ok(send(node, admin.secret, f"GET {path}")).text
            assert '"users"' in text and "ann@" not in text

    body = {"ttl_seconds": IDLE_SECONDS, "ops": [put("common/k")]}
    txn = ok(send(node, jwt, "POST /v1/txns", body)).json()["txn_id"]
    waiting = background(send, node, jwt, "PUT /v1/kv/common/k?timeout_ms=300000", b"2")
    until(lambda: subjects("/v1/requests") == {SUBJECT}, "the write waits")
    assert shows("requests")
    assert_hidden()

    def holders():
        listed = admin.send("GET /v1/locks").json()["open_transactions"]
        return [each.get("token") for each in listed if each["txn_id"] == txn]

    until(lambda: holders() == ["users"], "the coordinator names the token")
    ok(send(node, jwt, f"POST /v1/txns/{txn}/rollback"))
    ok(waiting.result())
    until(lambda: subjects("/v1/slow-requests") == {SUBJECT}, "the write was slow")
    assert shows("slow")

    def is_busy():
        ok(send(node, jwt, "GET /v1/kv/common/k"))
        listed = admin.send("GET /v1/load").json().get("subjects", [])
        names = [(each["token"], each["name"]) for each in listed if each["work"] > 0]
        return names == [("users", SUBJECT)] and shows("top", "--callers")

    until(is_busy, "the load has the subject")
    assert_hidden()
    until(lambda: "caller_subject" in node.log.read_text(), "the slow request is logged")
    assert "\x1b" not in node.log.read_text()
