#!/bin/sh
# Deploys two revisions of a site under one IPNS name, then rolls back. Needs 'cluster-service dev'.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
PATH=$here/../../bin:$PATH
site=website-$$ work=$(mktemp -d)
ipfs() { curl -fsS -X POST ${CLUSTER_TOKEN:+--oauth2-bearer "$CLUSTER_TOKEN"} "${PROXY_URL:-http://127.0.0.1:9095}/api/v0/$1"; }
cleanup() {
	ipfs "key/rm?arg=$site" >/dev/null || true
	cluster-ctl namespace rm "$site" --force --yes >/dev/null || true
	rm -r "$work"
}
trap cleanup EXIT

# Once, as the operator: a namespace with a quota, a token for CI, and the key of the name.
cluster-ctl namespace create "$site" --max-bytes 1GiB >/dev/null
token=$(cluster-ctl token create --namespace "$site" --scope add --name ci -Q)
name=/ipns/$(ipfs "key/gen?arg=$site" | jq -er .Id)

in_ci() { CLUSTER_TOKEN=$token CLUSTER_FORCE_HTTP=true "$@"; } # dev has no TLS

# publish CID REVISION points the name to a CID, and waits for the new page: peers cache a name for its TTL.
publish() {
	ipfs "name/publish?key=$site&arg=/ipfs/$1&ttl=1s" >/dev/null
	tries=0
	until cluster-ctl cat "$name/index.html" | grep -q "Revision $2<"; do
		[ $((tries += 1)) -lt 60 ] || { echo "$name is not revision $2 after 30 s" >&2; exit 1; }
		sleep 0.5
	done
	echo "$name is revision $2: $1"
}

for revision in 1 2; do
	cp -R "$here/site" "$work/$revision"
	sed "s/REVISION/$revision/" "$here/site/index.html" >"$work/$revision/index.html"
	cid=$(in_ci "$here/deploy.sh" "$work/$revision" "revision-$revision")
	publish "$cid" "$revision"
done

if in_ci cluster-ctl pin rm "$cid" 2>"$work/error"; then
	echo "the CI token removed a pin" >&2
	exit 1
fi
grep scope "$work/error"

# A CAR keeps the CID that it was built with.
cluster-ctl get --namespace "$site" --name revision-1 --format car -o "$work/site.car" >/dev/null
cluster-ctl pin rm --namespace "$site" --name revision-1 >/dev/null
cid=$(in_ci "$here/deploy.sh" "$work/site.car" rollback)
publish "$cid" 1
