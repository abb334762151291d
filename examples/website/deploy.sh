#!/bin/sh
# Uploads a built site, waits for its replicas and prints its CID. CI runs this script, with
# CLUSTER_CTL_HOST and CLUSTER_TOKEN set.
set -eu
[ $# -eq 2 ] || { echo "usage: $0 DIRECTORY|FILE.car PIN-NAME" >&2; exit 2; }

if [ -d "$1" ]; then
	# --hidden includes .well-known.
	cluster-ctl add --recursive --hidden --cid-version 1 --name "$2" --wait-timeout 5m -Q "$1"
else
	cluster-ctl add --format car --name "$2" --wait-timeout 5m -Q "$1"
fi
