#!/bin/sh
# Publishes a namespace's pinset and follows it with a disk budget. Needs 'cluster-service dev'.
set -eu
PATH=$(cd "$(dirname "$0")/../.." && pwd)/bin:$PATH
export CLUSTER_CTL_HOST="${CLUSTER_CTL_HOST:-127.0.0.1:9094}" # not the cluster of a saved login

origin=origin-$$ mirror=mirror-$$ work=$(mktemp -d)
cleanup() {
	for namespace in "$mirror" "$origin"; do
		cluster-ctl namespace rm "$namespace" --force --yes >/dev/null || true
	done
	rm -r "$work"
}
trap cleanup EXIT

cluster-ctl namespace create "$origin" >/dev/null
cluster-ctl namespace create "$mirror" >/dev/null
for i in 1 2 3; do
	head -c 100000 /dev/urandom >"$work/data"
	cluster-ctl add --namespace "$origin" --name "dataset-$i" --wait -Q "$work/data"
done

name=$(cluster-ctl pinset publish --namespace "$origin" -Q)
tries=0
until cluster-ctl pinset ls --namespace "$origin" | grep 'Pins: 3'; do
	[ $((tries += 1)) -lt 60 ]
	sleep 1
done

cluster-ctl follow add "$name" --namespace "$mirror" --budget 250kB --interval 1s --wait
kept=$(cluster-ctl pin ls --namespace "$mirror" | grep -c dataset-)
echo "the mirror keeps $kept of 3 datasets"
[ "$kept" -eq 2 ]
