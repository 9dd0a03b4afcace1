"""The failures that the clients for JavaScript, Python and Swift have to treat alike.

Each client has a driver, which `check` runs as `DRIVER ADDRESSES TIMEOUT OPERATION`. The addresses
have commas between them, and the timeout is in whole seconds. The operations use the key `n`:

- `get` reads it, and `increment` adds 1.
- `repeat` increments it, and passes an `outcome_unknown` to the client's `repeat` once.
- `watch` takes its value from the initial entries of a watch, which first requests the version.
- `collect` watches it until its deletion, within a transaction that writes all values to `seen`.

The driver prints one line: `ok` and the value, or the code of the error. It prints `unreachable`
if no node has responded, and `not_from_node` for a response without a node's problem document.
With the variable `DRIVER_FUNCTION_FILE`, its token is a function that reads that file.
"""

import contextlib
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from harness import WAIT_SECONDS, clean_environment, patience
from harness.namespaces import by_name
from scripted_nodes import Received, Renewal, Reply, Script, proxy_page, refusal, scripted_address
from scripted_tokens import Tokens

#: The timeout of a case that has to use a part of it, or all.
SHORT_SECONDS = patience(2)
#: The timeout of the other cases. A client that waits for it fails the test.
LONG_SECONDS = 600


@dataclass(frozen=True)
class Case:
    name: str
    operation: str
    nodes: Sequence[Script]
    outcome: str
    timeout: int = LONG_SECONDS
    #: The number of requests that the servers receive together, if the case prescribes it.
    requests: int | None = None
    #: The variable that names the token file, and the secrets of the accepted requests in order.
    source: str | None = None
    secrets: Sequence[str] = ()
    #: Whether the client gets `localhost` instead of an address.
    is_named: bool = False

    def __str__(self) -> str:
        return f"{self.operation}-{self.name}".replace(" ", "-")


def both(name: str, nodes: Sequence[Script], outcome: str, **more: int) -> list[Case]:
    return [Case(name, operation, nodes, outcome, **more) for operation in ("get", "increment")]


def mistake_at(pointer: str) -> Reply:
    return refusal(400, "invalid_argument", errors=[{"pointer": pointer, "detail": "No."}])


OK, UNKNOWN = "ok 7", "outcome_unknown"
WRONG_TOKEN = refusal(401, "unauthenticated")
NO_RIGHT = refusal(403, "permission_denied")
WRONG_HOST = refusal(421, "host_forbidden")
OVERLOADED = refusal(429, "overloaded", "same_request")
NO_LEADER = refusal(503, "no_leader", "same_request")
DISK_FULL = refusal(507, "disk_full", "same_request")
MALFORMED = mistake_at("/ttl_seconds")

#: Another address, or a further attempt, succeeds.
FAILOVER = [
    *both("stopped node", ["stopped", ["answer"]], OK, requests=1),
    *both("hanging node", [["hang"], ["answer"]], OK, timeout=SHORT_SECONDS),
    *both("stalled response", [["stall"], ["answer"]], OK, timeout=SHORT_SECONDS),
    *both("dropped connection", [["drop", "answer"]], OK, requests=2),
    *both("cut response", [["cut", "answer"]], OK, requests=2),
    *both("election", [[NO_LEADER, NO_LEADER, "answer"], "stopped"], OK, requests=3),
    *both("token that one node lacks", [[WRONG_TOKEN], ["answer"]], OK, requests=2),
    Case("one full disk", "increment", [[DISK_FULL], ["answer"]], OK, requests=2),
    *both("slow transfer", [["slow"]] * 3, OK, timeout=2 * SHORT_SECONDS, requests=1),
]

#: A round with a refusal of the token or a right is the last one. Otherwise the client tries until
#: its timeout, and a node's response is reported rather than the silence of another node.
REFUSALS = [
    *both("wrong token before stopped", [[WRONG_TOKEN], "stopped"], "unauthenticated", requests=1),
    *both("wrong token after stopped", ["stopped", [WRONG_TOKEN]], "unauthenticated", requests=1),
    *both("no right before stopped", [[NO_RIGHT], "stopped"], "permission_denied", requests=1),
    *both("no right before election", [[NO_RIGHT], [NO_LEADER]], "permission_denied", requests=2),
    Case("no right before dropped", "get", [[NO_RIGHT], ["drop"]], "permission_denied", requests=2),
    *both("wrong host", [[WRONG_HOST], "stopped"], "host_forbidden", timeout=SHORT_SECONDS),
    *both("overload", [[OVERLOADED], "stopped"], "overloaded", timeout=SHORT_SECONDS),
    *both("all stopped", ["stopped", "stopped"], "unreachable", timeout=SHORT_SECONDS),
    *both("https without TLS", ["cleartext"], "unreachable", timeout=SHORT_SECONDS),
    *both("malformed", [[MALFORMED], ["answer"]], "invalid_argument", requests=1),
    Case("quota", "increment", [[refusal(507, "quota_exceeded")], ["answer"]], "quota_exceeded"),
]

#: These refusals end the uncertainty of a write. The cluster has recorded the first four as its
#: outcome. The others follow from its bytes alone, so every attempt was refused.
FINAL: dict[str, Reply] = {
    "not_a_number": refusal(409, "not_a_number"),
    "unique_violation": refusal(409, "unique_violation", index="email", key="n"),
    "type_mismatch": refusal(422, "type_mismatch", index="email", key="n"),
    "patch_too_large": refusal(413, "patch_too_large"),
    "invalid_argument": MALFORMED,
    "request_too_large": refusal(413, "request_too_large", limit=1000, actual=1001),
    "value_too_large": refusal(413, "value_too_large"),
    "target_too_long": refusal(414, "target_too_long"),
    **{
        code: refusal(400, code)
        for code in (
            "body_required", "invalid_base64", "invalid_range", "key_empty", "key_too_large",
            "malformed_json",
        )
    },
}  # fmt: skip
#: These depend on the moment, the data, the release of a node, or a proxy.
NOT_FINAL: dict[str, Reply] = {
    "election": NO_LEADER,
    "wrong token": WRONG_TOKEN,
    "lost right": NO_RIGHT,
    "field of a later release": refusal(400, "unknown_field"),
    "operation of a later release": mistake_at("/then/0/op"),
    "merge of an earlier release": mistake_at("/then/0/value_base64"),
    "patch of an earlier release": mistake_at("body"),
    "too many keys in a range": refusal(413, "request_too_large", limit=1000),
    "limit of a proxy": proxy_page(413),
}
AFTER_A_DROP = [
    *(
        Case(f"drop and {code}", "increment", [["drop"], [reply]], code, requests=2)
        for code, reply in FINAL.items()
    ),
    *(
        Case(f"drop and {name}", "increment", [["drop", reply]], UNKNOWN, SHORT_SECONDS)
        for name, reply in NOT_FINAL.items()
    ),
    Case(
        "drop and malformed step", "increment", [["drop", mistake_at("/then/0/value/0/value")]],
        "invalid_argument", requests=2,
    ),
    Case("drop and malformed", "repeat", [["drop", MALFORMED]], "invalid_argument", requests=2),
    Case("drop and wrong token", "repeat", [["drop", WRONG_TOKEN]], UNKNOWN, SHORT_SECONDS),
    Case("only drops", "increment", [["drop"]], UNKNOWN, SHORT_SECONDS),
    Case("only drops", "get", [["drop"]], "unreachable", SHORT_SECONDS),
]

#: A proxy may have forwarded a write before its own 5xx or 200, but not before its 4xx.
PROXIES = [
    *both("passing 502", [[proxy_page(502), "answer"]], OK, requests=2),
    *both("other service", [[proxy_page(200)], ["answer"]], OK, requests=2),
    *both("proxy without the route", [[proxy_page(404)], ["answer"]], OK, requests=2),
    *both("proxy with a password", [[proxy_page(401)], "stopped"], "not_from_node", requests=1),
    Case("lasting 502", "get", [[proxy_page(502)]], "not_from_node", SHORT_SECONDS),
    Case("lasting 502", "increment", [[proxy_page(502)]], UNKNOWN, SHORT_SECONDS),
    Case("page of a proxy", "get", [[proxy_page(200)]], "not_from_node"),
    Case("page of a proxy", "increment", [[proxy_page(200)]], UNKNOWN, SHORT_SECONDS),
    Case("limit of a proxy", "increment", [[proxy_page(413)]], "not_from_node", requests=1),
    Case("502 and wrong token", "get", [[WRONG_TOKEN], [proxy_page(502)]], "unauthenticated"),
]

#: Only silence ends an attempt of a watch, because its repetition would be just as slow.
WATCHES = [
    Case("slow link", "watch", [["answer", "creep", MALFORMED]], OK, SHORT_SECONDS, requests=2),
    Case("stalled page", "watch", [["answer", "stall"], ["answer"]], OK, 2 * SHORT_SECONDS),
]


def renewed(name: str, operation: str, steps: Script, outcome: str, secrets: str) -> list[Case]:
    timeout = SHORT_SECONDS if outcome == UNKNOWN else LONG_SECONDS
    sources = {"file": "MARTLET_TOKEN_FILE", "function": "DRIVER_FUNCTION_FILE"}
    return [
        Case(
            f"renewed {kind} {name}", operation, [[*steps, "answer"], "stopped"], outcome, timeout,
            source=source, secrets=secrets.split(),
        )
        for kind, source in sources.items()
    ]  # fmt: skip


def replaced(operation: str, steps: Script, outcome: str) -> list[Case]:
    """The call takes another token from a file, but never from a function."""
    file, _ = renewed("other token", operation, steps, outcome, "1-1 2-1")
    _, function = renewed("other token", operation, steps, "unauthenticated", "1-1")
    return [file, function]


#: A refused request takes any new secret of a file, and an uncertain write only one of its owner.
TWO_ROTATIONS = [Renewal("1-2", "drop"), Renewal("1-3", "cut")]
REPLACED_TWICE = [Renewal("2-1", WRONG_TOKEN), Renewal("1-2", "drop")]
RENEWALS = [
    *replaced("get", [Renewal("2-1", "drop")], OK),
    *replaced("watch", [Renewal("2-1", "answer")], OK),
    *replaced("increment", [Renewal("2-1", WRONG_TOKEN)], OK),
    *replaced("repeat", REPLACED_TWICE, UNKNOWN),
    *renewed("rotation", "get", [Renewal("1-2", "drop")], OK, "1-1 1-2"),
    *renewed("rotation", "watch", [Renewal("1-2", "answer")], OK, "1-1 1-2"),
    *renewed("undecided", "get", [Renewal("1-2", WRONG_TOKEN, 3)], OK, "1-1 1-2"),
    *renewed("undecided", "watch", [Renewal("1-2", "answer", 3)], OK, "1-1 1-2"),
    *renewed("undecided", "increment", [Renewal("1-2", WRONG_TOKEN, 3)], OK, "1-1 1-2"),
    *renewed("drop and undecided", "increment", [Renewal("1-2", "drop", 3)], OK, "1-1 1-2"),
    *renewed("drops and rotations", "increment", TWO_ROTATIONS, OK, "1-1 1-2 1-3"),
    *renewed("drop and same subject", "increment", [Renewal("1-a-2", "drop")], OK, "1-a-1 1-a-2"),
    *renewed("drop and other subject", "increment", [Renewal("1-b-1", "drop")], UNKNOWN, "1-a-1"),
    *renewed("drop and no owner", "increment", [Renewal("2", "drop")], UNKNOWN, "1"),
]

CASES = [*FAILOVER, *REFUSALS, *AFTER_A_DROP, *PROXIES, *WATCHES, *RENEWALS]

#: For the fixture `two_addresses`. A write that has reached no address is not uncertain.
NAMED_CASES = [
    Case("second address", "increment", [["answer"]], OK, requests=1, is_named=True),
    Case("second address", "watch", [["answer"]], OK, is_named=True),
    Case("no address", "increment", ["stopped", [WRONG_TOKEN]], "unauthenticated", is_named=True),
]


def check(case: Case, driver: Sequence[object], variables: Mapping[str, str] | None = None) -> None:
    """Runs a case with the command of a driver, which also gets these environment variables."""
    received: list[Received] = []
    tokens, environment = None, clean_environment() | dict(variables or {})
    with contextlib.ExitStack() as servers:
        if case.source:
            folder = Path(servers.enter_context(tempfile.TemporaryDirectory()))
            tokens = Tokens(folder / "token", case.secrets[0])
            environment[case.source] = str(tokens.file)
        addresses = [
            servers.enter_context(scripted_address(script, case.timeout, received, tokens))
            for script in case.nodes
        ]
        if case.is_named:
            addresses = [by_name(address) for address in addresses]
        done = subprocess.run(
            [*map(str, driver), ",".join(addresses), str(case.timeout), case.operation],
            env=environment,
            capture_output=True,
            text=True,
            timeout=min(WAIT_SECONDS, LONG_SECONDS / 4) + 4 * SHORT_SECONDS,
        )
    assert done.returncode == 0, done.stderr
    assert done.stdout.strip() == case.outcome, f"{done.stdout.strip()} is not {case.outcome}"
    assert case.requests in (None, len(received)), f"{len(received)} requests arrived"
    assert not tokens or tokens.used == case.secrets, f"the secrets were {tokens.used}"
    if case.operation in ("increment", "repeat"):
        assert len(set(received)) <= 1, f"the attempts of a write differ: {received}"
        assert all(request.idempotency_key for request in received), "a write has no key"
