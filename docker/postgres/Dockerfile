# The official image of PostgreSQL with the extension. Its first start attaches the schema
# MARTLET_SCHEMA to the nodes in MARTLET_URL, with MARTLET_TOKEN_FILE and MARTLET_TLS_CA if set.
#
#   docker build -f docker/postgres/Dockerfile -t martlet-postgres:latest .
#
# `make docker-postgres MARTLET_EXTENSION=FILE` runs only the last stage, with a built extension.

FROM swift:6.3-bookworm AS build
# No versions are pinned, so that a new build contains Debian's security fixes.
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install -y --no-install-recommends \
        make g++ python3 libssl-dev postgresql-15 postgresql-server-dev-15 \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /src
COPY . .
RUN make install-postgres DESTDIR=/out \
    && install -D -t /out/docker-entrypoint-initdb.d docker/postgres/attach.sh

FROM postgres:15-bookworm
COPY --from=build /out/ /
RUN echo "session_preload_libraries = 'martlet'" >>/usr/share/postgresql/postgresql.conf.sample
