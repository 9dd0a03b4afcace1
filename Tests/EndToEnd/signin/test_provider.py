"""Sign-in through a real OpenID provider. `make test-provider` installs it and runs this file."""

import base64
import hashlib
import secrets
import sys
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import pytest
from admin import await_status, right, send
from harness import WAIT_SECONDS, free_port

pytestmark = pytest.mark.long


class Provider:
    def __init__(self, programs):
        self.programs, self.port, self.running = programs, free_port(), None
        self.issuer = f"http://127.0.0.1:{self.port}/o"

    def restart(self, *keys):
        """It signs with the first of the named keys, and publishes all."""
        for key in keys:
            if not (self.programs.folder / key).exists():
                self.programs.run("openssl", "genrsa", "-out", key, "2048")
        if self.running:
            self.running.kill()
        script = Path(__file__).with_name("openid_provider.py")
        self.running = self.programs.start(sys.executable, script, self.port, *keys)
        self.running.await_that(lambda: "listening" in self.running.text, "the provider listens")


class User:
    """Logs in as a browser does: by the authorization code flow with PKCE (RFC 7636)."""

    def __init__(self, provider, name):
        import requests

        self.session = requests.Session()
        # A proxy of the environment must not get these requests.
        self.session.trust_env = False
        endpoints = self.ask("GET", provider.issuer + "/.well-known/openid-configuration").json()
        verifier = secrets.token_urlsafe(48)
        challenge = base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest())
        client = {
            "client_id": "notes",
            "redirect_uri": f"http://127.0.0.1:{provider.port}/callback",
        }
        query = client | {"response_type": "code", "scope": "openid"}
        query |= {"code_challenge": challenge.rstrip(b"="), "code_challenge_method": "S256"}
        page = self.ask("GET", endpoints["authorization_endpoint"], params=query)
        form = {"username": name, "password": f"password of {name}"}
        form["csrfmiddlewaretoken"] = self.session.cookies["csrftoken"]
        callback = self.ask("POST", page.url, data=form).url
        grant = {"grant_type": "authorization_code", "code_verifier": verifier}
        grant["code"] = parse_qs(urlsplit(callback).query)["code"][0]
        tokens = self.ask("POST", endpoints["token_endpoint"], data=client | grant).json()
        self.jwt, self.opaque_token = tokens["id_token"], tokens["access_token"]
        bearer = {"Authorization": f"Bearer {self.opaque_token}"}
        self.subject = self.ask("GET", endpoints["userinfo_endpoint"], headers=bearer).json()["sub"]
        self.draft = f"/v1/kv/users/{self.subject}/draft"

    def ask(self, method, url, **options):
        return self.session.request(method, url, timeout=WAIT_SECONDS, **options)


@pytest.fixture
def provider(programs):
    pytest.importorskip("oauth2_provider", reason="run make test-provider")
    started = Provider(programs)
    started.restart("old.pem")
    return started


def test_users_log_in_and_reach_only_their_own_keys(node, admin, provider, shell):
    shell(
        f"martlet token create users --issuer {provider.issuer} --audience notes --any-subject "
        f"--read 'kv:users/{{sub}}/' --write 'kv:users/{{sub}}/' --token-file {admin.file} "
        "--write-bytes-per-day 10MiB"
    )
    first, second = User(provider, "first"), User(provider, "second")
    for user, other in ((first, second), (second, first)):
        own = send(node, user.jwt, "GET /v1/token").json()
        assert (own["name"], own["subject"]) == ("users", user.subject)
        assert send(node, user.jwt, f"PUT {user.draft}", user.subject).status in (200, 201)
        assert send(node, other.jwt, f"PUT {user.draft}", b"other").status == 403
        assert send(node, other.jwt, f"GET {user.draft}").status == 403
        assert send(node, user.jwt, f"GET {user.draft}").text == user.subject
    assert send(node, first.opaque_token, f"GET {first.draft}").status == 401


def test_the_provider_rotates_its_key_withdraws_one_and_goes_down(node, admin, provider):
    rule = {"issuer": provider.issuer, "audience": "notes", "any_subject": True}
    admin.create("users", right("kv", "users/{sub}/"), jwt=rule)
    old = User(provider, "first")
    read = f"GET {old.draft}"
    send(node, old.jwt, f"PUT {old.draft}", b"kept")

    provider.restart("new.pem", "old.pem")
    new = User(provider, "first")
    assert [send(node, user.jwt, read).text for user in (new, old)] == ["kept"] * 2

    provider.restart("newest.pem", "new.pem")
    newest = User(provider, "first")
    await_status(node, newest.jwt, read, 200)
    assert [send(node, user.jwt, read).status for user in (new, old)] == [200, 401]

    provider.running.kill()
    node.kill()
    node.start()
    await_status(node, newest.jwt, read, 200)
