//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
)

// profileTree makes files around the chunk size, and directories whose blocks would have 256 KiB and one byte more:
// 4 bytes of data, 885 links of 296 bytes, and one of 180 or 181.
const profileTree = `mkdir -p tree/empty tree/at tree/above; ln -s ../absent tree/link; seq 400000 >numbers
	for size in 0 1048575 1048576 1048577; do head -c $size numbers >tree/$size; done
	for dir in at above; do (cd tree/$dir; seq -f %0250g 885 | xargs touch); done
	touch tree/at/$(printf %0134d 0) tree/above/$(printf %0135d 0)`

// Every way to add gives the CIDs of stock Kubo with the profile, and an outside node finds files but no chunks.
func TestCidProfileAndEntities(t *testing.T) {
	t.Parallel()
	d := deploy(t, "CLUSTER_IPFS_PROVIDE=pinned+entities")
	d.Alice.Shell(profileTree)
	const stock, profile = `export IPFS_PATH=$PWD/stock; cd ../alice; `, " --cid-profile unixfs-v1-2025 "
	d.Outside.Shell(stock + `ipfs init --empty-repo --profile test,unixfs-v1-2025`)
	kubo := func(args string) string { return d.Outside.Shell(stock + `ipfs add -Q -r --only-hash ` + args) }
	expect := func(want, script string) {
		t.Helper()
		if got := d.Alice.Shell(script); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", script, got, want)
		}
	}
	tree, before := kubo("tree"), d.Alice.Shell(`cluster-ctl sync -Q --name tree --cid-version 1 tree`)
	expect(tree, `cluster-ctl sync -Q --name tree`+profile+`tree`)
	expect(before, `cluster-ctl sync -Q --name tree --clear cid-profile --cid-version 1 tree`)
	expect(tree, `cluster-ctl add -Q -r`+profile+`tree`)
	expect("262144", `curl -fsS "$GATEWAY_URL/ipfs/`+tree+`/at?format=raw" | wc -c`)

	chunk := sized(16, 1<<20)
	d.Alice.Shell(fmt.Sprintf(`mkdir wide; truncate -s %d wide/at; truncate -s %d wide/above`, 1024*chunk, 1024*chunk+1))
	for _, args := range []string{fmt.Sprintf("-s size-%d wide", chunk), "--cid-version 0 numbers", "--raw-leaves=false --hash blake3 numbers"} {
		expect(kubo(args), `cluster-ctl add -Q -r`+profile+args)
	}
	file := kubo("--chunker size-4096 numbers") // one node only with the profile's number of links
	const query = "?cid-profile=unixfs-v1-2025&chunker=size-4096"
	expect(file, `cluster-ctl add -Q --resume --chunker size-4096`+profile+`numbers`)
	expect(file, `curl -fsS -F file=@numbers "$CLUSTER_URL/add`+query+`"`)
	expect(file, `curl -qfsS -F file=@numbers "$(curl -fsS -X POST "$CLUSTER_URL/upload-urls`+query+`" | grep -o 'https[^"]*')"`)
	expect("use unixfs-v1-2025", `! cluster-ctl add --cid-profile v1 numbers 2>&1`)

	for i, form := range []string{"", "--shard", "--erasure 2+1"} {
		d.Alice.Shell(fmt.Sprintf(`mkdir -p site/sub; echo form %d >site/sub/small; cat site/sub/small numbers >site/sub/large
			head -c 1048576 site/sub/large >chunk`, i))
		expect(kubo("site"), `cluster-ctl add -Q -r `+form+profile+`site`)
		for _, path := range []string{"site/sub/small", "site/sub/large"} {
			entity := kubo(path)
			eventually(t, startTime, "a provider of "+path+" "+form, func(ctx context.Context) error {
				found, err := d.Outside.Try(ctx, "ipfs", "routing", "findprovs", "-n", "1", entity)
				if err == nil && found == "" {
					return errors.New("none")
				}
				return err
			})
		}
		if found := d.Outside.Run("ipfs", "routing", "findprovs", kubo("chunk")); found != "" {
			t.Errorf("%s announces a chunk of an add %s", found, form)
		}
	}
}
