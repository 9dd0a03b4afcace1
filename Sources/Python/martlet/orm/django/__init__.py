"""A database backend for Django: `"ENGINE": "martlet.orm.django"`. See docs/sql-tools.md."""
