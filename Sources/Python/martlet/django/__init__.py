"""A database backend for Django: `"ENGINE": "martlet.django"`. See docs/sql-tools.md."""
