"""Runs targets of the Makefile as stages of tests. docs/dev/checks.md has the rules."""
