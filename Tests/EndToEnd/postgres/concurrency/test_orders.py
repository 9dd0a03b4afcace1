"""A load like TPC-C, with triggers and foreign keys on two servers. No transaction may fail."""

import random
from concurrent.futures import ThreadPoolExecutor

import pytest
from sessions import REFRESH, Session

CLIENTS = 8
TABLES = """
CREATE TABLE warehouse (id int PRIMARY KEY, paid int, changes int);
CREATE TABLE district (id int PRIMARY KEY, w int REFERENCES warehouse, next int, changes int);
CREATE TABLE customer (id int PRIMARY KEY, paid int, deliveries int, changes int);
CREATE TABLE stock (id int PRIMARY KEY, sold int, changes int);
CREATE TABLE history (c int REFERENCES customer, w int REFERENCES warehouse, amount int);
CREATE TABLE orders (d int REFERENCES district, id int, c int REFERENCES customer,
    PRIMARY KEY (d, id));
CREATE TABLE pending (d int, id int, PRIMARY KEY (d, id), FOREIGN KEY (d, id) REFERENCES orders);
CREATE TABLE line (d int, id int, item int REFERENCES stock, PRIMARY KEY (d, id, item),
    FOREIGN KEY (d, id) REFERENCES orders);
INSERT INTO warehouse VALUES (1, 0, 0);
INSERT INTO district SELECT generate_series(1, 3), 1, 0, 0;
INSERT INTO customer SELECT generate_series(1, 5), 0, 0, 0;
INSERT INTO stock SELECT generate_series(1, 20), 0, 0
"""
TRIGGERS = (
    "CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql "
    "AS 'BEGIN NEW.changes = OLD.changes + 1; RETURN NEW; END'"
) + "".join(
    f"; CREATE TRIGGER note BEFORE UPDATE ON {table} FOR EACH ROW EXECUTE FUNCTION note()"
    for table in ("warehouse", "district", "customer", "stock")
)
# The results of each group are equal.
BALANCES = [
    ["paid FROM warehouse", "sum(paid) FROM customer", "sum(amount) FROM history"],
    ["changes FROM warehouse", "count(*) FROM history"],
    ["sum(sold) FROM stock", "sum(changes) FROM stock", "count(*) FROM line"],
    [
        "sum(next) FROM district",
        "count(*) FROM orders",
        "sum(deliveries) + (SELECT count(*) FROM pending) FROM customer",
    ],
]


def order(session, chance, district):
    number = session.value(f"SELECT next FROM district WHERE id = {district} FOR UPDATE")
    session.run(f"UPDATE district SET next = {number} + 1 WHERE id = {district}")
    session.run(f"INSERT INTO orders VALUES ({district}, {number}, {chance.randint(1, 5)})")
    session.run(f"INSERT INTO pending VALUES ({district}, {number})")
    for item in sorted(chance.sample(range(1, 21), 5)):
        session.run(f"INSERT INTO line VALUES ({district}, {number}, {item})")
        session.run(f"UPDATE stock SET sold = sold + 1 WHERE id = {item}")


def pay(session, chance, district):
    customer, amount = chance.randint(1, 5), chance.randint(1, 99)
    session.run(f"UPDATE warehouse SET paid = paid + {amount}")
    session.run(f"UPDATE district SET w = 1 WHERE id = {district}")
    session.run(f"UPDATE customer SET paid = paid + {amount} WHERE id = {customer}")
    session.run(f"INSERT INTO history VALUES ({customer}, 1, {amount})")


def deliver(session, chance, district):
    oldest = f"SELECT id FROM pending WHERE d = {district} ORDER BY id LIMIT 1 FOR UPDATE"
    for (number,) in session.run(oldest + chance.choice(["", " SKIP LOCKED"])):
        session.run(f"DELETE FROM pending WHERE d = {district} AND id = {number}")
        session.run(
            "UPDATE customer SET deliveries = deliveries + 1 FROM orders "
            f"WHERE d = {district} AND orders.id = {number} AND customer.id = c"
        )


@pytest.mark.parametrize("rounds", [15, pytest.param(300, marks=pytest.mark.long)])
@pytest.mark.parametrize("place", ["local tables", "one region", "three nodes"])
def test_no_transaction_fails(new_cluster, sql, other, schema, place, rounds):
    servers = [sql, other]
    if place == "local tables":
        servers, schema = [sql], f"local_{schema}"
        sql.run(f"CREATE SCHEMA {schema}; SET search_path = {schema}")
    elif place == "three nodes":
        cluster = new_cluster(3)
        # The leaders are spread first, because a transfer may pass a lock to another client.
        cluster.divide([], [f"{schema}/{table}" for table in ("district", "orders", "stock")])
        for number, server in enumerate(servers):
            server.attach(schema, cluster[number].url)
    sql.run(TABLES)
    other.run(REFRESH)
    for server in servers:
        server.run(TRIGGERS)

    def work(number):
        chance = random.Random(number)
        with Session(servers[number % len(servers)].host) as session:
            session.run(f"SET search_path = {schema}")
            for kind in chance.choices([order, pay, deliver], [2, 2, 1], k=rounds):
                session.run("BEGIN")
                kind(session, chance, chance.randint(1, 3))
                session.run("COMMIT" if chance.random() < 0.95 else "ROLLBACK")

    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(work, range(CLIENTS)))
    for group in BALANCES:
        assert len({sql.value(f"SELECT {query}") for query in group}) == 1, group
