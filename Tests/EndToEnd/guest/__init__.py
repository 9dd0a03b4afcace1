"""Debian 12 under QEMU, for tests that need real systemd, real Docker or a loss of power."""
