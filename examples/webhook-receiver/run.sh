#!/bin/sh
# Receives the event of a finished pin. Needs 'CLUSTER_WEBHOOKS_ALLOW=127.0.0.1 cluster-service dev'.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
PATH=$here/../../bin:$PATH
export CLUSTER_CTL_HOST="${CLUSTER_CTL_HOST:-127.0.0.1:9094}" # not the cluster of a saved login
export CLUSTER_NAMESPACE=webhooks-$$
address=${RECEIVER_IP:-127.0.0.1}:8001 work=$(mktemp -d) receiver=''
cleanup() {
	[ -z "$receiver" ] || kill "$receiver" || true
	cluster-ctl namespace rm "$CLUSTER_NAMESPACE" --force --yes >/dev/null || true
	rm -r "$work"
}
trap cleanup EXIT

(cd "$here" && go build -o "$work/receiver")
cluster-ctl namespace create "$CLUSTER_NAMESPACE" >/dev/null
secret=$(cluster-ctl webhook add -Q "http://$address/" --type pin.pinned)
: >"$work/log"
WEBHOOK_SECRET=$secret "$work/receiver" -listen "$address" 2>>"$work/log" &
receiver=$!

cid=$(echo "Hello from $CLUSTER_NAMESPACE" | cluster-ctl add -Q -)
tries=0
until grep "pin.pinned.*$cid" "$work/log"; do
	[ $((tries += 1)) -lt 60 ] || { echo "no event after 30 s" | cat - "$work/log" >&2; exit 1; }
	sleep 0.5
done
