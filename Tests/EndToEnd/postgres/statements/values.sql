-- Extreme values stay what they are, in rows and in keys.
CREATE TABLE v (id int PRIMARY KEY, i bigint UNIQUE, n numeric, f float8, r real, d date UNIQUE,
    t timestamp UNIQUE, z timestamptz, u uuid UNIQUE, b bytea, j json, jb jsonb, o bool, a text[]);
INSERT INTO v VALUES
    (-2147483648, -9223372036854775808, 'NaN', '-Infinity', 'NaN', '-infinity', '-infinity',
        'infinity', '00000000-0000-0000-0000-000000000000', '', 'null', 'null', false, '{}'),
    (-1, -1, -1e-30, '-0', 1e-45, '4713-01-01 BC', '0001-12-31 23:59:59.999999 BC',
        '1969-12-31 23:59:59.5+05:30', NULL, '\x00ff', '[1,"\u00e9"]', '"\\"', true, '{NULL,""}'),
    (0, 0, 1.500, 5e-324, 0.1, '2000-02-29', '2000-01-01', NULL, NULL, NULL, NULL, '1.10', NULL,
        '[0:1]={"a,b","\""}'),
    (1, 1, 1e100, 1.7976931348623157e308, 3.4e38, '5874897-12-31', '294276-12-31 23:59:59.999999',
        NULL, NULL, NULL, '{"a":1,"a":2}', '{"":{}}', NULL, NULL),
    (2147483647, 9223372036854775807, 'Infinity', NULL, NULL, 'infinity', 'infinity', NULL,
        'ffffffff-ffff-ffff-ffff-ffffffffffff', NULL, E' { "a" :\n 1 } ', NULL, NULL, NULL);
TABLE v ORDER BY id;
SELECT id FROM v WHERE j IS NULL OR jb IS NULL ORDER BY id;
SELECT id FROM v WHERE id > -5000000000 AND id <= 0 ORDER BY id DESC LIMIT 2;
SELECT count(*) FROM v WHERE id >= -1 AND id < 5000000000;
SELECT min(i), max(i), min(d), max(d), min(t), max(t) FROM v;
SELECT id FROM v WHERE i < 0 ORDER BY i;
SELECT id FROM v WHERE d > '0001-01-01 BC' ORDER BY d DESC LIMIT 2;
SELECT id FROM v WHERE t < '10000-01-01' ORDER BY t LIMIT 3;
SELECT id FROM v WHERE u = 'ffffffff-ffff-ffff-ffff-ffffffffffff';
SELECT id FROM v WHERE id = ANY ('{1,NULL,1,0}') ORDER BY id;
CREATE TABLE k (n numeric UNIQUE, c char(3) UNIQUE, b bytea UNIQUE, o bool UNIQUE);
INSERT INTO k VALUES (1.0, 'a', '\x2f00', true);
INSERT INTO k (n) VALUES (1.00);
INSERT INTO k (c) VALUES ('a ');
INSERT INTO k (b) VALUES ('\x2f00');
INSERT INTO k (o) VALUES (true);
SELECT * FROM k WHERE n = 1;
SELECT * FROM k WHERE c = 'a  ';
CREATE TABLE f (f float8 UNIQUE, r real UNIQUE);
INSERT INTO f VALUES (0, 0), ('NaN', 0.1);
INSERT INTO f (f) VALUES ('-0');
INSERT INTO f (f) VALUES ('NaN');
SELECT * FROM f WHERE f = '-0';
SELECT * FROM f WHERE r = 0.1::real;
SELECT * FROM f WHERE r = 0.1::float8;
