#!/bin/sh
# Starts the service, and signs up, uploads and gets an invoice as a customer. Needs 'cluster-service dev'.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
PATH=$here/../../bin:$PATH
export CLUSTER_CTL_HOST="${CLUSTER_CTL_HOST:-127.0.0.1:9094}" # not the cluster of a saved login
work=$(mktemp -d) service='' admin='' customer=''
cleanup() {
	[ -z "$service" ] || kill "$service" || true
	[ -z "$customer" ] || cluster-ctl namespace rm "$customer" --force --yes >/dev/null
	[ -z "$admin" ] || cluster-ctl token revoke "$(echo "$admin" | jq -r .id)" >/dev/null
	rm -r "$work"
}
trap cleanup EXIT

(cd "$here" && go build -o "$work/service")
admin=$(cluster-ctl --enc json token create --namespace default --scope admin)
CLUSTER_TOKEN=$(echo "$admin" | jq -r .secret) "$work/service" ${CLUSTER_URL:+-peers "$CLUSTER_URL"} &
service=$!

# Wait until the service listens. If it never does, the next command says so.
curl -s -o /dev/null --retry 10 --retry-delay 1 --retry-connrefused 127.0.0.1:8000 || true
account=$(curl -fsS -X POST 127.0.0.1:8000/signup)
token=$(echo "$account" | jq -er .token)
customer=$(echo "$account" | jq -er .customer)
url=$(curl -fsS --oauth2-bearer "$token" -X POST '127.0.0.1:8000/uploads?name=readme' | jq -er .url)
cid=$(curl -fsS -F "file=@$here/README.md" "$url" | jq -er .cid)
cluster-ctl cat --namespace "$customer" "$cid" | cmp - "$here/README.md"
curl -fsS --oauth2-bearer "$token" 127.0.0.1:8000/invoices | grep "$customer"
