# Three encrypted nodes and PostgreSQL on one machine. Run ./prepare first.
x-troupe: &troupe
  image: "@NAME@:${TAG:-dev}"
  init: true
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  environment: &variables
    TROUPE_CLUSTER: "@NAME@"
    TROUPE_KEYS: /keys
    TROUPE_STORE: postgresql://troupe@db/troupe
    # Pools of commands, such as: sums=sha256sum /files/{name}
    TROUPE_POOL: "${TROUPE_POOL-}"
    TROUPE_POOL_OPTION: "${TROUPE_POOL_OPTION-}"
  secrets: [db_password]
  volumes: ["keys:/keys:ro", "admin-key:/admin-key:ro"]
  # Runs the command with the password, which `docker inspect` then does not show.
  entrypoint:
    - sh
    - -ec
    - &with-password PGPASSWORD=$$(cat /run/secrets/db_password); export PGPASSWORD; exec "$$0" "$$@"

x-node: &node
  <<: *troupe
  environment: {<<: *variables, TROUPE_KEYS: /keys/cluster.key}
  command:
    # `troupe run` tells the others at once if the node crashes.
    - troupe
    - run
    - --
    - /app/@NAME@
    - --seeds=dns://node1:7400,dns://node2:7400,dns://node3:7400
    - --keys=/keys
    - --http=0.0.0.0:8400
    - --gateway
    - --label=version=${TAG:-dev}
  volumes: ["keys:/keys:ro", "${FILES:-files}:/files"]
  depends_on:
    keys: {condition: service_completed_successfully}
    db: {condition: service_healthy}
  healthcheck:
    test: [CMD, troupe, health, --ready, -q]
    interval: 5s
    timeout: 5s
    start_period: 10s
  stop_grace_period: 45s  # --drain-timeout, which is 20s, and 25s more
  restart: unless-stopped

services:
  # Each node is a service, so that you can replace one at a time. Each serves the gateway and the
  # dashboard, to this machine only.
  node1: {<<: *node, hostname: node1, ports: ["127.0.0.1:${PORT_1-8400}:8400"]}
  node2: {<<: *node, hostname: node2, ports: ["127.0.0.1:${PORT_2-8401}:8400"]}
  node3: {<<: *node, hostname: node3, ports: ["127.0.0.1:${PORT_3-8402}:8400"]}

  # Further nodes, each named after its container: docker-compose up -d --scale worker=4
  worker: {<<: *node, deploy: {replicas: 0}}

  db:
    image: ${POSTGRES_IMAGE:-postgres:17}
    environment:
      PGDATA: /var/lib/postgresql/data  # from 18 on, the image would choose another folder
      POSTGRES_USER: troupe
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password]
    volumes: ["db:/var/lib/postgresql/data"]
    healthcheck:
      test: [CMD, pg_isready, -q, -h, 127.0.0.1, -U, troupe]
      interval: 2s
      retries: 30
    restart: unless-stopped

  # Builds the image, and makes the keys at the first start. Only this service may change them:
  # docker-compose run --rm keys add grafana observe
  keys:
    <<: *troupe
    build:
      context: .
      args:
        BASE: "${BASE:?run ./prepare first}"
        PACKAGES: "${PACKAGES-}"
        TROUPE_BUILD: "${TROUPE_BUILD:-release}"  # demo: without optimisation
    # The nodes get only a link to admin.key, which leads nowhere in their containers.
    entrypoint:
      - sh
      - -ec
      - troupe keys "$$0" "$$@"; test -L /keys/admin.key -o ! -e /keys/admin.key || { mv /keys/admin.key /admin-key; ln -s /admin-key/admin.key /keys; }
    command: [init]
    volumes: ["keys:/keys", "admin-key:/admin-key"]

  # The command line: docker-compose run --rm troupe status
  troupe:
    <<: *troupe
    profiles: [command-line]
    entrypoint: [sh, -ec, *with-password, troupe, "--server=node1:7400,node2:7400,node3:7400"]
    command: [status]

secrets:
  db_password: {file: ./secrets/db_password}

volumes:
  admin-key:
  files:
  keys:
  db:
