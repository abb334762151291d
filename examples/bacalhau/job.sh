#!/bin/sh
# Usage: job.sh PROGRAM-CID INPUT-CID
# Starts Bacalhau, runs a WASM program on a directory, and prints the CID of the result.
set -eu

here=$(dirname "$0") work=$(mktemp -d)
bacalhau() { "$here/bacalhau.sh" "$work" "$@"; }

"$here/bacalhau.sh" "$work" serve >"$work/log" 2>&1 &
server=$!
cleanup() {
	[ $? -eq 0 ] || cat "$work/log" >&2
	kill "$server" 2>/dev/null && wait "$server" || true
	rm -rf "$work"
}
trap cleanup EXIT
trap 'exit 1' INT TERM

tries=0
until curl -fs http://127.0.0.1:1234/api/v1/orchestrator/nodes | grep -q '"CONNECTED"'; do
	kill -0 "$server" 2>/dev/null
	[ $((tries += 1)) -lt 240 ]
	sleep 0.5
done

# The first client command prints other lines before the ID.
job=$(bacalhau wasm run --id-only --wait --publisher ipfs \
	--input "ipfs://$2:/inputs" --output outputs:/outputs "ipfs://$1" | tail -n 1)
bacalhau job describe "$job" >&2
result=$(curl -fsS "http://127.0.0.1:1234/api/v1/orchestrator/jobs/$job/results" | jq -er '.Items[0].Params.CID')

# Bacalhau's own download goes through the proxy too.
mkdir "$work/result"
bacalhau job get "$job" --output-dir "$work/result" >&2
[ "$(cat "$work/result/exitCode")" = 0 ]
echo "$result"
