# Two PostgreSQL servers in front of the three nodes of ../compose.yaml:
#
#   POSTGRES_PASSWORD=... docker compose -f docker/postgres/compose.yaml up --build
#   psql -h 127.0.0.1 -p 5441 -U postgres        (or -p 5442)
#
# The tables of the default schema `app` are stored in Martlet. The servers keep their own files in
# memory, so each start is that of a new server: it has all tables, but no views, functions,
# triggers or further roles. To keep those, give each server a volume. A running server sees the new
# tables of the other after `CALL martlet.refresh()`.
name: martlet

include:
  - ../compose.yaml

x-postgres: &postgres
  image: martlet-postgres:latest
  # The image is built here, and is in no registry.
  pull_policy: never
  environment:
    POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?choose a password for the user postgres}
    MARTLET_URL: http://martlet-1:7171,http://martlet-2:7171,http://martlet-3:7171
    MARTLET_SCHEMA: app
  tmpfs:
    - /var/lib/postgresql/data
  security_opt: ["no-new-privileges:true"]
  depends_on: [martlet-1, martlet-2, martlet-3]
  restart: unless-stopped

services:
  postgres-1:
    <<: *postgres
    # Only one service builds the image, because several builds of one tag collide.
    build:
      context: ../..
      dockerfile: docker/postgres/Dockerfile
    ports:
      - "127.0.0.1:5441:5432"

  postgres-2:
    <<: *postgres
    ports:
      - "127.0.0.1:5442:5432"
