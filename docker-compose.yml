# Three peers of one cluster on this machine, each with its data in a volume.
#
#     docker compose up -d --wait                     build, start, wait until it is one healthy cluster
#     docker compose exec peer0 cluster-ctl peers ls
#     docker compose --profile five up -d --wait      two more peers, which join by themselves
#
# The HTTP APIs are on this machine's loopback only: peer0's on the usual ports, peer1's ten above, and so on.
# They require the user that the first start creates:
#
#     docker compose exec peer0 cluster-service secret show http_users
#
# See docs/install.md for settings and upgrades.

name: holdfast

x-settings: &settings
  CLUSTER_INIT: "true"
  CLUSTER_SECRET_FILE: /run/secrets/cluster_secret
  CLUSTER_FOUNDER: peer0 # bootstraps the cluster if no peer has one yet; all others join
  CLUSTER_JOIN: /dns4/peer0/tcp/9096,/dns4/peer1/tcp/9096,/dns4/peer2/tcp/9096
  CLUSTER_CLUSTER_LISTEN: /ip4/0.0.0.0/tcp/9096
  CLUSTER_RESTAPI_LISTEN: /ip4/0.0.0.0/tcp/9094
  CLUSTER_IPFSPROXY_LISTEN: /ip4/0.0.0.0/tcp/9095
  CLUSTER_PINSVC_LISTEN: /ip4/0.0.0.0/tcp/9097
  CLUSTER_IPFS_GATEWAY_LISTEN: /ip4/0.0.0.0/tcp/8080
  CLUSTER_IPFS_GATEWAY_AUTH: ${HOLDFAST_GATEWAY_AUTH:-true} # false makes all content readable through the gateway
  CLUSTER_IPFS_SWARM: /ip4/0.0.0.0/tcp/4001
  CLUSTER_IPFS_PUBLIC: ${HOLDFAST_PUBLIC:-false} # true: join the public IPFS network; deploy/compose/public.yml also opens the ports
  CLUSTER_HTTP_USERS_FILE: /run/secrets/http_users
  CLUSTER_LOG_LEVEL: ${HOLDFAST_LOG_LEVEL:-info}
  CLUSTER_LOG_FORMAT: ${HOLDFAST_LOG_FORMAT:-text}
  CLUSTER_CREDENTIALS_FILE: /run/secrets/http_users # for cluster-ctl inside the container
  CLUSTER_FORCE_HTTP: "true"

x-peer: &peer
  image: holdfast:${HOLDFAST_TAG:-latest}
  pull_policy: never # the service "secrets" builds it
  command: [daemon]
  depends_on: # peers do not depend on one another and may start in any order
    secrets: { condition: service_completed_successfully }
  restart: unless-stopped
  stop_grace_period: 60s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: ${HOLDFAST_MEMORY:-2g} # the peer keeps its heap within this limit
  pids_limit: 4096 # the health check is in the image, and equals "cluster-service health ready"
  logging: { driver: json-file, options: { max-size: 10m, max-file: "5" } }

services:
  # Creates the secrets on the first start.
  secrets:
    image: holdfast:${HOLDFAST_TAG:-latest}
    build:
      context: .
      args: { COMMIT: "${COMMIT:-unknown}" }
    command: [secret, create]
    network_mode: none
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    healthcheck: { disable: true }
    tmpfs: [/data] # avoids leaving an anonymous volume behind
    volumes: ["secrets:/run/secrets"]

  peer0:
    <<: *peer
    hostname: peer0
    environment: { <<: *settings, CLUSTER_CLUSTER_ANNOUNCE: /dns4/peer0/tcp/9096 }
    volumes: ["peer0:/data", "secrets:/run/secrets:ro"]
    ports: ["127.0.0.1:9094:9094", "127.0.0.1:9095:9095", "127.0.0.1:9097:9097", "127.0.0.1:8080:8080"]

  peer1:
    <<: *peer
    hostname: peer1
    environment: { <<: *settings, CLUSTER_CLUSTER_ANNOUNCE: /dns4/peer1/tcp/9096 }
    volumes: ["peer1:/data", "secrets:/run/secrets:ro"]
    ports: ["127.0.0.1:9104:9094", "127.0.0.1:9105:9095", "127.0.0.1:9107:9097", "127.0.0.1:8090:8080"]

  peer2:
    <<: *peer
    hostname: peer2
    environment: { <<: *settings, CLUSTER_CLUSTER_ANNOUNCE: /dns4/peer2/tcp/9096 }
    volumes: ["peer2:/data", "secrets:/run/secrets:ro"]
    ports: ["127.0.0.1:9114:9094", "127.0.0.1:9115:9095", "127.0.0.1:9117:9097", "127.0.0.1:8100:8080"]

  # With --profile five, or COMPOSE_PROFILES=five in .env to make it last. A sixth is one more of these.
  peer3:
    <<: *peer
    profiles: [five]
    hostname: peer3
    environment: { <<: *settings, CLUSTER_CLUSTER_ANNOUNCE: /dns4/peer3/tcp/9096 }
    volumes: ["peer3:/data", "secrets:/run/secrets:ro"]
    ports: ["127.0.0.1:9124:9094", "127.0.0.1:9125:9095", "127.0.0.1:9127:9097", "127.0.0.1:8110:8080"]

  peer4:
    <<: *peer
    profiles: [five]
    hostname: peer4
    environment: { <<: *settings, CLUSTER_CLUSTER_ANNOUNCE: /dns4/peer4/tcp/9096 }
    volumes: ["peer4:/data", "secrets:/run/secrets:ro"]
    ports: ["127.0.0.1:9134:9094", "127.0.0.1:9135:9095", "127.0.0.1:9137:9097", "127.0.0.1:8120:8080"]

# Named volumes survive `docker compose down`. `down --volumes` deletes them, and all content.
volumes:
  secrets:
  peer0:
  peer1:
  peer2:
  peer3:
  peer4:
