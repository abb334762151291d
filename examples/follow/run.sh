#!/bin/sh
# Publishes two versions of a file under an IPNS key, and lets the cluster follow the name.
set -eu
PATH=$(cd "$(dirname "$0")/../.." && pwd)/bin:$PATH
export CLUSTER_CTL_HOST="${CLUSTER_CTL_HOST:-127.0.0.1:9094}" # not the cluster of a saved login
key=follow-example-$$
kubo() { command=$1; shift; curl -fsS -X POST "$@" ${CLUSTER_TOKEN:+--oauth2-bearer "$CLUSTER_TOKEN"} "${PROXY_URL:-http://127.0.0.1:9095}/api/v0/$command"; }

# publish TEXT adds TEXT without pinning it, points the name to it, and prints its CID.
publish() {
	cid=$(echo "$1 of $key" | kubo 'add?pin=false&cid-version=1' -F file=@- | jq -r .Hash)
	kubo "name/publish?key=$key&arg=/ipfs/$cid" >/dev/null
	echo "$cid"
}

name=/ipns/$(kubo "key/gen?arg=$key" | jq -r .Id)
trap 'cluster-ctl follow rm "$name"; kubo "key/rm?arg=$key" >/dev/null' EXIT

first=$(publish "The first edition")
cluster-ctl follow add "$name" --max-size 1MiB --wait-timeout 60s

second=$(publish "The second edition")
cluster-ctl follow check "$name" --wait-timeout 60s # otherwise the cluster checks every five minutes

cluster-ctl cat "$second" | grep "The second edition"
for _ in $(seq 50); do # the first edition is unpinned just after the second is complete
	versions=$(cluster-ctl --enc json follow ls "$name" | jq -r '.versions[].cid')
	[ "$versions" = "$second" ] && echo "$second has replaced $first" && exit 0
	sleep 0.2
done
echo "the follow has the versions $versions, but should have only $second" >&2
exit 1
