# Makes the peers of docker-compose.yml public, and opens their IPFS ports on all addresses of this machine.
# Anyone who knows a CID can then fetch its content. Put this in .env:
#
#     COMPOSE_FILE=docker-compose.yml:deploy/compose/public.yml
#     HOLDFAST_ADDRESS=/ip4/203.0.113.1
#
# HOLDFAST_ADDRESS is where the internet reaches this machine. Without it, the peers wait for other nodes to tell them.
# Each peer listens on the port that it publishes, so that the addresses which it announces are right.

x-public: &public
  CLUSTER_IPFS_PUBLIC: "true"
  CLUSTER_IPFS_KUBO_DEFAULTS: "true"
  CLUSTER_IPFS_APPEND_ANNOUNCE: ${HOLDFAST_ADDRESS:-}
  CLUSTER_IPFS_FILTER_PRIVATE: "true" # nobody outside can dial a container's own address
  CLUSTER_IPFS_PORT_MAPPING: "false" # the router is not in the containers' network

services:
  peer0:
    ports: ["4001:4001/tcp", "4001:4001/udp"]
    environment:
      <<: *public
      CLUSTER_IPFS_SWARM: >-
        /ip4/0.0.0.0/tcp/4001,/ip4/0.0.0.0/udp/4001/quic-v1,/ip4/0.0.0.0/udp/4001/quic-v1/webtransport,/ip4/0.0.0.0/udp/4001/webrtc-direct,
        /ip6/::/tcp/4001,/ip6/::/udp/4001/quic-v1,/ip6/::/udp/4001/quic-v1/webtransport,/ip6/::/udp/4001/webrtc-direct

  peer1:
    ports: ["4011:4011/tcp", "4011:4011/udp"]
    environment:
      <<: *public
      CLUSTER_IPFS_SWARM: >-
        /ip4/0.0.0.0/tcp/4011,/ip4/0.0.0.0/udp/4011/quic-v1,/ip4/0.0.0.0/udp/4011/quic-v1/webtransport,/ip4/0.0.0.0/udp/4011/webrtc-direct,
        /ip6/::/tcp/4011,/ip6/::/udp/4011/quic-v1,/ip6/::/udp/4011/quic-v1/webtransport,/ip6/::/udp/4011/webrtc-direct

  peer2:
    ports: ["4021:4021/tcp", "4021:4021/udp"]
    environment:
      <<: *public
      CLUSTER_IPFS_SWARM: >-
        /ip4/0.0.0.0/tcp/4021,/ip4/0.0.0.0/udp/4021/quic-v1,/ip4/0.0.0.0/udp/4021/quic-v1/webtransport,/ip4/0.0.0.0/udp/4021/webrtc-direct,
        /ip6/::/tcp/4021,/ip6/::/udp/4021/quic-v1,/ip6/::/udp/4021/quic-v1/webtransport,/ip6/::/udp/4021/webrtc-direct

  peer3:
    ports: ["4031:4031/tcp", "4031:4031/udp"]
    environment:
      <<: *public
      CLUSTER_IPFS_SWARM: >-
        /ip4/0.0.0.0/tcp/4031,/ip4/0.0.0.0/udp/4031/quic-v1,/ip4/0.0.0.0/udp/4031/quic-v1/webtransport,/ip4/0.0.0.0/udp/4031/webrtc-direct,
        /ip6/::/tcp/4031,/ip6/::/udp/4031/quic-v1,/ip6/::/udp/4031/quic-v1/webtransport,/ip6/::/udp/4031/webrtc-direct

  peer4:
    ports: ["4041:4041/tcp", "4041:4041/udp"]
    environment:
      <<: *public
      CLUSTER_IPFS_SWARM: >-
        /ip4/0.0.0.0/tcp/4041,/ip4/0.0.0.0/udp/4041/quic-v1,/ip4/0.0.0.0/udp/4041/quic-v1/webtransport,/ip4/0.0.0.0/udp/4041/webrtc-direct,
        /ip6/::/tcp/4041,/ip6/::/udp/4041/quic-v1,/ip6/::/udp/4041/quic-v1/webtransport,/ip6/::/udp/4041/webrtc-direct
