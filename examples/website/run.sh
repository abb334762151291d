#!/bin/sh
# Deploys two revisions of a site under one IPNS name, then rolls back. Needs 'cluster-service dev'.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
PATH=$here/../../bin:$PATH
export CLUSTER_CTL_HOST="${CLUSTER_CTL_HOST:-127.0.0.1:9094}" # not the cluster of a saved login
site=website-$$ work=$(mktemp -d)
cleanup() {
	cluster-ctl namespace rm "$site" --force --yes >/dev/null || true
	rm -r "$work"
}
trap cleanup EXIT

# Once, as the operator: a namespace with a quota, the name, and tokens for CI.
cluster-ctl namespace create "$site" --max-bytes 1GiB >/dev/null
name=$(cluster-ctl name create www --namespace "$site" -Q)
release=$(cluster-ctl token create --namespace "$site" --scope read,add,pin,unpin,name --name ci -Q)
preview=$(cluster-ctl token create --namespace "$site" --scope read,add --name previews -Q)

with_token() (
	export CLUSTER_TOKEN="$1" CLUSTER_FORCE_HTTP=true # dev has no TLS
	shift
	"$@"
)

# Peers cache a name for its TTL. Later publications keep this short one.
placeholder=$(echo "$site is coming soon" | cluster-ctl add --namespace "$site" -Q -)
cluster-ctl name publish www "$placeholder" --namespace "$site" --ttl 1s >/dev/null

# The last deployment is a rollback. It uploads nothing, because two revisions are kept.
cp -R "$here/site" "$work/public"
for revision in 1 2 1; do
	sed "s/REVISION/$revision/" "$here/site/index.html" >"$work/public/index.html"
	cid=$(with_token "$release" "$here/deploy.sh" "$work/public" site --keep 2 --publish www)
	tries=0
	until cluster-ctl cat "$name/index.html" | grep -q "Revision $revision<"; do
		[ $((tries += 1)) -lt 60 ] || { echo "$name is not revision $revision after 30 s" >&2; exit 1; }
		sleep 0.5
	done
	echo "$name is revision $revision: $cid"
done

# A preview expires, and its token cannot unpin the site.
echo draft >"$work/public/draft.txt"
with_token "$preview" "$here/deploy.sh" "$work/public" preview --keep 0 --expire-in 14d
if with_token "$preview" cluster-ctl pin rm "$cid" 2>"$work/error"; then
	echo "the preview token removed a pin" >&2
	exit 1
fi
grep scope "$work/error"

# A CAR keeps the CID that it was built with.
cluster-ctl get --namespace "$site" --format car -o "$work/site.car" "$cid" >/dev/null
[ "$(with_token "$preview" "$here/deploy.sh" "$work/site.car" archive)" = "$cid" ]
