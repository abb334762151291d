#!/bin/sh
# Publishes two versions of a program, then downloads and verifies the latest.
set -eu
PATH=$(cd "$(dirname "$0")/../.." && pwd)/bin:$PATH
export CLUSTER_CTL_HOST="${CLUSTER_CTL_HOST:-127.0.0.1:9094}" # not the cluster of a saved login
export CLUSTER_DIST_SITE=example-$$
work=$(mktemp -d)
cleanup() {
	cluster-ctl pin ls --name "dist:$CLUSTER_DIST_SITE" | while read -r root _; do cluster-ctl pin rm "$root" >/dev/null; done
	curl -sS -o /dev/null -X POST ${CLUSTER_TOKEN:+--oauth2-bearer "$CLUSTER_TOKEN"} "${PROXY_URL:-http://127.0.0.1:9095}/api/v0/key/rm?arg=dist-$CLUSTER_DIST_SITE"
	rm -rf "$work"
}
trap cleanup EXIT
cd "$work"

# The publisher
cluster-ctl dist keygen --no-password release
for version in v1.0.0 v1.1.0; do
	mkdir -p hello "$version"
	echo "echo hello $version" >hello/hello.sh
	tar -czf "$version/hello_${version}_linux-amd64.tar.gz" hello
	echo '{"name": "Hello", "description": "Prints a greeting", "license": "MIT"}' >"$version/product.json"
	site=$(cluster-ctl dist publish -Q --secret-key release.key "$version")
done
cluster-ctl dist ls

# A user, who knows the site's name and the public key
latest=$(cluster-ctl cat "$site/hello/versions" | tail -n 1)
cluster-ctl get "$site/hello/$latest" -o download
cluster-ctl dist verify --public-key release.pub download
tar -C download -xzf "download/hello_${latest}_linux-amd64.tar.gz"
test "$(sh download/hello/hello.sh)" = "hello v1.1.0"
echo "downloaded, verified and ran hello $latest"
