"""A token file whose JWT expires, and the histories that every client has to get through.

The drivers are those of clients/failure_table.py.
"""

from admin import await_status, right
from harness import WAIT_SECONDS, patience
from harness.proxy import Proxy
from issuer import TOLERANCE

#: The life of a JWT that expires. Within it, a program has to start and to send a few requests.
LIFE_SECONDS = patience(2)
#: The variables from which a driver takes its token file, or the file of its token function.
SOURCES = ["MARTLET_TOKEN_FILE", "DRIVER_FUNCTION_FILE"]


class ExpiringFile:
    """The group `writers` may do everything with keys, and all others may read them."""

    def __init__(self, admin, issuer, folder):
        self.admin, self.issuer, self.path = admin, issuer, folder / "user.jwt"
        admin.create("readers", right("kv", "", "r"), jwt=issuer.rule())
        admin.create("writers", right("kv", ""), jwt=issuer.rule(claims={"groups": "writers"}))
        self.replace(expires_in=LIFE_SECONDS - TOLERANCE)

    def replace(self, sub="u17", groups=("writers",), **claims):
        draft = self.path.with_suffix(".new")
        draft.write_text(self.issuer.sign(sub, groups=groups, **claims))
        draft.replace(self.path)

    def renew(self, **claims):
        """Replaces the JWT before its end, as Kubernetes does, and then waits for that end."""
        old = self.path.read_text()
        self.replace(**claims)
        await_status(self.admin.node, old, "GET /v1/token", 401)


def await_watch(admin, program):
    def is_watching():
        return "martlet_watches_open 1" in admin.send("GET /metrics").text.splitlines()

    program.await_that(is_watching, "a watch")


def outcome_of(driver):
    assert driver.wait() == 0, driver.messages
    return driver.text.strip()


def a_watch_and_a_transaction_continue(file, programs, driver):
    admin = file.admin
    admin.send("PUT /v1/kv/n", "1")
    running = programs.start(*driver, admin.node.url, WAIT_SECONDS, "collect")
    await_watch(admin, running)
    admin.send("PUT /v1/kv/n", "2")
    # The next change falls into the time in which the client has no valid JWT.
    await_status(admin.node, file.path.read_text(), "GET /v1/token", 401)
    admin.send("PUT /v1/kv/n", "3")
    file.replace()
    admin.send("DELETE /v1/kv/n")
    assert outcome_of(running) == "ok 123"
    assert admin.send("GET /v1/kv/seen").text == "123"


def lose_a_response(file, programs, driver, timeout, **claims):
    with Proxy(file.admin.node) as proxy:
        proxy.steps = [lambda: file.renew(**claims)]
        outcome = outcome_of(programs.start(*driver, proxy.url, timeout, "increment"))
        proxy.shutdown()
    assert len(proxy.writes) > 1 and file.admin.send("GET /v1/kv/n").text == "1"
    return outcome


def a_write_counts_once_even_with_another_token(file, programs, driver):
    file.admin.create("leads", right("kv", "n"), jwt=file.issuer.rule(claims={"groups": "leads"}))
    assert lose_a_response(file, programs, driver, WAIT_SECONDS, groups=["leads"]) == "ok 1"


def a_write_stays_unknown_without_its_right(file, programs, driver):
    assert lose_a_response(file, programs, driver, 2 * LIFE_SECONDS, groups=[]) == "outcome_unknown"


def a_write_stays_unknown_for_another_subject(file, programs, driver):
    assert lose_a_response(file, programs, driver, 2 * LIFE_SECONDS, sub="u18") == "outcome_unknown"


HISTORIES = [
    a_watch_and_a_transaction_continue,
    a_write_counts_once_even_with_another_token,
    a_write_stays_unknown_without_its_right,
    a_write_stays_unknown_for_another_subject,
]
