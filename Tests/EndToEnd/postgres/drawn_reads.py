"""Two tables with many kinds of keys, and seeded statements that their indexes can serve."""

import random

from sessions import literal

OWNERS = 3000
#: The numbers that every thousandth item has, and that a comparison may have.
EXTREMES = ["NaN", "Infinity", "-Infinity", "-0", "0.0"]
RARE = f"(ARRAY{EXTREMES})[n % 1000]"
#: The values of the item with the number n. Times pass the change to summer time in Berlin.
COLUMNS = {
    "id": ("int PRIMARY KEY", "n - 100"),
    "owner": ("int", f"nullif(n * 7919 % {OWNERS}, 7)"),
    "rank": ("smallint", "CASE WHEN n % 500 > 0 THEN n % 3 END"),
    "at": ("timestamptz", "timestamptz '2026-03-27Z' + nullif(n % 6000, 9) * interval '2 min'"),
    "seen": ("timestamp NOT NULL", "timestamp '2026-03-27 12:00' + n * interval '1 min'"),
    "day": ("date", "date '1995-01-01' + nullif(n / 3, 5)"),
    "open": ("bool", "CASE WHEN n % 400 > 1 THEN false WHEN n % 400 = 0 THEN true END"),
    "path": (
        'text COLLATE "C" NOT NULL',
        "(ARRAY['/a/', '/a-', 'a b', '', 'é', '~', 'Z_'])[n % 7 + 1] || n % 97 "
        "|| (ARRAY['/', '.', ' ', '%', ''])[n % 5 + 1] || left(md5(n::text), 5)",
    ),
    "tag": (
        "varchar(9)",
        "nullif(substr('ab -/.~', n % 7 + 1, n % 3) || left(md5(n || ''), 2), '00')",
    ),
    "code": ("char(4)", "translate(left(md5(n::text), 3 + n % 2), 'abc', ' -!')"),
    "data": ("bytea", "decode(left(md5(n::text), 4 + n % 2 * 2), 'hex')"),
    "token": ("uuid", "md5(nullif(n, 11)::text)::uuid"),
    "clock": ("time", "time '00:00' + n * interval '0.25 s'"),
    "ratio": ("real", "n / 4.0"),
    "price": (
        "numeric",
        f"coalesce({RARE}::numeric, round(nullif(n / 2 - 900, 5) / 8.0, n % 2 + 3))",
    ),
    "weight": ("float8", f"coalesce({RARE}::float8, nullif(n % 2 * 2 - 1, n) * 1.01 ^ (n - 3000))"),
    "team": ("int", "nullif(n / 6, 11)"),
    "badge": ('text COLLATE "C"', "(ARRAY['a', 'a-', 'a b', ''])[n % 6]"),
}
#: The columns of each index, in the order that its statements use.
INDEXES = [
    "id", "owner, at DESC", "rank DESC, id", "at, id", "seen", "day NULLS FIRST, rank", "open, id",
    "path", "tag, owner", "rank, tag DESC NULLS LAST", "code", "data", "token", "clock", "ratio",
    "price DESC, id", "weight", "team, badge",
]  # fmt: skip
UNIQUE = ("path", "token", "team, badge")
TIMES = ("at", "seen", "day")
ZONES = ["UTC", "Europe/Berlin", "America/Sao_Paulo", "Asia/Kolkata"]
VALUES = ", ".join(value for _, value in COLUMNS.values())


def definitions(items):
    yield f"CREATE TABLE items ({', '.join(f'{n} {kind}' for n, (kind, _) in COLUMNS.items())})"
    yield "CREATE TABLE owners (id int PRIMARY KEY, name text UNIQUE, favourite int)"
    yield (
        f"INSERT INTO owners SELECT n, 'owner ' || n, n * 31 % {items + 500} "
        f"FROM generate_series(0, {OWNERS - 1}) n"
    )
    for index in INDEXES[1:]:
        yield f"CREATE {'UNIQUE' * (index in UNIQUE)} INDEX ON items ({index})"
    for first in range(1, items, 1000):
        yield f"INSERT INTO items SELECT {VALUES} FROM generate_series({first}, {first + 999}) n"


class Statements:
    def __init__(self, seed, local, items):
        self.random = random.Random(seed)
        self.local, self.items = local, items

    def pick(self, *choices):
        return self.random.choice(choices)

    def neighbours(self, columns):
        """Two rows that are close in the order of these columns, often near one of its ends."""
        start = self.pick(*[self.random.randrange(self.items - 500)] * 2, self.random.randrange(60))
        order = ", ".join(f"{column} {self.pick('ASC', 'DESC')}" for column in columns[:1])
        rows = self.local.run(
            f"SELECT {', '.join(columns)} FROM items ORDER BY {order}, id "
            f"OFFSET {start} LIMIT {self.random.randint(1, 40)}"
        )
        return rows[0], rows[-1]

    def constant(self, column, value):
        if value is None or self.random.random() < 0.02:
            return "NULL"
        if column in TIMES:
            value = self.pick(*[value] * 12, "infinity", "-infinity", "2026-03-29 02:30")
            return f"{literal(value)}::timestamptz::{self.pick('date', 'timestamp', 'timestamptz')}"
        if column in ("ratio", "price", "weight"):
            value = self.pick(*[value] * 20, *EXTREMES)
        if column in ("path", "tag", "badge"):
            value = self.pick(value, value, value[:-1], value + self.pick(*" -/a~é"), value * 90)
        kinds = {"id": "::int8", "rank": "::int4", "ratio": "::float8", "tag": "::name"}
        return literal(value) + self.pick("", kinds.get(column, ""))

    def comparison(self, columns, one, other):
        """A condition that begins at the first of these columns."""
        column = columns[0]
        first, second = self.constant(column, one[0]), self.constant(column, other[0])
        less, more = self.pick("<", "<="), self.pick(">", ">=")
        sign = self.pick(less, more)
        names = [*columns, *self.pick([], [], ["id"])]
        row = [*map(self.constant, columns, one), "5000"][: len(names)]
        choices = [
            f"{column} = {first}",
            f"{column} {sign} {first}",
            f"{first} {sign} {column}",
            f"{column} {more} {first} AND {column} {less} {second}",
            f"{column} BETWEEN SYMMETRIC {first} AND {second}",
            f"{column} IN ({first}, {second})",
            f"{column} {self.pick('=', sign)} ANY (ARRAY[{first}, {second}])",
            f"({column} = {first} OR id = {self.random.randrange(self.items)})",
            f"{column} IS {self.pick('', '', 'NOT')} NULL",
            *[f"({', '.join(names)}) {sign} ({', '.join(row)})"] * 3,
        ]
        if len(columns) > 1:
            pairs = (f"({', '.join(map(self.constant, columns, each))})" for each in (one, other))
            choices.append(f"({', '.join(columns)}) IN ({', '.join(pairs)})")
        if column == "open":
            choices += ["open", "NOT open", "open IS TRUE", "open IS FALSE", "open IS NOT TRUE"]
        if column in ("path", "tag", "code"):
            start = (one[0] or "")[: self.pick(2, 3, 6, 9)]
            pattern = literal(start.replace("%", r"\%") + self.pick("%", "%", "_%", ""))
            choices += [
                *[f"{column} LIKE {pattern}"] * 2,
                f"{column} ILIKE {pattern}",
                f"{column} ~ {literal('^' + start)}",
                f"starts_with({column}, {literal(start)})",
                f"{column} ~{sign}~ {literal(start)}",
            ]
        return self.pick(*choices)

    def selection(self):
        """A condition on one index, and an order that the index has."""
        elements = self.pick(*INDEXES).split(", ")
        columns = [element.split()[0] for element in elements]
        one, other = self.neighbours(columns)
        fixed = self.random.randrange(len(columns))
        conditions = [
            f"{column} IS NULL" if value is None
            else self.pick(*[f"{column} = {literal(value)}"] * 3,
                           f"{column} IN ({literal(value)}, {literal(second or value)})")
            for column, value, second in zip(columns[:fixed], one, other, strict=False)
        ]  # fmt: skip
        if self.random.random() < 0.9:
            start = self.pick(fixed, fixed, fixed, 0)
            conditions.append(self.comparison(columns[start:], one[start:], other[start:]))
        directions = ["", "DESC", "NULLS FIRST", "DESC NULLS LAST"]
        drawn = [f"{column} {self.pick(*directions)}" for column in columns]
        order = self.pick(elements, elements, drawn)
        return " AND ".join(conditions) or "true", ", ".join(order), ", ".join(columns)

    def next(self):
        """Rows that tie in an order may differ, so such a statement shows only its columns."""
        where, order, columns = self.selection()
        limit = self.pick(1, 5, 10, 10, 30, 30, 700)
        page = f"FROM items WHERE {where} ORDER BY {order} LIMIT {limit}"
        few = f"(SELECT * FROM items WHERE {where} ORDER BY {order}, id LIMIT {min(limit, 30)})"
        first = self.random.randrange(OWNERS)
        owners = f"o.id BETWEEN {first} AND {first + self.random.randrange(12)}"
        side = self.pick("", "LEFT")
        lock = f"FOR {self.pick('UPDATE', 'UPDATE', 'NO KEY UPDATE', 'SHARE', 'KEY SHARE')}"
        lock += self.pick("", "", " NOWAIT", " SKIP LOCKED")
        number = self.random.randrange(1, self.items + 20)
        return self.pick(
            *[f"SELECT count(*), sum(id), min(path) FROM items WHERE {where}"] * 3,
            *[f"SELECT {columns} {page}"] * 5,
            f"SELECT count(*) FROM items WHERE {where}",
            f"SELECT {columns} FROM items WHERE {where} ORDER BY {order} LIMIT {limit} {lock}",
            f"SELECT i.id, name FROM {few} i {side} JOIN owners o ON o.id = owner ORDER BY 1",
            f"SELECT id, (SELECT name FROM owners WHERE id = owner) FROM {few} i ORDER BY 1",
            self.pick(
                f"SELECT o.id, i.id FROM owners o {side} JOIN items i ON i.owner = o.id "
                f"WHERE {owners} ORDER BY 1, 2",
                f"SELECT o.id, i.path, p.name FROM owners o {side} JOIN items i ON i.id = "
                f"o.favourite {side} JOIN owners p ON p.id = i.owner WHERE {owners} ORDER BY 1",
                "SELECT o.id, i.at FROM owners o, LATERAL (SELECT at FROM items "
                f"WHERE owner = o.id ORDER BY at DESC LIMIT 2) i WHERE {owners} ORDER BY 1, 2",
                f"SELECT id, (SELECT max(at) FROM items WHERE owner = o.id) FROM owners o "
                f"WHERE {owners} ORDER BY 1",
                f"SELECT id FROM owners o WHERE {owners} AND {self.pick('', 'NOT')} EXISTS "
                "(SELECT FROM items WHERE owner = o.id AND rank = 1) ORDER BY 1",
            ),
            self.pick(
                f"WITH w AS (UPDATE items SET rank = 2 - rank, tag = reverse(tag) WHERE id IN "
                f"(SELECT id FROM {few} i) RETURNING id) SELECT sum(id) FROM w",
                f"WITH w AS (DELETE FROM items WHERE {where} AND id % 997 = 0 RETURNING id) "
                "SELECT sum(id) FROM w",
                f"INSERT INTO items SELECT {VALUES} FROM generate_series({number}, {number + 3}) n "
                "ON CONFLICT (id) DO UPDATE SET rank = excluded.rank RETURNING id",
            ),
        )
