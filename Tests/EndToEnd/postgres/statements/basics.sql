-- Statements that give the same output on local tables and on tables in Martlet.
CREATE TABLE u (id serial PRIMARY KEY, email text UNIQUE, city text, n numeric(9,2) CHECK (n >= 0));
INSERT INTO u (email, city, n) VALUES ('a/b', 'x', 1.5), ('c', NULL, 2), (NULL, 'x', 3) RETURNING *;
INSERT INTO u VALUES (9, 'c');
INSERT INTO u VALUES (9, 'd', 'y', -1);
INSERT INTO u VALUES (9, 'c', 'y', 5) ON CONFLICT (email) DO UPDATE SET n = u.n + excluded.n;
INSERT INTO u VALUES (1, 'z') ON CONFLICT DO NOTHING;
CREATE INDEX ON u (city);
BEGIN ISOLATION LEVEL SERIALIZABLE;
UPDATE u SET id = id + 10 WHERE city = 'x';
SAVEPOINT s;
DELETE FROM u WHERE id = 2 RETURNING *;
SELECT count(*) FROM u;
ROLLBACK TO s;
SELECT * FROM u WHERE id IN (2, 11) ORDER BY id FOR UPDATE;
COMMIT;
ALTER TABLE u DROP city, ADD city text, ADD d date NOT NULL DEFAULT '2026-01-02';
COPY u (email) FROM STDIN;
q
\.
SELECT * FROM u WHERE id > 2 ORDER BY id DESC LIMIT 3;
CREATE TABLE v (i int, t timestamptz, f float8, j jsonb, b bytea, a interval[], c char(3));
INSERT INTO v SELECT i, '2026-01-02 03:04:05.6Z', 0.1, '{"a":1}', '\xff', '{1 day}', 'é'
    FROM generate_series(1, 6000) i;
CREATE UNIQUE INDEX ON v (i);
SELECT v.* FROM u JOIN v ON i = id ORDER BY i;
TRUNCATE v;
SELECT count(*) FROM v;
DROP TABLE v;
