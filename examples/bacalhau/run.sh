#!/bin/sh
# Counts words with a Bacalhau job whose program, input and result are pins of a cluster.
# It starts 'cluster-service dev' itself, in a network namespace that has only a loopback.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
PATH=$here/../../bin:$PATH
if ! command -v "${BACALHAU:-bacalhau}" >/dev/null; then
	echo "needs bacalhau: put it in PATH or name it in BACALHAU; see $here/README.md" >&2
	exit 77
fi
if [ "${1:-}" != --isolated ]; then
	exec unshare --net --map-root-user sh -c 'ip link set lo up && exec "$0" --isolated' "$here/run.sh"
fi

unset CLUSTER_CTL_CLUSTER CLUSTER_URL CLUSTER_TOKEN
export CLUSTER_CTL_HOST=127.0.0.1:9094 # not the cluster of a saved login
work=$(mktemp -d)
cluster-service dev --json >"$work/ready" &
dev=$!
trap 'kill $dev && wait $dev; rm -r "$work"' EXIT
trap 'exit 1' INT TERM

(cd "$here" && GOOS=wasip1 GOARCH=wasm go build -o "$work/wordcount.wasm" ./wordcount)
mkdir "$work/texts"
echo 'one two three' >"$work/texts/a.txt"
echo 'four five' >"$work/texts/b.txt"
until [ -s "$work/ready" ]; do
	kill -0 $dev
	sleep 0.2
done

program=$(cluster-ctl add --name wordcount --wait -Q "$work/wordcount.wasm")
input=$(cluster-ctl add --name texts --wait -Q -r "$work/texts")
result=$("$here/job.sh" "$program" "$input")

cluster-ctl status "$result"
cluster-ctl cat "$result/outputs/counts.txt" | tee "$work/counts"
printf '3 a.txt\n2 b.txt\n' | cmp - "$work/counts"
