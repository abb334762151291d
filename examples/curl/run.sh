#!/bin/sh
# Adds a file, waits for its replicas, lists, reads and unpins it. Needs 'cluster-service dev'.
set -eu

api=${CLUSTER_URL:-http://127.0.0.1:9094} name=curl-example-$$ work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

# request PATH [OPTION...] prints the response, or the cluster's error message on stderr.
request() {
	path=$1
	shift
	curl -sS --fail-with-body ${CLUSTER_TOKEN:+--oauth2-bearer "$CLUSTER_TOKEN"} -o "$work/response" "$@" "$api$path" ||
		{ cat "$work/response" >&2; return 1; }
	cat "$work/response"
}
: >"$work/response"

echo "Hello from $name" >"$work/hello.txt"
# With stream-channels=false, an add that fails halfway has an error status too.
added=$(request "/add?name=$name&replication=2&expire-in=1h&stream-channels=false" -F "file=@$work/hello.txt")
cid=$(echo "$added" | jq -er '.[-1].cid')
echo "added $cid"

tries=0
until request "/pins/$cid" | jq -e '[.peer_map[] | select(.status == "pinned")] | length >= 2' >/dev/null; do
	[ $((tries += 1)) -lt 60 ] || { echo "$cid is not pinned after 30 s" >&2; exit 1; }
	sleep 0.5
done
echo "pinned on two peers"

# A listing has one JSON value per line.
[ "$(request "/allocations?name=$name" | jq -r .cid)" = "$cid" ]
request "/content/file/ipfs/$cid" | cmp - "$work/hello.txt"
echo "listed and read back"

request "/pins/$cid" -X DELETE >/dev/null
echo "unpinned"
