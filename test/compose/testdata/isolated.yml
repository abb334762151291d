# Keeps the peers of deploy/compose/public.yml off the internet: no route out, no published port,
# no outside resolver, and no bootstrap peers or routers.

x-isolated: &isolated
  dns: [127.0.0.1]
  environment:
    CLUSTER_IPFS_BOOTSTRAP: ""
    CLUSTER_IPFS_DELEGATED_ROUTERS: ""

services:
  peer0:
    <<: *isolated
    ports: !reset []
  peer1:
    <<: *isolated
    ports: !reset []
  peer2:
    <<: *isolated
    ports: !reset []

networks:
  default:
    internal: true
