#!/bin/sh
# Uploads a built site, and prints its CID once two peers have all of it. CI runs this script, with
# CLUSTER_CTL_HOST and CLUSTER_TOKEN set.
set -eu
[ $# -eq 2 ] || { echo "usage: $0 DIRECTORY|FILE.car PIN-NAME" >&2; exit 2; }

if [ -d "$1" ]; then
	# --hidden includes .well-known.
	cluster-ctl add --recursive --hidden --cid-version 1 --name "$2" --replication 2 -Q "$1"
else
	cluster-ctl add --format car --name "$2" --replication 2 -Q "$1"
fi
