"""A database backend for Django: `"ENGINE": "martlet.orm.django"`. See docs/tables/sql-tools.md."""
