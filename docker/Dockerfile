# The container image: built with the official Swift image, and based on a small Debian with only the
# shared libraries that the program needs. Swift's own libraries are linked statically.
#
#   docker build -f docker/Dockerfile -t martlet:latest .
#
# `make docker MARTLET_PROGRAM=FILE` runs only the last stage, with a built program in /out.

FROM swift:6.3-bookworm AS build
# No versions are pinned, so that a new build contains Debian's security fixes.
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install -y --no-install-recommends \
        librocksdb-dev libnghttp2-dev libssl-dev libsimdjson-dev zlib1g-dev pkg-config \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /src
COPY . .
# The .git folder is not copied; `make docker` passes the commit.
ARG REVISION=unknown
RUN BUILD_REVISION="${REVISION}" swift build -c release --product martlet \
        --explicit-target-dependency-import-check error \
    && install -D .build/release/martlet /out/usr/bin/martlet \
    && strip --strip-debug /out/usr/bin/martlet

FROM debian:bookworm-slim
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install -y --no-install-recommends \
        ca-certificates libcurl4 librocksdb7.8 libnghttp2-14 libssl3 libsimdjson14 zlib1g \
        libgoogle-perftools4 \
    && rm -rf /var/lib/apt/lists/*
COPY --from=build /out/ /
# A new volume gets the owner of its mount point. /cluster is for the compose file. A program that
# was built for another system fails here.
RUN install -d -m 0700 -o 65532 -g 65532 /data /cluster && martlet version
# These come late, so that a new commit does not install the packages again.
ARG VERSION=dev
ARG REVISION=unknown
LABEL org.opencontainers.image.title="Martlet" \
      org.opencontainers.image.description="A key-value service over HTTP and JSON" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
# A number instead of a name, so that Kubernetes can verify that it is not root.
USER 65532:65532
VOLUME /data
EXPOSE 7171
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=3s --start-period=60s \
    CMD ["/usr/bin/martlet", "healthcheck"]
# Arguments that begin with an option are added to `serve`, and all others are a whole command. The
# node listens on all addresses of the container. Unless it has a certificate or a settings file,
# it does so without TLS, and also answers to the name martlet. These defaults are not in ENV, where
# they would override the settings file of a whole command.
ENTRYPOINT ["/bin/sh", "-c", "\
    case $1 in --help | --version | --generate-completion-script*) ;; --*) \
        set -- serve --data-dir=/data '--listen=[::]:7171' \"$@\"; \
        case $*${MARTLET_CONFIG:+--config}${MARTLET_TLS_CERT:+--tls-cert} in \
            *--config* | *--tls-cert*) ;; \
            *) export MARTLET_INSECURE=\"${MARTLET_INSECURE-true}\" \
                MARTLET_ALLOW_HOST=\"${MARTLET_ALLOW_HOST-martlet}\" ;; \
        esac ;; \
    esac; \
    exec \"$0\" \"$@\"", "/usr/bin/martlet"]
CMD ["--insecure"]
