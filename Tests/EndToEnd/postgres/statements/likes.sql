-- LIKE copies the parts of a table that it names.
CREATE DOMAIN amount AS numeric(6, 2) CHECK (VALUE >= 0);
CREATE TABLE model (
    id int GENERATED ALWAYS AS IDENTITY (START 5 INCREMENT 2) PRIMARY KEY,
    gone int,
    "Name" varchar(9) COLLATE "POSIX" NOT NULL DEFAULT 'a,b; %s \' UNIQUE,
    number serial,
    price amount DEFAULT 1.5,
    size int GENERATED ALWAYS AS (length("Name")) STORED CHECK (size < 90),
    parent int REFERENCES model
);
ALTER TABLE model DROP gone, ADD CONSTRAINT cheap CHECK (price < 100) NOT VALID;
CREATE INDEX ON model (number, size);
CREATE UNIQUE INDEX ON model (lower("Name")) WHERE price > 1;
COMMENT ON COLUMN model.price IS 'in euros';
CREATE TABLE bare (first int, LIKE model, last int, PRIMARY KEY (number));
CREATE TABLE whole (LIKE model INCLUDING ALL);
CREATE TABLE IF NOT EXISTS whole (LIKE model INCLUDING ALL);
CREATE TABLE part (LIKE model INCLUDING ALL EXCLUDING INDEXES EXCLUDING IDENTITY);
CREATE TEMP TABLE staged (LIKE model INCLUDING ALL);
CREATE TEMP TABLE IF NOT EXISTS staged (LIKE model INCLUDING ALL);
CREATE TABLE returned (LIKE staged INCLUDING INDEXES INCLUDING CONSTRAINTS);
CREATE TYPE pair AS (a int, b text);
CREATE VIEW names AS SELECT "Name" FROM model;
CREATE TABLE joined (LIKE pair, LIKE names INCLUDING ALL);
CREATE TABLE twice (LIKE pair, LIKE pair);
CREATE TABLE twice (LIKE model INCLUDING INDEXES, extra int PRIMARY KEY);
CREATE TABLE twice (LIKE model_id_seq);
CREATE TABLE twice (LIKE missing);

CREATE TEMP VIEW copies AS SELECT unnest('{bare,whole,part,staged,returned,joined}'::regclass[]) t;
SELECT t::text, attname, format_type(atttypid, atttypmod), attcollation::regcollation, attnotnull,
    attidentity, attgenerated, pg_get_expr(adbin, adrelid), col_description(t, attnum)
FROM copies JOIN pg_attribute ON attrelid = t AND attnum > 0
    LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum) ORDER BY 1, attnum;
SELECT t::text, conname, pg_get_constraintdef(oid)
FROM copies JOIN pg_constraint ON conrelid = t AND contype <> 'n' ORDER BY 1, 2;
SELECT indexname, indexdef ~ 'UNIQUE', substring(indexdef FROM 'WHERE.*') FROM pg_indexes
WHERE schemaname IN (current_schema, pg_my_temp_schema()::regnamespace::text) ORDER BY 1;
INSERT INTO whole DEFAULT VALUES RETURNING *;
INSERT INTO whole ("Name") VALUES ('A,B; %S \');
INSERT INTO staged DEFAULT VALUES RETURNING *;
INSERT INTO staged DEFAULT VALUES;
DROP VIEW names;
