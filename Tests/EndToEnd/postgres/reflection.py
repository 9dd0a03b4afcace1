"""Everything that SQLAlchemy reflects of a schema, in a form that can be compared."""

import sqlalchemy as sa

PARTS = (
    "columns",
    "pk_constraint",
    "unique_constraints",
    "check_constraints",
    "foreign_keys",
    "indexes",
    "table_comment",
)


def reflect(bind, schema=None):
    inspector = sa.inspect(bind)
    found = {
        "tables": sorted(inspector.get_table_names(schema)),
        "views": sorted(inspector.get_view_names(schema)),
        "sequences": sorted(inspector.get_sequence_names(schema)),
    }
    for part in PARTS:
        for (_, table), value in getattr(inspector, f"get_multi_{part}")(schema).items():
            # Types have no equality.
            found[table, part] = repr(value) if part == "columns" else value
    return found
