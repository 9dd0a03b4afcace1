"""The sources of credentials for S3, their order, and their renewal. All secrets are made up."""

import json
import os
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from archives import Archive, Timeline, stop
from backups import contents
from harness import PROGRAM, patience, until
from s3_servers import KEY_ID, REGION, SECRET, error

GOOD = f"aws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}\n"
WRONG = GOOD.replace(SECRET, "hidden")
VARIABLES = {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET}
WRONG_VARIABLES = VARIABLES | {"AWS_SECRET_ACCESS_KEY": "hidden"}
TOKEN = "x-amz-security-token"


def document(**members):
    return json.dumps({"Version": 1, "AccessKeyId": KEY_ID, "SecretAccessKey": SECRET} | members)


def in_seconds(count):
    return (datetime.now(UTC) + timedelta(seconds=count)).isoformat()


PROCESS = f"credential_process = echo '{document()}'\n"


@pytest.fixture
def place(s3):
    """The arguments of the archive, without credentials."""
    return ["s3://backups/shop", "--s3-endpoint", s3.url, "--s3-region", REGION]


@pytest.fixture
def listing(programs, place, home):
    """Lists the archive with these files of ~/.aws and variables, and returns the messages."""

    def run(given, *options, status=0):
        programs.variables = {name: text for name, text in given.items() if name.isupper()}
        for name in filter(str.islower, given):
            (home / ".aws" / name).write_text(given[name])
        done = programs.run("martlet", "archive", "list", *place, *options, status=status)
        assert not any(word in done.text + done.messages for word in (SECRET, "hidden"))
        return done.messages

    return run


class Script:
    """A credential process that counts its runs."""

    def __init__(self, programs, place):
        self.path = programs.folder / "a script"
        self.options = ["--s3-credential-process", f'sh "{self.path}"']
        self.archive = Archive(programs, *place, *self.options)

    def does(self, text):
        (new := self.path.with_suffix(".new")).write_text(f'echo >> "$0.runs"\n{text}\n')
        new.replace(self.path)

    def prints(self, **members):
        self.does(f"echo '{document(**members)}'")

    @property
    def runs(self):
        return len(self.path.with_suffix(".runs").read_text())


@pytest.fixture
def script(programs, place):
    return Script(programs, place)


SOURCES = {
    "variables first": VARIABLES | {"AWS_PROFILE": "a", "credentials": f"[a]\n{WRONG}"},
    # Only here botocore differs: it looks for a profile with an empty name.
    "empty variables": {"AWS_ACCESS_KEY_ID": "", "AWS_PROFILE": "", "config": f"[default]\n{GOOD}"},
    "no mixed key": {
        "AWS_SESSION_TOKEN": "hidden",
        "credentials": f"[default]\n{GOOD}[a]\n{WRONG}",
        "config": "[default]\naws_session_token = hidden\ncredential_process = false\n",
    },
    "profile": {"AWS_PROFILE": "a", "credentials": f"[a]\n{GOOD}[default]\n{WRONG}"},
    "prefix in config": {"AWS_DEFAULT_PROFILE": "a", "config": f"[profile a]\n{GOOD}[a]\n{WRONG}"},
    "quoted profile": {"AWS_PROFILE": "a b", "config": f'[profile  "a b"]\n{GOOD}'},
    "process before config": {"config": f"[profile default]\n{WRONG}{PROCESS}"},
    "process in credentials": {"credentials": f"[default]\n{PROCESS}"},
    "continued line": {"config": "[default]\n" + PROCESS.replace("echo", "echo\n")},
    "moved credentials": {"AWS_SHARED_CREDENTIALS_FILE": "~/.aws/x", "x": f"[default]\n{GOOD}"},
    "moved config": {"AWS_CONFIG_FILE": "~/.aws/x", "x": f"[profile default]\n{GOOD}"},
    "dialect": {
        "config": f"; a\r\n[default] # b\r\n AWS_ACCESS_KEY_ID:{KEY_ID} \r\n\r\n # c\r\n"
        f" aws_secret_access_key={SECRET}\r\n s3 =\r\n   aws_secret_access_key = hidden\r\n"
    },
}


@pytest.mark.parametrize("name", SOURCES)
def test_the_sources_have_the_order_of_botocore(listing, name):
    assert "warning[option" not in listing(SOURCES[name])


def test_each_source_has_a_session_token(listing, s3):
    s3.session_token = token = "hidden/+#;=" * 300
    listing(VARIABLES | {"AWS_SESSION_TOKEN": token})
    listing(VARIABLES | {"AWS_SECURITY_TOKEN": token})
    listing({"credentials": f"[default]\n{GOOD}aws_session_token = {token}"})
    listing({"MARTLET_S3_CREDENTIAL_PROCESS": f"echo '{document(SessionToken=token)}'"})


def test_martlets_options_win(listing, script, home):
    listing(WRONG_VARIABLES | {"credentials": f"[a]\n{GOOD}"}, "--s3-profile", "a")
    file = ["--s3-credentials-file", home / ".aws/x"]
    for text in f"\ufeff# a\n\n[default]\n{GOOD}", f"[profile default]\n{PROCESS}", document():
        listing(WRONG_VARIABLES | {"x": text}, *file)
    assert "--s3-profile has no effect" in listing({}, *file, "--s3-profile", "a", status=64)
    both = [*file, "--s3-credential-process", "false"]
    assert "process has no effect" in listing({}, *both, status=64)
    listing({"x": f"[default]\n{WRONG}[b]\n{GOOD}"}, *file, "--s3-profile", "b")
    script.prints(Expiration=None, SessionToken=None, AccountId="1")
    said = listing({"MARTLET_S3_CREDENTIALS_FILE": str(file[1])}, *script.options)
    assert "MARTLET_S3_CREDENTIALS_FILE has no effect" in said


@pytest.mark.parametrize("option", ["credentials-file", "credential-process", "profile"])
def test_a_named_source_never_falls_back(listing, s3, option):
    for value in "no-such-source", "":
        listing(VARIABLES | {"config": f"[default]\n{GOOD}"}, f"--s3-{option}", value, status=78)
    assert not s3.requests


@pytest.mark.parametrize(
    "name", ["CREDENTIALS_FILE", "CREDENTIAL_PROCESS", "PROFILE", "ENDPOINT", "REGION"]
)
def test_an_empty_variable_selects_no_other_account(listing, place, s3, name):
    del place[1:]
    given = VARIABLES | {"AWS_ENDPOINT_URL": s3.url, "AWS_REGION": REGION, f"MARTLET_S3_{name}": ""}
    assert f"MARTLET_S3_{name} is empty" in listing(given, status=78) and not s3.requests


def test_an_empty_variable_gives_way_to_a_named_source(listing):
    listing({"MARTLET_S3_CREDENTIALS_FILE": "", "credentials": f"[a]\n{GOOD}"}, "--s3-profile", "a")


@pytest.mark.parametrize(
    ("given", "words"),
    [
        ({}, "credentials (there is no such file)"),
        ({"AWS_ACCESS_KEY_ID": KEY_ID, "config": f"[default]\n{GOOD}"}, "AWS_SECRET_ACCESS_KEY"),
        (VARIABLES | {"AWS_SESSION_TOKEN": "hidden\r\na: b"}, "AWS_SESSION_TOKEN is no printable"),
        ({"AWS_PROFILE": "a", "config": f"[default]\n{GOOD}"}, "the profile a has none"),
        ({"credentials": f"[default]\n{GOOD}hidden\n"}, "line 4"),
        ({"credentials": WRONG}, "line 1"),
        ({"config": f"[default]\n{GOOD}role_arn = a"}, "export-credentials --profile default"),
        ({"config": "[default]\nsso_session = a"}, "export-credentials --profile default"),
        ({"AWS_WEB_IDENTITY_TOKEN_FILE": "a", "config": f"[default]\n{GOOD}"}, "for a role"),
        ({"MARTLET_S3_CREDENTIALS_FILE": f"[default]\n{WRONG}"}, "the credentials file:"),
        ({"MARTLET_S3_CREDENTIAL_PROCESS": "TOKEN=hidden true"}, "no shell"),
        ({"MARTLET_S3_CREDENTIAL_PROCESS": "echo 'hidden"}, "open quote"),
    ],
)
def test_mistakes_are_named_without_their_secrets(listing, s3, given, words):
    assert words in listing(given, status=78) and not s3.requests


def test_a_refusal_names_the_source(listing):
    assert "from the environment" in listing(WRONG_VARIABLES, status=77)
    assert "from the profile default" in listing({"config": f"[default]\n{WRONG}"}, status=77)


def test_no_metadata_service_is_asked(listing, s3):
    names = "AWS_EC2_METADATA_SERVICE_ENDPOINT", "AWS_CONTAINER_CREDENTIALS_FULL_URI"
    assert "--s3-credential-process" in listing(dict.fromkeys(names, s3.url), status=78)
    assert not s3.requests


def test_the_endpoint_and_the_region_of_aws(listing, place, s3):
    del place[1:]
    listing(VARIABLES | {"AWS_ENDPOINT_URL": s3.url, "AWS_DEFAULT_REGION": REGION})
    wrong = {"AWS_ENDPOINT_URL": "?", "AWS_DEFAULT_REGION": "wrong"}
    listing(VARIABLES | wrong | {"AWS_ENDPOINT_URL_S3": s3.url, "AWS_REGION": REGION})
    profile, endpoint = f"[default]\n{GOOD}region = {REGION}\n", f"endpoint_url = {s3.url}\n"
    listing({"config": profile + endpoint})
    listing({"config": f"{profile}endpoint_url = ?\nservices = a\n[services a]\ns3 =\n {endpoint}"})
    assert "no default" in listing({"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true"}, status=78)


@pytest.mark.parametrize(
    ("text", "words"),
    [
        (f"echo '{document()}'; echo hidden >&2; exit 3", "status 3"),
        ("kill -9 $$", "status 137"),
        ("yes hidden", "more than 64 KiB"),
        ("cat", "no JSON"),
        (f"echo '{document()[:-1]}'", "no JSON"),
        (f"echo '{document(Version=2)}'", "Version 1"),
        (f"echo '{document(AccessKeyId=1)}'", "AccessKeyId"),
        (f"echo '{document(Expiration='hidden')}'", "Expiration"),
        (f"echo '{document(Expiration='2020-01-01T01:00:00+01:00')}'", "expired at 2020-01-01"),
    ],
)
def test_a_failing_process_ends_the_command(listing, script, text, words):
    script.does(text)
    assert words in listing(VARIABLES, *script.options, status=78) and script.runs == 1


def test_an_agent_of_the_process_may_keep_its_output_open(listing, script):
    agent = "timeout 300 tail --pid $PPID -f /dev/null"
    script.does(f"{agent} & head -c 1000000 /dev/zero >&2; echo '{document()}'")
    listing({}, *script.options)


@pytest.mark.long
def test_a_hanging_process_is_killed_with_its_children(programs, script, tmp_path):
    script.does("sleep 600 & echo $$ $! > pids; wait")
    command = programs.start(PROGRAM, "archive", "list", *script.archive.words)
    assert command.process.wait(patience(90)) == 78 and "30 seconds" in command.messages
    links = [Path(f"/proc/{pid}/exe") for pid in (tmp_path / "pids").read_text().split()]
    assert len(links) == 2
    until(lambda: not any(map(os.path.exists, links)), "their end")


def test_one_run_serves_all_requests_until_the_server_refuses_it(script, s3):
    s3.objects = Timeline().fill(40).objects
    script.prints(Expiration=in_seconds(3600))

    def revoke(_, name):
        if "/log/" in name and not s3.session_token:
            script.prints(SessionToken="second")
            s3.session_token = "second"
            return error(400, "ExpiredToken")
        return None

    s3.fault = revoke
    assert contents(script.archive.export())["kv", b"n"] == b"40" and script.runs == 2


def test_a_lasting_refusal_ends_the_command(listing, script, s3):
    script.prints(SecretAccessKey="hidden")
    listing({}, *script.options, status=77)
    assert script.runs == len(s3.requests) == 2


def test_a_failed_renewal_keeps_the_earlier_credentials(script, s3):
    s3.objects, refusals = Timeline().fill(3).objects, [error(403, "AccessDenied")]
    script.prints()
    s3.fault = lambda *_: script.does("echo hidden >&2; false") or refusals and refusals.pop()
    said = script.archive.command("verify").stderr
    assert b"s3_renewal_failed" in said and b"hidden" not in said


@pytest.mark.long
def test_a_writer_renews_before_the_expiry_and_does_not_wait_for_it(script, s3, node, tmp_path):
    s3.other_tokens = {"first", "second"}
    script.prints(SessionToken="first", Expiration=in_seconds(patience(16)))
    writer = script.archive.start([node])
    os.mkfifo(pipe := tmp_path / "pipe")
    script.does(f"cat '{pipe}'")
    writer.await_that(lambda: script.runs == 2, "the renewal")
    before = len(s3.requests)
    writer.await_that(lambda: len(s3.requests) > before + 3, "flushes beside it")
    pipe.write_text(document(SessionToken="second"))
    writer.await_that(lambda: s3.requests[-1][2][TOKEN] == "second", "the new credentials")
    stop(writer)
    assert script.runs == 2 and "failed" not in writer.messages


@pytest.mark.long
def test_a_writer_outlasts_a_process_that_fails_beyond_the_expiry(script, s3, node):
    script.prints(Expiration=in_seconds(patience(4)))
    writer = script.archive.start([node])
    script.does("false")
    # Only a failure before the expiry is such a warning. The last run may not have ended yet.
    writer.await_that(lambda: script.runs > writer.messages.count("renewal_failed") + 2, "expiry")
    script.prints()
    s3.archive.catch_up(writer, node)
    stop(writer)


def test_a_reader_follows_a_file_that_is_written_in_place(programs, place, s3, home):
    s3.objects = Timeline().fill(3).objects
    (file := home / ".aws/credentials").write_text(f"[default]\n{GOOD}")
    # The config file applies only while the credentials are missing, and then brings them back.
    (new := home / "new").write_text(f"[default]\n{GOOD}aws_session_token = second\n")
    (home / ".aws/config").write_text(f"[default]\ncredential_process = mv '{new}' '{file}'\n")

    def empty(*_):
        if not s3.session_token:
            s3.session_token = "second"
            file.write_text("")

    s3.fault = empty
    assert contents(Archive(programs, *place).export())["kv", b"n"] == b"3"


def test_a_pipe_serves_all_requests(shell, place, s3):
    s3.objects = Timeline().fill(3).objects
    verify = f"martlet archive verify {' '.join(place)} --s3-credentials-file /dev/stdin"
    shell(f"echo '{document()}' | {verify}")
    assert len(s3.requests) > 1
