"""A restore gives a new cluster the tokens before the keys, and never makes protected keys open."""

import json

import pytest
from backups import backup, end_of_block, header, numbered, put, restore, state, with_header
from harness import Client

SHOP = {"rights": [{"space": "kv", "prefix": "shop/", "read": True}]}
QUOTA = {"space": "kv", "prefix": "shop/", "bytes": 1}


class Site:
    """A cluster of one node, and the commands of its admin."""

    def __init__(self, cluster, programs):
        self.cluster, self.node, self.programs = cluster, cluster[0], programs

    def create(self, name, **terms):
        return self.cluster.succeed("PUT", f"/v1/tokens/{name}", terms)["secret"]

    def protect(self):
        self.secret = self.create("admin", role="admin")
        self.cluster.use_token(self.secret)
        return self

    def use_rescue(self):
        self.cluster.use_token((self.programs.folder / "rescue.token").read_text().strip())

    def run(self, *words, status=0):
        options = "--url", self.node.url, *self.cluster.token_options
        return self.programs.run("martlet", *words, *options, status=status).messages

    def read(self, secret):
        with Client(self.node.url, secret) as client:
            return client.send("GET", "/v1/kv/shop/0000001").status

    def names(self, kind):
        return [each["name"] for each in self.node.get(f"/v1/{kind}")[kind]]

    def is_untouched(self):
        return not (state(self.node) or self.names("tokens") or self.names("quotas"))


@pytest.fixture
def site(new_cluster, programs):
    return lambda: Site(new_cluster(1), programs)


@pytest.fixture
def old(site, programs):
    """A cluster with tokens and a configuration, of which the role backup has written `saved`."""
    old = site().protect()
    old.shop = old.create("shop", **SHOP)
    put(old.node, "kv", numbered(b"shop/", 1100))
    old.node.succeed("PATCH", "/v1/settings", {"history_seconds": 3600})
    old.node.succeed("PUT", "/v1/quotas/shop", QUOTA)
    (programs.folder / "nightly").write_text(old.create("nightly", role="backup"))
    programs.run("martlet", "backup", "saved", "--url", old.node.url, "--token-file", "nightly")
    old.saved = (programs.folder / "saved").read_bytes()
    return old


def assert_complete(new, old):
    assert [new.read(each) for each in (None, old.shop, old.secret)] == [401, 200, 200]
    assert state(new.node) == state(old.node) and new.names("quotas") == ["shop"]
    assert new.node.get("/v1/settings")["history_seconds"] == 3600


def test_a_cluster_without_tokens_gets_an_admin_and_everything_else(old, site, programs):
    """Keys that needed a token must never be public in a new cluster. So the command adds the
    tokens before the first key."""
    new = site()
    assert "3 tokens would be restored" in new.run("restore", "saved", "--dry-run")
    assert new.is_untouched()
    assert "warning" not in new.run("restore", "saved")
    assert (programs.folder / "rescue.token").stat().st_mode & 0o777 == 0o600
    new.use_rescue()
    assert_complete(new, old)


def test_the_first_admin_stays_beside_the_saved_one(old, site):
    new = site().protect()
    messages = new.run("restore", "saved")
    assert "now named admin-2" in messages and "warning" not in messages
    assert new.names("tokens") == ["admin", "admin-2", "nightly", "shop"]
    assert_complete(new, old)


def test_a_first_admin_with_the_old_secret_is_not_doubled(old, site):
    new, (admin, *_) = site(), header(old.saved)["tokens"]
    new.node.succeed("PUT", "/v1/tokens/admin", admin["token"])
    new.cluster.use_token(old.secret)
    assert "warning" not in new.run("restore", "saved")
    assert new.names("tokens") == ["admin", "nightly", "shop"]


def test_an_interrupted_restore_has_its_tokens_and_its_repetition_the_rest(old, site, programs):
    new = site()
    (programs.folder / "cut").write_bytes(old.saved[: end_of_block(old.saved, 0) + 2000])
    programs.run("sh", "-c", f"cat cut | martlet restore - --url {new.node.url}", status=65)
    assert [new.read(each) for each in (None, old.shop)] == [401, 503]
    new.use_rescue()
    assert "warning" not in new.run("restore", "saved")
    assert_complete(new, old)


def test_a_cluster_with_some_of_the_tokens_needs_a_choice(old, site):
    new = site().protect()
    new.node.succeed("PUT", "/v1/tokens/nightly", header(old.saved)["tokens"][1]["token"])
    assert "tokens_undecided" in new.run("restore", "saved", status=64)
    assert not state(new.node) and new.names("tokens") == ["admin", "nightly"]
    new.run("restore", "saved", "--with-tokens")
    assert_complete(new, old)


def test_a_chain_of_commands_gets_only_the_tokens_of_its_last_file(old, site):
    old.node.succeed("DELETE", "/v1/tokens/nightly")
    old.run("backup", "later", "--since", "saved")
    new = site().protect()
    new.run("restore", "saved", "--more")
    assert "tokens_undecided" in new.run("restore", "later", status=64)
    new.run("restore", "later", "--with-tokens", "--with-configuration")
    assert new.names("tokens") == ["admin", "shop"] and new.read(old.shop) == 200


def test_a_cluster_in_use_gets_no_tokens_and_no_configuration(old, site):
    other = site().protect()
    put(other.node, "raw", {b"own": b"1"})
    messages = other.run("restore", "saved", "--prefix", "shop/")
    assert "2 tokens are left out" in messages and "1 quota is left out" in messages
    assert other.read(old.shop) == 401 and not other.names("quotas")


def test_the_emptied_cluster_of_the_backup_gets_no_revoked_token(old):
    for path in "tokens/shop", "tokens/nightly", "quotas/shop":
        old.node.succeed("DELETE", f"/v1/{path}")
    old.run("kv", "delete", "--prefix", "shop/", "--yes")
    assert "--with-tokens" not in old.run("restore", "saved")
    assert old.names("tokens") == ["admin"] and old.read(old.secret) == 200


def test_the_tokens_and_the_configuration_can_be_declined(old, site):
    new = site()
    assert new.run("restore", "saved", "--open", "--without-configuration") == ""
    assert new.read(None) == 200 and not new.names("tokens") and not new.names("quotas")
    new = site().protect()
    assert new.run("restore", "saved", "--without-tokens") == ""
    assert new.names("tokens") == ["admin"] and new.names("quotas") == ["shop"]


def test_protected_keys_stay_out_of_a_cluster_without_tokens(old, site, programs):
    new = site()
    old.run("backup", "bare", "--without-tokens")
    bare = (programs.folder / "bare").read_bytes()
    # Earlier releases have noted the need only in the configuration.
    (programs.folder / "earlier").write_bytes(earlier := with_header(bare, needs_tokens=False))
    for words in ["bare"], ["earlier"], ["saved", "--without-tokens"], ["saved", "--more"]:
        assert "--open" in new.run("restore", *words, status=77)
    for data in old.saved, earlier, backup(old.node, with_tokens="false"):
        assert "open=true" in restore(new.node, data).json()["detail"]
    assert new.is_untouched()
    put(new.node, "kv", {b"own": b"1"})
    assert "--open" in new.run("restore", "saved", "--replace", status=77)
    assert restore(new.node, bare, open="true", replace="true").status == 200


def test_a_refused_restore_creates_no_admin(old, site, programs):
    new = site()
    future = str(int(header(old.saved)["version"]) + (3_600_000 << 18))
    (programs.folder / "future").write_bytes(with_header(old.saved, version=future))
    assert "clock_behind" in new.run("restore", "future", status=65)
    (programs.folder / "rescue.token").write_text("of another cluster")
    assert "rescue.token" in new.run("restore", "saved", status=74)
    assert new.is_untouched()


def test_options_that_would_have_no_effect_are_refused(programs):
    programs.run("martlet", "backup", "saved")
    for words in (
        ["backup", "other", "--prefix", "users/{sub}/"],
        ["restore", "saved", "--prefix", "users/{sub}/"],
        ["restore", "saved", "--archive-key-file", "key"],
        ["restore", "--abandon", "1", "--prefix", "a"],
        ["restore", "saved", "--with-tokens", "--open"],
    ):
        programs.run("martlet", *words, status=64)


def test_no_digest_of_a_backup_is_a_secret(old):
    assert old.secret.encode() not in old.saved and b"mlp_" not in old.saved
    for token in header(old.saved)["tokens"]:
        assert old.read(token["token"]["secret_sha256"]) == 401
    with Client(old.node.url, old.shop) as client:
        for path in "/v1/backup?space=kv&prefix=shop/", "/v1/tokens":
            assert client.send("GET", path).status == 403
    assert "secret_sha256" not in json.dumps(old.node.get("/v1/tokens"))
