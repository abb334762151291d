#!/bin/sh
# Pins an OrbitDB database, adds a later head, and checks that the cluster refuses an unauthorised entry.
set -eu
here=$(dirname "$0")
PATH=$(cd "$here/../.." && pwd)/bin:$PATH
export CLUSTER_CTL_HOST="${CLUSTER_CTL_HOST:-127.0.0.1:9094}" # not the cluster of a saved login
read -r address third fifth unauthorised <"$here/notes.txt"

namespace=orbitdb-example-$$
cluster-ctl namespace create "$namespace" >/dev/null
trap 'cluster-ctl namespace rm --force --yes "$namespace" >/dev/null' EXIT
ctl() { cluster-ctl --namespace "$namespace" "$@"; }

# This upload stands in for a running writer, whose IPFS node the peer would fetch the blocks from.
ctl add --format car --no-pin "$here/notes.car" >/dev/null

ctl orbitdb pin "$address" --head "$third"
ctl orbitdb pin "$address" --head "$fifth"
ctl orbitdb pin "$address" --head "$unauthorised" 2>&1 | grep "may not write"

ctl orbitdb ls
[ "$(ctl orbitdb heads "$address")" = "$fifth" ]
echo "a new client can restore $address from $fifth"
