"""The manual's web application with two users, and a transaction whose JWT expires."""

import contextlib
import re

import pytest
from admin import Admin, await_status, right
from browser import Browser
from harness import ROOT, WAIT_SECONDS, Programs, patience
from harness.pages import blocks
from issuer import TOLERANCE
from logins import LoginIssuer

GUIDE = "setup/sign-in.md#in-a-web-application"
EXAMPLE = ROOT / "docs/examples/questions"
#: What a visitor can do in the console of the browser. It returns the code of the error.
CONSOLE = """
    const [url, method, ...values] = arguments;
    return Promise.all([import(`${url}/ui/martlet.js`), import("/login.js")])
        .then(([{ Client }, { token }]) => new Client(url, { token })[method](...values))
        .then(() => "ok", (error) => error.code);
"""


@pytest.fixture
def issuer(request):
    """A parameter is the end of its name."""
    with LoginIssuer() as started:
        started.discovery["issuer"] += getattr(request, "param", "")
        yield started


@pytest.fixture
def admin(start, site):
    return Admin(start("--allow-origin", site.url))


@pytest.fixture
def visit(admin, issuer, site, tmp_path):
    """Follows the guide. The result signs a subject in, with a browser of its own."""

    def local(text):
        text = text.replace("https://login.example", issuer.discovery["issuer"])
        return text.replace("http://127.0.0.1:7171", admin.node.url)

    with contextlib.closing(Programs(tmp_path, admin.node.url)) as programs:
        programs.variables["MARTLET_TOKEN_FILE"] = str(admin.file)
        programs.run("sh", "-ec", local(*blocks(GUIDE, "sh")))
    (lines,) = blocks(GUIDE, "js")
    login, page = ((EXAMPLE / name).read_text() for name in ("login.js", "index.html"))
    (site.folder / "talk.html").write_text(local(re.sub("const db.*\n *const own.*", lines, page)))
    (site.folder / "login.js").write_text(local(login))

    def sign_in(subject, ending="", status="Live"):
        (folder := tmp_path / subject.encode().hex()).mkdir()
        browser = browsers.enter_context(contextlib.closing(Browser(folder)))
        issuer.visitor = subject
        browser.open(f"{site.url}/talk.html{ending}")
        browser.wait("#status", [status])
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
    version = entries[0]["version"]
    for key in (question, vote):
        assert attempt("put", key, "Changed") == attempt("delete", key) == "permission_denied"
    for key in (f"votes/{question}/2", f"votes/{question}\n", f"2/votes/{question}"):
        assert attempt("put", f"talk/u%2Fvotes/{key}", version) == "ok"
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


@pytest.mark.parametrize("issuer", ["/"], indirect=True)
def test_an_issuer_with_a_final_slash_returns_to_the_whole_address(site, visit):
    ending = "?room=a%26b&state=mine#top"
    assert visit("u", ending).run("return location.href") == f"{site.url}/talk.html{ending}"


def test_a_failed_sign_in_is_shown(issuer, visit):
    issuer.refusal = "<b>access_denied"
    visit("u", status="Sign-in failed: <b>access_denied")


def test_calls_share_a_renewal_and_a_failed_one_keeps_the_question(issuer, visit):
    browser = visit("u")
    issuer.expires_in = 7200
    tokens = """
        const later = Date.now() + arguments[0] * 1000;
        Date.now = () => later;
        return import("/login.js").then(({ token }) => Promise.all([token(), token()]));
    """
    first, renewed = (browser.run(tokens, pause) for pause in (0, 3600))
    assert first[0] == first[1] != renewed[0] == renewed[1]

    issuer.grants.clear()
    browser.run("Date.now = () => new Date().getTime() + 86_400_000")
    browser.type("input", "Lost?")
    browser.click("form button")
    browser.wait("#status", "Reload to sign in again")
    assert browser.run('return document.querySelector("input").value') == "Lost?"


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
