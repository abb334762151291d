//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// INV-NAME
func TestOwnedNameOutlivesItsPublisher(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	former := d.StartKubo("former", "{}")
	name := "/ipns/" + former.Shell(`ipfs key gen --type secp256k1 site; ipfs key export site -f pem-pkcs8-cleartext -o ../admin/site.pem
		ipfs key export site -o ../admin/kubo.key; ipfs name publish --key site --ttl 1s /ipfs/bafkqaaa >&2`)
	former.Kill()
	d.Peers[0].Shell(`cluster-ctl pin add bafkqaaa; cluster-service state export >earlier.ndjson`)
	root := d.Admin.Shell(`cluster-ctl name import site site.pem | grep /ipfs/bafkqaaa >&2
		cluster-ctl name export site site.key >&2; cmp site.key kubo.key; cluster-ctl audit | grep name_export >&2
		head -c 20000 /dev/zero | curl -sS --data-binary @- "$CLUSTER_URL/owned-names/large/import" | grep too_large >&2
		mkdir site; for i in $(seq 0 999); do echo hello >site/$i; done; cluster-ctl add -r -Q site`)
	d.Bob.Shell(`test -z "$(cluster-ctl name ls | grep k)"`)
	publishThroughAllPeers(t, d, name, root)

	d.Peers[0].Shell(`cluster-service state import --replace --yes earlier.ndjson; cluster-ctl pin ls ` + root + ` | grep 'name site'`)

	const lifetime = api.MinNameLifetime
	leader, followers := leaderAndFollowers(t, d)
	leader.Run("cluster-ctl", "name", "publish", "site", root, "--lifetime", lifetime.String())
	leader.Kill()
	if err := os.RemoveAll(leader.Dir); err != nil {
		t.Fatal(err)
	}
	pause(t.Context(), 3*lifetime)
	eventually(t, time.Minute, "Kubo resolves the name", func(ctx context.Context) error {
		got, err := d.Outside.Try(ctx, "ipfs", "name", "resolve", "--nocache", "--dht-timeout", "2s", name)
		if err == nil && got != "/ipfs/"+root {
			err = fmt.Errorf("it resolves to %s", got)
		}
		return err
	})

	followers[0].Kill()
	last := followers[1]
	last.Kill()
	last.Shell(`cluster-service state export 2>&1 >/dev/null | grep 'name export'; cluster-service recover --force-new-cluster --yes`)
	last.Start()
	eventually(t, time.Minute, "the key is there after recovery", func(ctx context.Context) error {
		_, err := last.Try(ctx, "bash", "-c", "cluster-ctl name export site - | cmp - ../admin/kubo.key")
		return err
	})
}

// publishThroughAllPeers publishes repeatedly, each on condition that the one before still holds, while the
// leader changes and an outside node resolves the name.
func publishThroughAllPeers(t *testing.T, d *fixture.Deployment, name, root string) {
	var last api.OwnedName
	var paths []string
	resolved, start := 0, time.Now()
	for range sized(3, 10) {
		_, followers := leaderAndFollowers(t, d)
		moved := make(chan error, 1)
		go func() { moved <- followers[0].REST.TransferLeadership(t.Context(), followers[0].ID) }()
		for range sized(20, 100) {
			path := api.Path(fmt.Sprintf("/ipfs/%s/%d", root, len(paths)))
			got, err := d.Peers[len(paths)%3].REST.PublishOwnedName(t.Context(),
				api.NamePublish{Label: "site", Previous: last.Path, NameTarget: api.NameTarget{Path: path}})
			if err != nil || got.Path != path || got.Sequence <= last.Sequence {
				t.Fatalf("%+v follows %+v: %v", got, last, err)
			}
			last, paths = got, append(paths, string(path))
		}
		if err := <-moved; err != nil {
			t.Logf("the leader stayed: %v", err)
		}
		now := slices.Index(paths, d.Outside.Run("ipfs", "name", "resolve", "--nocache", name))
		if now < resolved {
			t.Fatalf("Kubo resolved publication %d after %d", now, resolved)
		}
		resolved = now
	}
	t.Logf("%d publications took %s; Kubo last resolved number %d", len(paths), time.Since(start), resolved+1)
}
