# TROUPE_BUILD=demo docker-compose up --build
#                                         three nodes, one cluster; not optimised, so it is built sooner
# docker-compose up --build               the same, optimised
# docker-compose up -d --scale node=5     five
# docker-compose run --rm troupe status   the command line
# seq 100000 | sed 's/.*/{"number": &}/' | docker-compose run --rm -T troupe work submit squares Square --each-line --wait
#                                         a batch; --scale adds workers in the middle of it
# docker-compose up -d dashboard          one more node, which serves http://127.0.0.1:8400/
# docker-compose run --rm troupe keys token admin    what that page asks for
# TROUPE_POOL='sums=sha256sum /files/{name}' FILES=$PWD/docs docker-compose up -d
#                                         a pool of commands; see docs/command-pools.md
x-troupe: &troupe
  image: troupe:local
  init: true
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # All connections are encrypted. docs/security.md says how to let others in.
  environment: &variables
    TROUPE_KEYS: /keys
    TROUPE_POOL: "${TROUPE_POOL-}"
    TROUPE_POOL_OPTION: "${TROUPE_POOL_OPTION-}"

services:
  # Makes the keys of the cluster at the first start.
  keys:
    <<: *troupe
    build:
      context: .
      args: {TROUPE_BUILD: "${TROUPE_BUILD:-release}", PACKAGES: "${PACKAGES-}"}
    # The nodes get only a link to admin.key, which leads nowhere in their containers.
    entrypoint:
      - sh
      - -ec
      - troupe keys "$$0" "$$@"; test -L /keys/admin.key -o ! -e /keys/admin.key || { mv /keys/admin.key /admin-key; ln -s /admin-key/admin.key /keys; }
    command: [init]
    volumes: ["keys:/keys", "admin-key:/admin-key"]

  node: &node
    <<: *troupe
    # The witness tells the others at once if the node crashes. It is process 1.
    entrypoint: [troupe, run, --, trouped]
    init: false
    # The nodes find each other by the service's name, which resolves to all of them; each is named
    # after its container.
    environment: &node-variables {<<: *variables, TROUPE_KEYS: /keys/cluster.key}
    command: [--keys, /keys, --seeds, "dns://node:7400", --data, /var/lib/troupe, --store, /var/lib/troupe-store]
    depends_on: {keys: {condition: service_completed_successfully}}
    deploy:
      replicas: 3
    tmpfs: ["/tmp", "/var/lib/troupe:uid=7400,mode=0700"]
    # The state of actors and the files of commands, for all nodes of this machine.
    volumes: ["keys:/keys:ro", "store:/var/lib/troupe-store", "${FILES:-files}:/files"]
    healthcheck:
      test: [CMD, troupe, health, --ready, -q]
      interval: 2s
      timeout: 3s
      retries: 5
      start_period: 10s
    # Longer than a drain may take.
    stop_grace_period: 60s
    restart: on-failure

  # Not started by a plain `up`. To remove it with the rest: docker-compose --profile dashboard down
  dashboard:
    <<: *node
    profiles: [dashboard]
    environment: {<<: *node-variables, TROUPE_HTTP: "0.0.0.0:8400", TROUPE_GATEWAY: "true"}
    depends_on: {node: {condition: service_started}}
    deploy:
      replicas: 1
    ports: ["127.0.0.1:${DASHBOARD_PORT-8400}:8400"]

  # Not started by `up`: for `docker-compose run --rm troupe …`.
  troupe:
    <<: *troupe
    profiles: [command-line]
    entrypoint: [troupe, -s, "tcp://node:7400"]
    command: [status]
    volumes: ["keys:/keys:ro", "admin-key:/admin-key:ro"]

volumes:
  admin-key:
  files:
  keys:
  store:
