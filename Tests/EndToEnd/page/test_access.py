"""Creating tokens, and JWTs. The suite access signs in with secrets and revokes a token."""

from admin import Admin
from harness import Client, send, until


def status_of_put(node, key, secret):
    return send(node.url, "PUT", f"/v1/kv/{key}", b"1", secret=secret).status


def begin(page, name):
    page.click("#tokens button", "New token")
    page.type("dialog [name=name]", name)


def take_secret(page):
    page.click("dialog button", "Create")
    page.wait("dialog .secret", "mlt_")
    [secret] = page.texts("dialog .secret")
    page.click("dialog button", "I have saved it")
    page.wait("dialog", [])
    return secret


def test_tokens_are_created_and_their_secrets_shown_once(page, start):
    node = start()
    page.open(f"{node.url}/ui/#/access")
    begin(page, "root")
    page.wait("dialog .notice", "This cannot be undone")
    page.run("window.isOldPage = true")
    admin = take_secret(page)
    assert [status_of_put(node, "a", secret) for secret in (None, admin)] == [401, 200]
    until(lambda: not page.run("return window.isOldPage"), "the page is loaded again")
    page.wait("#account code", ["root"])

    begin(page, "root")
    page.click("dialog button", "Create")
    page.wait("dialog .notice", "Choose a role, or add a right")
    page.click("dialog button", "Add a right to keys")
    page.click("dialog button", "Add a right to keys")
    page.click(".rights button", "Remove")
    page.type("dialog [name=prefix]", "<b>\\xff/")
    page.click("dialog button", "Create")
    page.wait("dialog .notice", "A token with this name exists")
    page.type("dialog [name=name]", "shop")
    page.type("dialog [name=days]", "30")
    page.type("dialog [name=rate]", "500")
    page.type("dialog [name=work]", "25000")
    page.type("dialog [name=allowance]", str(1 << 20))
    shop = take_secret(page)
    assert [status_of_put(node, key, shop) for key in ("%3Cb%3E%FF/1", "a")] == [200, 403]
    page.wait("#tokens tr:nth-child(2)", "shop–kv<b>\\xff/read, write500 requests/s, 25,000 work/s")
    page.wait("#tokens tr:nth-child(2)", "MiB written/day")
    assert "Never" not in page.texts("#tokens tr:nth-child(2)")[0]
    kept = page.run("return document.documentElement.outerHTML + JSON.stringify(sessionStorage)")
    assert shop not in kept


def sign_in(page, text):
    page.click("#sign-in button")
    page.run("document.querySelector('dialog input').value = arguments[0]", text)
    page.click("dialog button", "Sign in")


def test_sign_out_stays_in_the_first_line(page, start, issuer):
    node = start()
    Admin(node).create("leads", role="admin", jwt=issuer.rule(claims={"groups": "leads"}))
    page.open(f"{node.url}/ui/")
    sign_in(page, issuer.sign("long" * 50, groups=["leads"]))
    page.wait("header", "Store 1")
    is_beside_title = """
        const [title, button] = [...document.querySelectorAll("h1, header button")]
            .map((element) => element.getBoundingClientRect());
        return button.top < title.bottom && button.right <= innerWidth;
    """
    try:
        for width in (400, 700, 1100, 1210, 1280):
            page.resize(width, 900)
            assert page.run(is_beside_title), width
    finally:
        page.resize(1280, 900)


def test_a_token_for_jwts_is_created_and_used(page, start, issuer):
    node = start()
    Admin(node).create("leads", role="admin", jwt=issuer.rule(claims={"groups": "<i>"}))
    page.open(f"{node.url}/ui/#/access")
    sign_in(page, issuer.sign("lead", groups=["<i>"], expires_in=-300))
    page.wait("dialog .notice", lambda texts: "JWT" in str(texts) and "expired" in str(texts))
    page.click("dialog button", "Cancel")
    sign_in(page, issuer.sign("lead", groups=["<i>"]))
    page.wait("#tokens td", f"leadsiss{issuer.url}audnotesgroups<i>")
    page.wait("#account code", ["lead"])

    for proof, fields, shown in [
        ("claim", {"claim": "team", "value": "a"}, "teama"),
        ("any", {}, "JWTs of any subject"),
    ]:
        begin(page, proof)
        page.click(f"dialog [name=proof] [value={proof}]")
        page.click("dialog button", "Add a right to keys")
        fields |= {"issuer": issuer.url, "audience": "notes", "prefix": "users/{sub}/"}
        for name, text in fields.items():
            page.type(f"dialog [name={name}]", text)
        page.click("dialog button", "Create")
        page.wait("#tokens td", f"{proof}iss{issuer.url}audnotes{shown}")
    page.wait("#toast", f"JWTs of {issuer.url}")
    begin(page, "ban")
    page.click("dialog [name=proof] [value=claim]")
    ban = {"issuer": issuer.url, "audience": "notes", "audience_claim": "azp"}
    for name, text in (ban | {"claim": "sub", "value": "x"}).items():
        page.type(f"dialog [name={name}]", text)
    page.click("dialog button", "Create")
    page.wait("#tokens td", f"baniss{issuer.url}aud or azpnotessubx")

    user, busy = issuer.sign("<b>"), "/v1/kv/users/%3Cb%3E/busy"
    assert status_of_put(node, "users/%3Cb%3E/draft", user) == 200
    with Client(node.url, user) as client:
        txn = client.succeed("POST", "/v1/txns", {"ttl_seconds": 300})["txn_id"]
        client.succeed("PUT", f"{busy}?txn={txn}", b"1")
        fields = {"Authorization": f"Bearer {user}"}
        client.connection.request("PUT", f"{busy}?timeout_ms=60000", b"2", fields)
        page.click("nav a", "Requests")
        page.wait("#running .bound", lambda texts: "<b>" in texts)
        page.wait("#by-subject .bound", lambda texts: "<b>" in texts)
    page.click("header button", "Sign out")
    sign_in(page, user)
    page.wait("main a[href*='key=']", "draft")
    page.wait("#account code", ["<b>"])
    assert user not in page.run("return location.href + document.documentElement.outerHTML")


def test_a_variable_without_effect_is_refused_and_a_literal_brace_is_kept(page, start):
    node = start()
    page.open(f"{node.url}/ui/#/access")
    page.click("#quotas button", "New quota")
    for name, text in {"name": "each", "limit": "1", "prefix": "talk/{sub}/"}.items():
        page.type(f"dialog [name={name}]", text)
    page.click("dialog button", "Save")
    page.wait("dialog .notice", "{sub}")
    assert node.get("/v1/quotas")["quotas"] == []

    page.type("dialog [name=prefix]", r"talk/\x7bsub}/")
    page.click("dialog button", "Save")
    page.wait("#quotas .bound code", ["talk/{sub}/"])
    page.click("#quotas button", "Change")
    page.type("dialog [name=limit]", "2")
    page.click("dialog button", "Save")
    page.wait("dialog", [])
    assert [quota["bytes"] for quota in node.get("/v1/quotas")["quotas"]] == [2 << 20]
    page.wait("#quotas .bound code", ["talk/{sub}/"])
