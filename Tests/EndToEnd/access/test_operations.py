"""Every operation of openapi.yaml with every kind of token, and a search for planted secrets."""

import base64
import hashlib
import json

import pytest
import yaml
from admin import Admin, right, send
from harness import ROOT, SMALL, Node
from operations import OPERATIONS, VERSION

PATHS = yaml.safe_load((ROOT / "openapi.yaml").read_text())["paths"]
DESCRIBED = [
    f"{method.upper()} {path}"
    for path, item in PATHS.items()
    for method, operation in item.items()
    if "operationId" in operation
]
WRONG = "mlt_" + "5e" * 32
ROLES = {"monitor": {"monitor", "operator"}, "operator": {"operator"}, "backup": {"backup"}}


class Tokens:
    def __init__(self, node):
        self.node = node
        self.admin = Admin(node)
        create = self.admin.create
        self.secrets = {"admin": self.admin.secret}
        self.secrets |= {role: create(role, role=role) for role in ROLES}
        for space in ("kv", "raw"):
            for actions in ("r", "w", "rw"):
                rights = right(space, "a/", actions)
                self.secrets[f"{space}:{actions}"] = create(f"{space}-{actions}", rights)
        # Its prefixes end where a/ begins, begin where it ends, and lie within it.
        beside = [right(s, prefix) for s in ("kv", "raw") for prefix in ("a.", "a0", "a/k/")]
        self.secrets["neighbour"] = create("neighbour", *beside)

    def sufficient(self, need):
        if need in ("nothing", "token"):
            return set(self.secrets)
        if ":" in need:
            return {"admin", need, need.split(":")[0] + ":rw"}
        return {"admin"}.union(*(ROLES.get(role, ()) for role in need.split(" or ")))

    def send(self, secret, method, case):
        body = case.body
        if isinstance(body, dict) and VERSION in body.values():
            version = self.admin.send("GET /v1/version").json()["version"]
            body = json.loads(json.dumps(body).replace(VERSION, version))
        return send(self.node, secret, f"{method} {case.target}", body, case.headers)

    def reset(self):
        for base in ("/v1", "/v1/raw"):
            self.admin.send(f"PUT {base}/kv/a/k", b"1")

    def state(self):
        return [
            self.admin.send(f"GET {base}/scan").json()["entries"] for base in ("/v1", "/v1/raw")
        ]


@pytest.fixture(scope="module")
def tokens(tmp_path_factory):
    options = [*SMALL, "--enable-failpoints", "--log-level", "debug"]
    with Node(tmp_path_factory.mktemp("tokens"), *options) as node:
        yield Tokens(node)


@pytest.mark.parametrize("operation", DESCRIBED)
def test_an_operation_needs_what_its_row_says(tokens, operation):
    assert operation in OPERATIONS, "Add a row with its need to operations.py."
    method = operation.split()[0]
    for case in OPERATIONS[operation]:
        allowed = tokens.sufficient(case.need)
        tokens.reset()
        before = tokens.state()
        for secret in (None, WRONG):
            answer = tokens.send(secret, method, case)
            if case.need == "nothing":
                assert answer.status in case.statuses, (case, answer)
            else:
                assert answer.status == 401, (case, answer)
                assert "Bearer" in answer.headers["WWW-Authenticate"]
        for name in sorted(set(tokens.secrets) - allowed):
            answer = tokens.send(tokens.secrets[name], method, case)
            assert answer.status == 403, (name, case, answer)
            assert method == "HEAD" or answer.code == "permission_denied"
        assert tokens.state() == before, case
        for name in sorted(allowed):
            tokens.reset()
            answer = tokens.send(tokens.secrets[name], method, case)
            assert answer.status in case.statuses, (name, case, answer)


def test_a_cursor_of_another_range_is_refused(tokens):
    for base, space in (("/v1", "kv"), ("/v1/raw", "raw")):
        for key in ("z1", "z2"):
            tokens.admin.send(f"PUT {base}/kv/{key}", b"hidden")
        cursor = tokens.admin.send(f"GET {base}/scan?prefix=z&limit=1").json()["next_cursor"]
        answer = send(tokens.node, tokens.secrets[f"{space}:r"], f"GET {base}/scan?cursor={cursor}")
        assert answer.status == 403 and "hidden" not in answer.text


def test_a_token_does_not_replay_the_transaction_of_another(tokens):
    def increment(name):
        headers = {"Idempotency-Key": "shared"}
        return send(
            tokens.node, tokens.secrets[name], "POST /v1/increment", {"key": "a/n"}, headers
        )

    answers = [increment(name) for name in ("kv:rw", "admin", "kv:rw")]
    assert [answer.json()["value"] for answer in answers] == ["1", "2", "1"]
    assert increment("neighbour").status == 403


def test_no_secret_is_in_a_response_a_log_or_a_file(tokens):
    audited = tokens.admin.create("audited", right("kv", "planted-key"), audit=True)
    peer_secret = (tokens.node.data / "PEER_SECRET").read_text().strip()
    secrets = [*tokens.secrets.values(), audited, WRONG]
    texts, backups = [], []
    for secret in (tokens.admin.secret, audited, WRONG):
        basic = base64.b64encode(f"user:{secret}".encode()).decode()
        secrets.append(basic)
        for field in (f"Bearer {secret}", f"Basic {basic}", secret, f"Bearer {secret} {secret}"):
            for operation in DESCRIBED:
                for case in OPERATIONS[operation][:1]:
                    signed = case._replace(headers={"Authorization": field})
                    answer = tokens.send(None, operation.split()[0], signed)
                    (backups if operation == "GET /v1/backup" else texts).append(answer.text)
                    texts.append(str(answer.headers))
    assert send(tokens.node, audited, "PUT /v1/kv/planted-key", b"1").status == 200
    log = tokens.node.log.read_text()
    audit = [line for line in log.splitlines() if '"event":"audit"' in line]
    assert any('"audited"' in line for line in audit) and "planted-key" not in "".join(audit)
    metrics = tokens.admin.send("GET /metrics").text
    named = {line.split("{")[0] for line in metrics.splitlines() if "audited" in line}
    assert named == {"martlet_token_requests_total", "martlet_token_work_total"}
    assert "planted-key" not in metrics
    seen = "\n".join([*texts, log, metrics])
    digests = [hashlib.sha256(secret.encode()).hexdigest() for secret in secrets]
    assert [word for word in (*secrets, *digests, peer_secret) if word[4:] in seen] == []
    # Only a backup has digests, and not that of the stores' secret.
    of_stores = [peer_secret, hashlib.sha256(peer_secret.encode()).hexdigest()]
    assert [word for word in (*secrets, *of_stores) if word[4:] in "".join(backups)] == []
    files = [path for path in tokens.node.data.rglob("*") if path.is_file()]
    stored = b"".join(path.read_bytes() for path in files)
    assert [secret for secret in secrets if secret[4:].encode() in stored] == []
    for name in ("PEER_SECRET", "TOKENS"):
        assert (tokens.node.data / name).stat().st_mode & 0o077 == 0
