# Three Martlet nodes with Prometheus and Grafana on one machine:
#
#   docker compose -f docker/compose.yaml up --build
#
#   Martlet     http://127.0.0.1:7171, :7172, :7173   (each answers every request)
#   Prometheus  http://127.0.0.1:9090
#   Grafana     http://127.0.0.1:3000   (no login; the dashboard is "Martlet")
#
# To see a node fail: docker compose -f docker/compose.yaml kill martlet-2
#
# The names of the stores resolve only inside the containers. Run commands that ask a particular
# store there: docker compose -f docker/compose.yaml exec martlet-1 martlet region split --kv m
#
# This cluster is for trying Martlet. It needs no token (--open), so all ports are published on
# loopback only. The nodes communicate without TLS (--insecure) on a network of these containers.
# Every program on that network can read and write all data and join the cluster. For other networks,
# replace both options: give each node --token-file, --tls-cert, --tls-key, --peer-ca and an https
# address.
name: martlet

x-martlet: &martlet
  image: martlet:latest
  # The image is built here, and is in no registry.
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    nofile: 65536
  # The node transfers its leadership and finishes its requests before it stops.
  stop_grace_period: 60s
  restart: unless-stopped

services:
  # The first node creates the cluster. The others join it, copy the data and then vote, and so does
  # any node that has lost its volume. After a restart they use --join only to learn new addresses.
  # A node also answers requests for the host name in --advertise, which Prometheus uses.
  #
  # No node waits for the health of another: a node is healthy only with a majority, so a stopped
  # cluster would never start again. A new node tries to join for a minute.
  martlet-1:
    <<: *martlet
    # Only one service builds the image, because several builds of one tag collide.
    build:
      context: ..
      dockerfile: docker/Dockerfile
    # An empty node cannot tell a new cluster from one that is down, so a second volume records that
    # the cluster exists. History otherwise: (1) this node loses its data, (2) it starts before the
    # others and creates an empty cluster, (3) that cluster acknowledges writes.
    entrypoint:
      - sh
      - -ec
      - |
        if [ -e cluster/exists ] || [ -e /data/IDENTITY ] ||
          martlet healthcheck --url http://martlet-2:7171 --timeout 2s >/dev/null 2>&1
        then
          set -- "$$@" --join=http://martlet-2:7171 --join=http://martlet-3:7171
          [ -e /data/IDENTITY ] || echo "This empty node joins the existing cluster." \
            "To delete all data and begin a new one: docker compose down --volumes" >&2
        fi
        install -D /dev/null cluster/exists
        exec "$$0" "$$@"
      - martlet
    command:
      - serve
      - --data-dir=/data
      - --listen=[::]:7171
      - --insecure
      - --open
      - --advertise=http://martlet-1:7171
    ports:
      - "127.0.0.1:7171:7171"
    volumes:
      - martlet-1-data:/data
      - cluster:/cluster

  martlet-2:
    <<: *martlet
    command:
      - serve
      - --data-dir=/data
      - --listen=[::]:7171
      - --insecure
      - --open
      - --advertise=http://martlet-2:7171
      - --join=http://martlet-1:7171
      - --join=http://martlet-3:7171
    ports:
      - "127.0.0.1:7172:7171"
    volumes:
      - martlet-2-data:/data
    depends_on: [martlet-1]

  martlet-3:
    <<: *martlet
    command:
      - serve
      - --data-dir=/data
      - --listen=[::]:7171
      - --insecure
      - --open
      - --advertise=http://martlet-3:7171
      - --join=http://martlet-1:7171
      - --join=http://martlet-2:7171
    ports:
      - "127.0.0.1:7173:7171"
    volumes:
      - martlet-3-data:/data
    depends_on: [martlet-1]

  prometheus:
    image: prom/prometheus:v3.5.0
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=7d
    ports:
      - "127.0.0.1:9090:9090"
    volumes:
      - ./prometheus:/etc/prometheus:ro
      - prometheus-data:/prometheus
    depends_on: [martlet-1, martlet-2, martlet-3]
    restart: unless-stopped

  grafana:
    image: grafana/grafana:12.0.0
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/martlet.json
    ports:
      - "127.0.0.1:3000:3000"
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/dashboards:/var/lib/grafana/dashboards:ro
    depends_on: [prometheus]
    restart: unless-stopped

volumes:
  cluster:
  martlet-1-data:
  martlet-2-data:
  martlet-3-data:
  prometheus-data:
