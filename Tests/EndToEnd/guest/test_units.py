"""The units of the Debian package under systemd, in their sandboxes. The tests share one guest."""

import json

import pytest
from harness import verdict
from harness.pages import blocks

from guest.machine import Guest
from guest.package import current_package
from guest.service import API, SETTINGS, configure, edit, from_manual, get, install, put, show

pytestmark = pytest.mark.long

# By default, systemd gives up after five starts within ten seconds.
DEFAULT_START_LIMIT = 5


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    with Guest(tmp_path_factory.mktemp("units"), {"martlet.deb": current_package()}) as guest:
        install(guest)
        guest.run("cp -a /etc/martlet /run/shipped")
        yield guest


@pytest.fixture
def guest(installed):
    """The state directly after the installation. A failed test shows its journal."""
    installed.run("journalctl --rotate; journalctl --vacuum-size 1")
    yield installed
    print(journal(installed, "--unit 'martlet*' --lines 40"))
    installed.run("""
        systemctl disable --now martlet-backup.timer martlet-archive martlet
        systemctl stop martlet-backup
        systemctl reset-failed
        rm -rf /etc/martlet /etc/systemd/system/martlet*.d /var/lib/martlet* /mnt/*
        cp -a /run/shipped /etc/martlet
        systemctl daemon-reload
    """)


def journal(guest, options="--unit martlet"):
    """The messages since the start of the test."""
    return guest.run(f"journalctl --sync; journalctl --quiet --all --output cat {options}")


def test_the_node_waits_for_a_late_address(guest):
    configure(guest, 'listen = ["10.0.0.2:7171"]', "insecure = true")
    guest.run("systemctl start --no-block martlet")
    restarts = "$(systemctl show --value --property NRestarts martlet)"
    guest.until(f"test {restarts} -gt {DEFAULT_START_LIMIT}")
    guest.run("ip address add 10.0.0.2/32 dev lo")
    guest.until("systemctl is-active martlet")
    command = "martlet kv put a 1 --url http://10.0.0.2:7171"
    guest.run(command, status=77)
    guest.run(f"{command} --token-file /var/lib/martlet/admin.token")


def test_a_reload_loads_a_new_certificate_without_procps(guest):
    renew = """
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=node \\
            -addext subjectAltName=IP:127.0.0.1 -keyout /etc/martlet/node.key \\
            -out /etc/martlet/node.crt
        chown martlet /etc/martlet/node.key
    """
    request = "curl -sSf --cacert /etc/martlet/node.crt https://127.0.0.1:7171/v1/status"
    guest.run(f"test ! -e /bin/kill; {renew}")
    configure(guest, 'tls_cert = "/etc/martlet/node.crt"', 'tls_key = "/etc/martlet/node.key"')
    guest.run(f"systemctl start martlet; {request}")
    process = show(guest, "MainPID")
    guest.run(f"{renew}\nsystemctl reload martlet")
    # Without the signal, the node would take up to a minute of the guest's time.
    guest.run(f"{request} --retry 5 --retry-delay 1 --retry-all-errors")
    assert show(guest, "MainPID") == process


def test_the_journal_knows_the_warnings_of_the_node(guest):
    configure(guest, "enable_failpoints = true")
    guest.run("systemctl start martlet")
    put(guest, "a", "1")
    guest.run("systemctl stop martlet")
    everything, warnings = journal(guest), journal(guest, "--unit martlet --priority warning")
    assert '"event":"failpoints"' in warnings
    assert '"event":"ready"' in everything and '"event":"ready"' not in warnings
    assert "Failed to set thread priority" not in everything
    assert show(guest, "Result") == "success"


def test_a_key_that_every_user_can_read_is_refused_in_the_sandbox(guest):
    guest.run("(umask 022; openssl rand -hex 32 >/etc/martlet/store.key)")
    configure(guest, 'encryption_key_file = "/etc/martlet/store.key"')
    guest.run("systemctl start martlet", status=1)
    assert "secret_exposed" in journal(guest, "--unit martlet --priority err")
    guest.run("chmod o= /etc/martlet/store.key; chown martlet /etc/martlet/store.key")
    guest.run("systemctl restart martlet")


def test_a_directory_outside_the_sandbox_gets_advice_that_works(guest):
    guest.run(f"""
        install -d -m 0700 -o martlet -g martlet /mnt/martlet
        sed -i 's|^data_dir = .*|data_dir = "/mnt/martlet"|' {SETTINGS}
    """)
    guest.run("systemctl start martlet", status=1)
    errors = journal(guest, "--unit martlet --priority err")
    assert "systemctl edit martlet" in errors and "ReadWritePaths=" in errors
    lines = ["[Unit]", "RequiresMountsFor=/mnt/martlet", "[Service]", "ReadWritePaths=/mnt/martlet"]
    edit(guest, "martlet", *lines)
    guest.run("systemctl restart martlet")
    put(guest, "a", "1")
    guest.run("test -s /mnt/martlet/IDENTITY")


def test_a_crash_leaves_a_stack_and_the_node_returns(guest):
    guest.run("systemctl start martlet")
    put(guest, "a", "1")
    guest.run(f"kill -ILL {show(guest, 'MainPID')}")
    guest.until("test $(systemctl show --value --property NRestarts martlet) = 1")
    with verdict():
        assert get(guest, "a") == "1"
    lines = journal(guest, "--unit martlet --priority err").splitlines()
    (crash,) = (json.loads(line) for line in lines if '"event":"crashed"' in line)
    assert crash["stack"]
    assert "status=4/ILL" in journal(guest)


def test_the_archive_unit_stores_what_a_restore_needs(guest):
    guest.run("systemctl start martlet; install -d -o martlet /mnt/shop")
    _, verify, service = blocks("operations/backup.md#continuous-backup", "sh")
    create_key, _, enable = service.splitlines()
    guest.run(create_key)
    lines = ["[Service]", "Environment=ARCHIVE=/mnt/shop", "ReadWritePaths=/mnt/shop"]
    edit(guest, "martlet-archive", *lines)
    put(guest, "a", "1")
    guest.run(enable)
    with_key = "export MARTLET_ARCHIVE_KEY_FILE=/etc/martlet/archive.key"
    guest.until(f"{with_key}\n{verify}")
    assert show(guest, "NRestarts", "martlet-archive") == "0"

    guest.run("""
        systemctl stop martlet-archive martlet
        rm -r /var/lib/martlet
        systemctl start martlet
    """)
    guest.run(f"{with_key}; martlet restore --archive /mnt/shop")
    with verdict():
        assert get(guest, "a") == "1"


def test_the_timer_writes_a_backup_at_night(guest):
    guest.run("date --set 'tomorrow 02:50'; systemctl start martlet")
    put(guest, "a", "1")
    # systemd would begin the random delay again when the clock is set.
    edit(guest, "martlet-backup.timer", "[Timer]", "RandomizedDelaySec=0")
    enable = "systemctl enable --now martlet-backup.timer"
    guest.run(from_manual("operations/backup.md", enable))
    guest.run("test ! -e /var/lib/martlet-backup; date --set 03:02")
    (file,) = guest.until("ls /var/lib/martlet-backup/*.ndjson.gz").split()
    guest.until("test $(systemctl show --value --property ActiveState martlet-backup) = inactive")
    assert show(guest, "Result", "martlet-backup") == "success"

    guest.run(f"curl -sSf -X DELETE {API}/kv/a")
    restore = "gzip -dc FILE | martlet verify - && gzip -dc FILE | martlet restore -"
    guest.run(from_manual("operations/backup.md", restore).replace("FILE", file))
    with verdict():
        assert get(guest, "a") == "1"
