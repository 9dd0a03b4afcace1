-- Foreign keys on rows. The messages of this file are compared too.
CREATE TABLE p (id bigint PRIMARY KEY, code text UNIQUE, n int);
CREATE TABLE c (id int PRIMARY KEY, p smallint REFERENCES p,
    code varchar(3) REFERENCES p (code) ON UPDATE CASCADE ON DELETE SET NULL);
INSERT INTO p VALUES (1, 'a'), (2, 'b/~'), (3, NULL), (4, '');
INSERT INTO c VALUES (1, 1, 'b/~'), (2, NULL, NULL), (3, 1, '');
INSERT INTO c VALUES (4, 9, 'a');
INSERT INTO c VALUES (4, 1, '~');
INSERT INTO c VALUES (1, 9, 'a');
UPDATE c SET p = 9;
DELETE FROM p WHERE id = 1;
UPDATE p SET id = 9 WHERE id = 1;
UPDATE p SET id = id, n = 1;
UPDATE p SET code = 'too long' WHERE id = 2;
UPDATE p SET code = 'x' WHERE id = 2;
DELETE FROM p WHERE id IN (3, 4);
TABLE c ORDER BY id;
WITH new AS (INSERT INTO p VALUES (5, 'e')) INSERT INTO c VALUES (5, 5, 'e');
WITH old AS (DELETE FROM c WHERE id = 5) DELETE FROM p WHERE id = 5;
COPY c FROM STDIN WITH CSV;
6,1,a
7,7,a
\.

-- Upserts.
INSERT INTO c VALUES (1, 9) ON CONFLICT DO NOTHING;
INSERT INTO c VALUES (1, 9) ON CONFLICT (id) DO UPDATE SET p = 2;
INSERT INTO c VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET p = 9;
INSERT INTO c VALUES (1, 1), (8, 9) ON CONFLICT (id) DO UPDATE SET p = 1;
INSERT INTO p VALUES (2, 'y'), (6, 'f') ON CONFLICT (id) DO UPDATE SET code = excluded.code;
INSERT INTO p VALUES (2) ON CONFLICT (id) DO UPDATE SET id = 20;
TABLE c ORDER BY id;

-- Composite keys, in another order than their index.
CREATE TABLE pairs (a int, b date, UNIQUE (b, a));
CREATE TABLE simple (a int, b date DEFAULT '2000-01-01',
    FOREIGN KEY (a, b) REFERENCES pairs (a, b) ON DELETE SET DEFAULT (b) ON UPDATE SET NULL);
CREATE TABLE whole (a int, b date, x int, UNIQUE (a, b, x),
    FOREIGN KEY (a, b) REFERENCES pairs (a, b) MATCH FULL ON UPDATE CASCADE ON DELETE RESTRICT);
INSERT INTO pairs SELECT a, '2000-01-01'::date + b
    FROM generate_series(1, 2) a, generate_series(a - 1, 2) b;
INSERT INTO simple VALUES (9, NULL), (1, '2000-01-02'), (2, '2000-01-02');
INSERT INTO whole VALUES (NULL, NULL), (1, '2000-01-03');
INSERT INTO whole VALUES (1, NULL);
INSERT INTO whole VALUES (2, '2000-01-01');
DELETE FROM pairs WHERE a = 1 AND b = '2000-01-02';
DELETE FROM pairs WHERE a = 2 AND b = '2000-01-02';
DELETE FROM pairs WHERE b = '2000-01-01';
DELETE FROM pairs WHERE b = '2000-01-03';
UPDATE pairs SET a = NULL;
TABLE simple ORDER BY a, b;
UPDATE pairs SET a = a + 10;
TABLE simple ORDER BY a, b;
TABLE whole ORDER BY a, b;

-- Types whose equal values differ, and types without operators of their own.
CREATE TYPE mood AS ENUM ('good', 'bad');
CREATE DOMAIN small AS int CHECK (VALUE < 5);
CREATE TABLE kinds (n numeric UNIQUE, c char(4) UNIQUE, m mood UNIQUE, u uuid UNIQUE, d int UNIQUE);
CREATE TABLE uses (n numeric REFERENCES kinds (n) ON UPDATE CASCADE,
    c char(6) REFERENCES kinds (c) ON UPDATE CASCADE, m mood REFERENCES kinds (m) ON UPDATE CASCADE,
    u uuid REFERENCES kinds (u), d small REFERENCES kinds (d) ON UPDATE CASCADE);
INSERT INTO kinds VALUES (1.0, 'ab', 'good', md5('')::uuid, 1);
INSERT INTO uses VALUES (1, 'ab ', 'good', md5('')::uuid, 1);
UPDATE kinds SET n = 1.000, c = 'cd', m = 'bad', d = 2;
UPDATE kinds SET d = 7;
UPDATE kinds SET u = NULL;
UPDATE uses SET c = 'x';
TABLE uses;

-- A table that refers to itself, and the order of triggers.
CREATE TABLE tree (up int REFERENCES tree ON DELETE CASCADE ON UPDATE CASCADE, id int PRIMARY KEY);
CREATE INDEX ON tree (up);
INSERT INTO tree SELECT least(id + 1, 600), id FROM generate_series(1, 600) id;
SET work_mem = '64kB';
UPDATE tree SET id = id + 1000 WHERE id > 590;
DELETE FROM tree WHERE id = 1596;
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    RAISE NOTICE '% % % of %', TG_WHEN, TG_LEVEL, OLD, (SELECT count(*) FROM tree);
    RETURN OLD;
END $$;
CREATE TRIGGER early BEFORE DELETE ON tree FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER late AFTER DELETE ON tree FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER once AFTER DELETE ON tree EXECUTE FUNCTION tell();
DELETE FROM tree WHERE id = 1599;
TABLE tree;

-- Deferred checks and savepoints.
CREATE TABLE late (p int CONSTRAINT later REFERENCES p DEFERRABLE INITIALLY DEFERRED, n int,
    q int CONSTRAINT sooner REFERENCES p ON DELETE RESTRICT DEFERRABLE);
INSERT INTO late VALUES (30);
BEGIN; INSERT INTO late VALUES (30), (31), (32); INSERT INTO p VALUES (30);
DELETE FROM late WHERE p = 31; UPDATE late SET p = 1 WHERE p = 32; COMMIT;
BEGIN; INSERT INTO late VALUES (31); UPDATE late SET n = 1; COMMIT;
BEGIN; DELETE FROM p WHERE id = 30; INSERT INTO p VALUES (30); COMMIT;
BEGIN; DELETE FROM p WHERE id = 30; COMMIT;
BEGIN; INSERT INTO late VALUES (31); SET CONSTRAINTS sooner IMMEDIATE;
SET CONSTRAINTS later IMMEDIATE; ROLLBACK;
BEGIN; SET CONSTRAINTS ALL DEFERRED; INSERT INTO late (q) VALUES (33); INSERT INTO p VALUES (33);
DELETE FROM p WHERE id = 33; ROLLBACK;
BEGIN; SET CONSTRAINTS ALL DEFERRED; INSERT INTO c VALUES (9, 9); ROLLBACK;
BEGIN; SET CONSTRAINTS c_p_fkey DEFERRED; ROLLBACK;
BEGIN; SET CONSTRAINTS missing DEFERRED; ROLLBACK;
BEGIN; SAVEPOINT s; INSERT INTO late VALUES (31); ROLLBACK TO s; INSERT INTO p VALUES (34); COMMIT;
BEGIN; INSERT INTO late VALUES (31); SAVEPOINT s; INSERT INTO p VALUES (31);
SET CONSTRAINTS ALL IMMEDIATE; ROLLBACK TO s; INSERT INTO late VALUES (32); COMMIT;
TABLE late ORDER BY p;

-- Loaders turn the checks off.
SET session_replication_role = replica;
INSERT INTO c VALUES (10, 90);
RESET session_replication_role;
ALTER TABLE c DISABLE TRIGGER ALL;
INSERT INTO c VALUES (11, 91);
ALTER TABLE c ENABLE TRIGGER ALL, DISABLE TRIGGER USER;
INSERT INTO c VALUES (12, 92);
INSERT INTO c VALUES (10) ON CONFLICT (id) DO UPDATE SET code = 'a';

-- A role needs no privileges on the other table, and sees no values that it may not select.
SELECT current_schema AS name \gset
CREATE ROLE :name;
GRANT USAGE ON SCHEMA :name TO :name;
GRANT INSERT ON late TO :name;
GRANT DELETE ON p TO :name;
GRANT UPDATE ON kinds TO :name;
SET ROLE :name;
INSERT INTO late VALUES (1);
INSERT INTO late VALUES (99);
DELETE FROM p;
UPDATE kinds SET n = 2;
RESET ROLE;
TABLE uses;
DROP TABLE uses, kinds;
