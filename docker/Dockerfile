# The container image: built with the official Swift image, and based on a small Debian with only the
# shared libraries that the program needs. Swift's own libraries are linked statically.
#
#   docker build -f docker/Dockerfile -t martlet:latest .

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
    && strip --strip-debug /out/usr/bin/martlet \
    && install -d -m 0700 -o 65532 -g 65532 /out/data

FROM debian:bookworm-slim
ARG VERSION=dev
ARG REVISION=unknown
LABEL org.opencontainers.image.title="Martlet" \
      org.opencontainers.image.description="A key-value service over HTTP and JSON" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install -y --no-install-recommends \
        ca-certificates libcurl4 librocksdb7.8 libnghttp2-14 libssl3 libsimdjson14 zlib1g \
        libgoogle-perftools4 \
    && rm -rf /var/lib/apt/lists/*
COPY --from=build /out/ /
# A number instead of a name, so that Kubernetes can verify that it is not root.
USER 65532:65532
VOLUME /data
EXPOSE 7171
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=3s --start-period=60s \
    CMD ["/usr/bin/martlet", "healthcheck"]
ENTRYPOINT ["/usr/bin/martlet"]
# The node listens on all addresses of the container, without TLS (--insecure). Publish the port on
# loopback only, or use --tls-cert and --tls-key instead.
CMD ["serve", "--data-dir", "/data", "--listen", "[::]:7171", "--insecure"]
