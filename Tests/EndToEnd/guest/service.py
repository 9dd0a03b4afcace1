"""What an administrator does with the units of the Debian package in a guest."""

from shlex import quote

from harness import ROOT

SETTINGS = "/etc/martlet/martlet.toml"
API = "http://127.0.0.1:7171/v1"


def from_manual(page, command):
    """A command that a sentence of this page under docs/ names."""
    assert f"`{command}`" in (ROOT / "docs" / page).read_text(), f"{page} lacks {command}"
    return command


def install(guest, name="martlet.deb"):
    """The guest has no package lists, so this fails unless it has every dependency."""
    guest.run(f"DEBIAN_FRONTEND=noninteractive apt-get install --yes /payload/{name}")


def enable(guest):
    guest.run(from_manual("setup/install.md", "sudo systemctl enable --now martlet"))


def edit(guest, unit, *lines):
    """Runs `systemctl edit`, which needs a terminal, with an editor that writes these lines."""
    guest.run(f"""
        printf '%s\\n' {" ".join(map(quote, lines))} >/run/edited
        SYSTEMD_EDITOR='cp /run/edited' script -qec 'systemctl edit {unit}' /dev/null
    """)


def configure(guest, *lines):
    guest.run(f"printf '%s\\n' {' '.join(map(quote, lines))} >>{SETTINGS}")


def show(guest, name, unit="martlet"):
    return guest.run(f"systemctl show --value --property {name} {unit}").strip()


def put(guest, key, value):
    """Repeats the request while a new node has no leader."""
    guest.until(f"curl -sS --fail-with-body -X PUT -d {value} {API}/kv/{key}")


def get(guest, key):
    return guest.until(f"curl -sS --fail-with-body {API}/kv/{key}")
