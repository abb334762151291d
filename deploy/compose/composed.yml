# A cluster of clusters: three peers, and each keeps its blocks in a cluster of its own.
#
#     docker compose build                                            once: the image
#     docker compose -f deploy/compose/composed.yml up -d --wait
#     docker compose -f deploy/compose/composed.yml exec peer0 cluster-ctl peers ls
#
# The lower clusters have one peer each. More of them join as in docker-compose.yml, with CLUSTER_JOIN, in the
# network of their cluster. A Kubo can replace a lower cluster.
#
# peer0's APIs are on this machine's loopback. See docs/guides/external-node.md.

name: holdfast-composed

x-settings: &settings
  CLUSTER_INIT: "true"
  CLUSTER_SECRET_FILE: /run/secrets/cluster_secret
  CLUSTER_CLUSTER_LISTEN: /ip4/0.0.0.0/tcp/9096
  CLUSTER_IPFSPROXY_LISTEN: /ip4/0.0.0.0/tcp/9095
  CLUSTER_HTTP_USERS_FILE: /run/secrets/http_users
  CLUSTER_CREDENTIALS_FILE: /run/secrets/http_users # for cluster-ctl inside the container
  CLUSTER_FORCE_HTTP: "true"

# A peer of the upper cluster. It has no repository, and no IPFS swarm.
x-upper: &upper
  <<: *settings
  CLUSTER_FOUNDER: peer0
  CLUSTER_JOIN: /dns4/peer0/tcp/9096,/dns4/peer1/tcp/9096,/dns4/peer2/tcp/9096
  CLUSTER_RESTAPI_LISTEN: /ip4/0.0.0.0/tcp/9094
  CLUSTER_IPFS_NODE_AUTH_FILE: /run/secrets/http_users

# The peer of a lower cluster. The upper cluster already guards against mass unpins.
x-lower: &lower
  <<: *settings
  CLUSTER_IPFS_PUBLIC: "false"
  CLUSTER_IPFS_SWARM: /ip4/0.0.0.0/tcp/4001
  CLUSTER_UNPINS_PERCENT: "100"

x-peer: &peer
  image: holdfast:${HOLDFAST_TAG:-latest}
  pull_policy: never # 'docker compose build' makes it
  command: [daemon]
  depends_on:
    secrets: { condition: service_completed_successfully }
  restart: unless-stopped
  stop_grace_period: 60s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: ${HOLDFAST_MEMORY:-2g}
  pids_limit: 4096

services:
  secrets:
    image: holdfast:${HOLDFAST_TAG:-latest}
    pull_policy: never
    command: [secret, create]
    network_mode: none
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    healthcheck: { disable: true }
    tmpfs: [/data]
    volumes: ["secrets:/run/secrets"]

  peer0:
    <<: *peer
    hostname: peer0
    environment: { <<: *upper, CLUSTER_CLUSTER_ANNOUNCE: /dns4/peer0/tcp/9096, CLUSTER_IPFS_NODE: "http://low0:9095" }
    volumes: ["peer0:/data", "secrets:/run/secrets:ro"]
    networks: [cluster, below0]
    ports: ["127.0.0.1:9094:9094", "127.0.0.1:9095:9095"]

  peer1:
    <<: *peer
    hostname: peer1
    environment: { <<: *upper, CLUSTER_CLUSTER_ANNOUNCE: /dns4/peer1/tcp/9096, CLUSTER_IPFS_NODE: "http://low1:9095" }
    volumes: ["peer1:/data", "secrets:/run/secrets:ro"]
    networks: [cluster, below1]

  peer2:
    <<: *peer
    hostname: peer2
    environment: { <<: *upper, CLUSTER_CLUSTER_ANNOUNCE: /dns4/peer2/tcp/9096, CLUSTER_IPFS_NODE: "http://low2:9095" }
    volumes: ["peer2:/data", "secrets:/run/secrets:ro"]
    networks: [cluster, below2]

  low0:
    <<: *peer
    hostname: low0
    environment: { <<: *lower, CLUSTER_FOUNDER: low0, CLUSTER_HTTP_ALLOWED_HOSTS: "low0:9095" }
    volumes: ["low0:/data", "secrets:/run/secrets:ro"]
    networks: [below0]

  low1:
    <<: *peer
    hostname: low1
    environment: { <<: *lower, CLUSTER_FOUNDER: low1, CLUSTER_HTTP_ALLOWED_HOSTS: "low1:9095" }
    volumes: ["low1:/data", "secrets:/run/secrets:ro"]
    networks: [below1]

  low2:
    <<: *peer
    hostname: low2
    environment: { <<: *lower, CLUSTER_FOUNDER: low2, CLUSTER_HTTP_ALLOWED_HOSTS: "low2:9095" }
    volumes: ["low2:/data", "secrets:/run/secrets:ro"]
    networks: [below2]

networks:
  cluster:
  below0:
  below1:
  below2:

volumes:
  secrets:
  peer0:
  peer1:
  peer2:
  low0:
  low1:
  low2:
