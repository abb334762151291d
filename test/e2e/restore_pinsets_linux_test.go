//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/holdfast-ipfs/holdfast/api"
)

func addNamed(t *testing.T, p *testPeer, text string) api.Cid {
	t.Helper()
	params := api.NewAddParams()
	params.Name = text
	c, err := p.addBytes(t.Context(), []byte(text), params)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// INV-RESTORE: followers get nothing new from a restored pinset until --take-over.
func TestRestoredPinsetWaitsOnStandby(t *testing.T) {
	t.Parallel()
	origin, target, keyFile := newCluster(t, 1, collaborating()), t.TempDir(), filepath.Join(t.TempDir(), "key")
	key, err := age.GenerateHybridIdentity()
	if err == nil {
		err = os.WriteFile(keyFile, []byte(key.String()), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	source := origin.peers[0]
	addNamed(t, source, "saved")
	name := source.mustCtl(time.Minute, "pinset", "publish", "--yes", "-Q")
	var saved api.OwnedName
	eventually(t, time.Minute, "the pin is published", func(ctx context.Context) (err error) {
		saved, err = source.rest.OwnedName(ctx, name)
		for p := range source.rest.Publications(ctx) {
			if p.Pins == 1 && string(saved.Path) == "/ipfs/"+p.Root.String() {
				return nil
			}
		}
		return fmt.Errorf("%+v, %v", saved, err)
	})
	source.mustCtl(time.Minute, "backup", "run", "--target", target, "--recipient", key.Recipient().String())
	source.kill()

	second := newCluster(t, 1, collaborating())
	standby, restore := second.peers[0], []string{"backup", "restore", "--target", target, "--identity", keyFile}
	standby.mustCtl(time.Minute, restore...)
	addNamed(t, standby, "later")
	eventually(t, time.Minute, "the publisher has tried an update", func(ctx context.Context) error {
		now, err := standby.rest.OwnedName(ctx, name)
		if err == nil && (now.Path != saved.Path || now.Sequence != saved.Sequence) {
			t.Fatalf("the name was %+v, and is %+v", saved, now)
		}
		if out := standby.mustCtl(time.Minute, "pinset", "ls"); !strings.Contains(out, "--take-over") {
			return fmt.Errorf("pinset ls: %s", out)
		}
		return err
	})
	follower := followPinset(t, second, name, "1MB")
	awaitMirror(t, follower, name, 1)
	standby.mustCtl(time.Minute, append(restore, "--take-over")...)
	awaitMirror(t, follower, name, 2)
}

// INV-RESTORE: a pinset follow that a restore revives unpins nothing that 'follow rm --keep-pins' has left.
func TestRevivedPinsetFollowRemovesNothing(t *testing.T) {
	t.Parallel()
	origin, target := newCluster(t, 1, collaborating()), t.TempDir()
	source := origin.peers[0]
	dropped := []api.Cid{addNamed(t, source, "saved")}
	name := source.mustCtl(time.Minute, "pinset", "publish", "--yes", "-Q")
	follower := followPinset(t, origin, name, "1MB")
	awaitMirror(t, follower, name, 1)
	own := addNamed(t, follower, "own").String()
	follower.mustCtl(time.Minute, "backup", "run", "--target", target)
	dropped = append(dropped, addNamed(t, source, "later"))
	awaitMirror(t, follower, name, 2)
	follower.mustCtl(time.Minute, "follow", "rm", "--keep-pins", name)
	follower.mustCtl(time.Minute, "pin", "add", "--no-status", "--name", "renamed", own)
	before, err := follower.pinset(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range dropped {
		source.mustCtl(time.Minute, "pin", "rm", "--no-status", c.String())
	}
	for _, text := range []string{"a", "b", "c"} {
		addNamed(t, source, text)
	}

	for _, dryRun := range []string{"--dry-run", "--dry-run=false"} {
		_, plan, err := follower.ctl(time.Minute, "backup", "restore", "--target", target, "--revert", "follow", dryRun)
		if err != nil || strings.Count(plan, "changed options") != 1 || !strings.Contains(plan, own+`" of default: has changed options (name)`) {
			t.Errorf("%s: %v\n%s", dryRun, err, plan)
		}
	}
	awaitMirror(t, follower, name, 3)
	eventually(t, time.Minute, "the follow has released the saved entry and the earlier indexes", func(context.Context) error {
		claims := exportedClaims(t, follower)
		if strings.Count(strings.Join(claims, ""), `"key":"index`) != 1 || slices.ContainsFunc(claims, func(line string) bool {
			return strings.Contains(line, dropped[0].String()) && strings.Contains(line, `"key":"entry`)
		}) {
			return fmt.Errorf("claims: %s", claims)
		}
		return nil
	})
	after, err := follower.pinset(t.Context())
	for c, pin := range before {
		if after[c] == "" {
			t.Errorf("this pin is gone (%v): %s", err, pin)
		}
	}
}
