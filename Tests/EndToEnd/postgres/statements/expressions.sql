-- Unique indexes on expressions, NULLS NOT DISTINCT, USING INDEX, and several conversions at once.
CREATE TABLE users (id int PRIMARY KEY, email varchar(20), team int, data jsonb);
INSERT INTO users VALUES (1, 'Ada', 1, '{"n": 1}'), (2, 'ADA', 2, '{"n": 1}'), (3, NULL, 1, NULL);
CREATE UNIQUE INDEX ON users (lower(email));
CREATE UNIQUE INDEX ON users (team, (data->>'n')) WHERE id < 100;
UPDATE users SET email = 'Bob' WHERE id = 2;
CREATE UNIQUE INDEX one_email ON users (lower(email));
INSERT INTO users VALUES (4, 'aDa');
INSERT INTO users VALUES (4, 'cy'), (5, 'CY');
INSERT INTO users VALUES (4, NULL), (5, 'cy');
INSERT INTO users VALUES (6, NULL, 1, '{"n": "1"}');
INSERT INTO users VALUES (100, NULL, 1, '{"n": "1"}');
UPDATE users SET email = 'BOB' WHERE id = 1;
UPDATE users SET email = 'BOB' WHERE id = 2;
INSERT INTO users VALUES (7, 'ada') ON CONFLICT (lower(email)) DO UPDATE SET team = 9 RETURNING id;
INSERT INTO users VALUES (7, 'ada') ON CONFLICT (upper(email)) DO NOTHING;
INSERT INTO users VALUES (7, 'ada') ON CONFLICT (email) DO NOTHING;
INSERT INTO users VALUES (7, 'ada') ON CONFLICT DO NOTHING;
INSERT INTO users VALUES (7, 'x', 2, '{"n": 1}')
    ON CONFLICT ((data->>'n'), team) WHERE id < 100 DO NOTHING;
SELECT id FROM users WHERE lower(email) = 'bob';
SELECT id FROM users WHERE lower(email) = 'BOB';
SELECT id FROM users WHERE lower(email) IN ('ada', 'cy', NULL) ORDER BY lower(email) LIMIT 5;
SELECT id FROM users WHERE lower(email) = 'ada' OR id = 3 ORDER BY 1;
SELECT count(*) FROM users WHERE lower(email) IS NULL;
SELECT id FROM users WHERE team = 1 AND id < 100 ORDER BY 1;
SELECT id FROM users WHERE team = 2 AND data->>'n' = '1' AND id < 100;
SELECT s, id FROM unnest('{cy,zed}'::text[]) s LEFT JOIN users ON lower(email) = s ORDER BY 1;
CREATE TABLE notes (email varchar(20) REFERENCES users (email));
DELETE FROM users WHERE lower(email) = 'cy';
INSERT INTO users VALUES (5, 'Cy');
ALTER TABLE users RENAME email TO address;
ALTER TABLE users RENAME TO people;
ALTER TABLE people ALTER address TYPE text;
INSERT INTO people VALUES (8, 'CY');
ALTER TABLE people ALTER address TYPE text USING 'same';
REINDEX TABLE people;
SELECT translate(replace(indexdef, current_schema, ''), '()', '') FROM pg_indexes
    WHERE schemaname = current_schema ORDER BY indexname;
ALTER TABLE people DROP data;
SELECT indexname FROM pg_indexes WHERE schemaname = current_schema ORDER BY 1;

CREATE TABLE numbers (n int);
CREATE UNIQUE INDEX ON numbers ((12 / n));
INSERT INTO numbers VALUES (1), (5), (-3), (NULL);
INSERT INTO numbers VALUES (0);
INSERT INTO numbers VALUES (6);
SELECT n FROM numbers WHERE 12 / n BETWEEN -4 AND 2 ORDER BY 1;
ALTER TABLE numbers ALTER n TYPE numeric;
INSERT INTO numbers VALUES (6);
INSERT INTO numbers VALUES (6.0);

CREATE TABLE slots (a int, b text, UNIQUE NULLS NOT DISTINCT (a, b));
INSERT INTO slots VALUES (1, NULL), (NULL, NULL), (NULL, ''), (NULL, '~'), (1, 'x');
INSERT INTO slots VALUES (1, NULL);
INSERT INTO slots VALUES (NULL, NULL) ON CONFLICT (a, b) DO UPDATE SET a = 2 RETURNING a;
UPDATE slots SET b = NULL WHERE b = 'x';
SELECT * FROM slots WHERE a = 1 ORDER BY b;
SELECT * FROM slots WHERE a = 1 AND b >= '';
SELECT * FROM slots WHERE a > 0 ORDER BY 1, 2;
CREATE UNIQUE INDEX ON slots (upper(b)) NULLS NOT DISTINCT;
CREATE UNIQUE INDEX ON slots (b) NULLS NOT DISTINCT WHERE a = 1;
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'slots'::regclass;
CREATE TABLE single (n int UNIQUE NULLS NOT DISTINCT, s text COLLATE "C" UNIQUE NULLS NOT DISTINCT);
INSERT INTO single VALUES (NULL, 'b'), (1, NULL), (2, 'a');
SELECT n FROM single ORDER BY n LIMIT 5;
SELECT s FROM single ORDER BY s LIMIT 5;
SELECT n FROM single WHERE n > 1;
SELECT count(*), max(n) FROM single WHERE n >= 0;
SELECT replace(indexdef, current_schema, '') FROM pg_indexes
    WHERE schemaname = current_schema AND tablename = 'single' ORDER BY indexname;

CREATE TABLE orders (id int PRIMARY KEY, new_id bigint, code text);
INSERT INTO orders VALUES (1, 10, 'a'), (2, NULL, 'b');
CREATE UNIQUE INDEX wide ON orders (new_id);
CREATE UNIQUE INDEX codes ON orders (code);
CREATE INDEX plain ON orders (code);
ALTER TABLE orders DROP CONSTRAINT orders_pkey, ADD PRIMARY KEY USING INDEX wide;
UPDATE orders SET new_id = 20 WHERE id = 2;
ALTER TABLE orders ADD PRIMARY KEY USING INDEX wide;
ALTER TABLE orders ADD UNIQUE USING INDEX plain;
ALTER TABLE orders ADD UNIQUE USING INDEX missing;
ALTER TABLE orders ADD UNIQUE USING INDEX orders_pkey;
ALTER TABLE orders ADD UNIQUE USING INDEX codes;
ALTER TABLE orders DROP CONSTRAINT orders_pkey,
    ADD CONSTRAINT orders_pkey PRIMARY KEY USING INDEX wide;
INSERT INTO orders VALUES (1, 30, 'c');
INSERT INTO orders VALUES (3, 30, 'd');
INSERT INTO orders VALUES (3, NULL, 'd');
CREATE TABLE items (parent bigint REFERENCES orders);
INSERT INTO items VALUES (20);
INSERT INTO items VALUES (2);
DROP INDEX codes;
SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint
    WHERE conrelid = 'orders'::regclass AND contype <> 'n' ORDER BY 1;
SELECT * FROM orders WHERE new_id >= 20 ORDER BY new_id;

CREATE TYPE old_state AS ENUM ('a', 'b');
CREATE TYPE state AS ENUM ('b', 'a', 'c');
CREATE TABLE moves (source old_state, target old_state, unused int);
INSERT INTO moves VALUES ('a', 'b');
ALTER TABLE moves ALTER source TYPE state USING source::text::state, DROP unused,
    ALTER target TYPE state USING moves.target::text::state;
SELECT *, source > target FROM moves;
