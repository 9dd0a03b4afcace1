"""Runs the program of docs/clients/generated.md."""

import sys

import pytest
from harness import free_port
from harness.pages import blocks
from harness.proxy import Proxy, problem
from tools import succeed

PAGE = "clients/generated.md"
ACCOUNT = "/v1/kv/accounts/ada"
pytestmark = pytest.mark.tools


@pytest.fixture
def run(generated):
    def output(*urls, **variables):
        (program,) = blocks(PAGE, "python")
        before, after = program.split('["http://127.0.0.1:7171"]')
        command = sys.executable, "-c", f"{before}{list(urls)}{after}"
        return succeed(*command, cwd=generated("python"), **variables).stdout

    return output


def test_the_program_prints_what_the_page_shows(run, node):
    assert [run(node.url)] == blocks(PAGE, "text")


def test_it_sends_its_token_to_the_node_that_runs(run, new_cluster):
    node = new_cluster(1, tokens=True)[0]
    urls = f"http://127.0.0.1:{free_port()}", node.url
    assert [run(*urls, SHOP_TOKEN=node.secret)] == blocks(PAGE, "text")
    with pytest.raises(AssertionError, match="unauthenticated"):
        run(node.url)


def test_lost_responses_withdraw_once(run, node):
    with Proxy(node) as proxy:
        # These are more losses than urllib3 repeats by itself.
        proxy.steps = [None, *["lose"] * 4, problem(504, "outcome_unknown", "same_request")]
        assert [run(proxy.url)] == blocks(PAGE, "text") and not proxy.steps
    assert node.get(ACCOUNT) == {"balance": 70}


def test_a_deposit_between_its_read_and_its_write_remains(run, node):
    def deposit_before_the_withdrawal(request):
        if request.command == "PUT" and len(proxy.writes) == 1:
            node.succeed("PUT", ACCOUNT, {"balance": 200})
        return request.command == "PUT"

    with Proxy(node) as proxy:
        proxy.is_write = deposit_before_the_withdrawal
        run(proxy.url)
    assert node.get(ACCOUNT) == {"balance": 170}
