"""The manual's web application with two users, and a transaction whose JWT expires."""

import contextlib
import re

import pytest
from admin import Admin, await_status, right
from browser import Browser
from harness import WAIT_SECONDS, Programs, patience
from harness.pages import blocks
from issuer import TOLERANCE
from logins import LoginIssuer

GUIDE = "setup/sign-in.md#in-a-web-application"
#: What a visitor can do in the console of the browser. It returns the code of the error.
CONSOLE = """
    const [url, method, ...values] = arguments;
    return Promise.all([import(`${url}/ui/martlet.js`), import("/login.js")])
        .then(([{ Client }, { token }]) => new Client(url, { token })[method](...values))
        .then(() => "ok", (error) => error.code);
"""


@pytest.fixture
def issuer():
    with LoginIssuer() as started:
        yield started


@pytest.fixture
def admin(start, site):
    return Admin(start("--allow-origin", site.url))


@pytest.fixture
def visit(admin, issuer, site, tmp_path):
    """Follows the guide. The result signs a subject in, with a browser of its own."""

    def local(text):
        text = text.replace("https://login.example", issuer.url)
        return text.replace("http://127.0.0.1:7171", admin.node.url)

    with contextlib.closing(Programs(tmp_path, admin.node.url)) as programs:
        programs.variables["MARTLET_TOKEN_FILE"] = str(admin.file)
        programs.run("sh", "-ec", local(*blocks(GUIDE, "sh")))
    login, lines = blocks(GUIDE, "js")
    (page,) = blocks("clients/javascript.md#a-web-application", "html")
    (site.folder / "talk.html").write_text(local(re.sub("const db.*\n *const own.*", lines, page)))
    (site.folder / "login.js").write_text(local(login).replace("60_000", f"{patience(1)}000"))

    def sign_in(subject):
        (folder := tmp_path / subject.encode().hex()).mkdir()
        browser = browsers.enter_context(contextlib.closing(Browser(folder)))
        issuer.visitor = subject
        browser.open(f"{site.url}/talk.html")
        browser.wait("#status", ["Live"])
        return browser

    with contextlib.ExitStack() as browsers:
        yield sign_in


def ask(browser, question):
    browser.type("input", question)
    browser.click("form button")
    browser.wait("li span", question)


def test_two_users_share_questions_and_have_one_vote_each(admin, visit):
    one, other = visit("u"), visit("u/votes")
    ask(one, "Why?")
    ask(other, "How?")
    for browser in (one, other):
        browser.wait("li span", ["Why?", "How?"])
        browser.click("li button")
        browser.click("li button")
    one.wait("li button", ["▲ 2", "▲ 0"])

    def attempt(*call):
        return other.run(CONSOLE, admin.node.url, *call)

    entries = admin.send("GET /v1/scan?prefix=talk/u/").json()["entries"]
    question, vote = (entry["key"] for entry in entries)
    for key in (question, vote):
        assert attempt("put", key, "Changed") == attempt("delete", key) == "permission_denied"
    for key in (f"votes/{question}/2", f"votes/{question}\n", f"2/votes/{question}"):
        assert attempt("put", f"talk/u%2Fvotes/{key}", "") == "ok"
    ask(other, "When?")
    other.send("/refresh", {})
    for browser in (one, other):
        browser.wait("li", ["▲ 2 Why?", "▲ 0 How?", "▲ 0 When?"])
        assert browser.errors() == []


def test_the_page_outlasts_its_jwt(admin, issuer, visit):
    issuer.expires_in = patience(3) - TOLERANCE
    browser = visit("u")
    browser.run('document.querySelector("ol").id = "kept"')
    first = browser.run('return import("/login.js").then(({ token }) => token())')
    await_status(admin.node, first, "GET /v1/token", 401)
    ask(browser, "Still there?")
    assert browser.texts("#kept span, #status") == ["Still there?", "Live"]
    assert browser.errors() == []


def test_a_transaction_keeps_its_locks(admin, issuer, in_node):
    admin.create("users", right("kv", ""), jwt=issuer.rule())
    first, later = (issuer.sign("u", expires_in=seconds) for seconds in (300, 600))
    settings = {"url": admin.node.url, "timeout": WAIT_SECONDS, "first": first, "later": later}
    assert in_node("sign_in.js", "commitAfterExpiry", **settings) == ["txns", "commit", "commit"]
    assert admin.send("GET /v1/kv/n").text == "done"


def test_an_expired_jwt_gets_only_an_unused_one_of_its_subject(admin, issuer, in_node):
    admin.create("users", right("kv", ""), jwt=issuer.rule())

    def subjects(successor, calls):
        jwts = [issuer.sign("u", expires_in=-300), issuer.sign(successor)]
        settings = {"url": admin.node.url, "timeout": WAIT_SECONDS, "jwts": jwts, "calls": calls}
        return in_node("sign_in.js", "subjectsOfCalls", **settings)

    assert subjects("u", calls=1) == ["u"]
    assert subjects("v", calls=1) == ["unauthenticated"]
    assert subjects("u", calls=2) == ["unauthenticated", "u"]
