//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// underWay is a cluster with follows, a publication and replacements. Each version is a text, and those
// that end in 2 are on no peer until the upgrade is over.
type underWay struct {
	t   *testing.T
	via *testPeer // takes the requests

	Follow              api.Follow
	Publication         api.Publication
	Unresolved, Removed string // followed names that have no record
	Request             string // the ID of a replacement in the Pinning Service API
}

// The follows, publications and replacements that are under way in a release continue after the upgrade.
func TestRecordedReplacements(t *testing.T) {
	r := recording[*underWay]{kind: "replacements", releases: releasesSince(release03), peers: []string{"a", "b", "c"}, write: recordReplacements,
		settings: func(string) map[string]string { return map[string]string{"CLUSTER_IPFSPROXY_QUICK_PINS": "true"} }}
	r.each(t, func(t *testing.T, _ string, c *testCluster, u *underWay) {
		u.t, u.via = t, c.peers[1]
		c.startUpgraded()
		u.awaitMigration()
		u.checkKept()
		u.finish()
		u.awaitKeyAlert()
		for _, p := range c.peers {
			p.checkIntact()
		}
	})
}

func recordReplacements(t *testing.T, c *testCluster) *underWay {
	u := &underWay{t: t, via: c.peers[1]}
	u.beginFollows()
	u.beginReplacements()
	u.via.mustOwnCtl("follow rm " + u.Removed)
	u.checkKept()
	return u
}

func (u *underWay) cid(text string) api.Cid { return newOneCID(u.via, text).cid }

func (u *underWay) send(o *oneCID, line string) {
	u.t.Helper()
	if answer := o.send(line); answer.status >= http.StatusMultipleChoices {
		u.t.Fatalf("%s: %+v", line, answer)
	}
}

func (u *underWay) add(texts ...string) {
	for _, text := range texts {
		u.send(newOneCID(u.via, text), restAdd)
	}
}

func (u *underWay) update(old, next string) {
	u.send(newOneCID(u.via, old), "proxy POST /api/v0/pin/update?arg=CID&arg="+u.cid(next).String())
}

// newName creates a key, and publishes nothing under it.
func (u *underWay) newName(key string) string {
	name, err := u.via.rest.PublishName(u.t.Context(), key, api.NameUpdate{})
	if err != nil {
		u.t.Fatal(err)
	}
	return string(name.Name)
}

func (u *underWay) publishName(text string) string {
	before, _ := u.via.rest.Name(u.t.Context(), "site") // there is no key at first
	name, err := u.via.rest.PublishName(u.t.Context(), "site", api.NameUpdate{Cid: u.cid(text), Previous: before.Path})
	if err != nil {
		u.t.Fatal(err)
	}
	return string(name.Name)
}

func (u *underWay) beginFollows() {
	u.Unresolved, u.Removed = u.newName("unresolved"), u.newName("removed")
	u.add("site 1")
	name := u.publishName("site 1")
	for _, name := range []string{name, u.Unresolved, u.Removed} {
		addFollowOnceSupported(u.t, u.via, name)
	}
	u.via.awaitFollow(u.t, name, api.FollowCurrent, u.cid("site 1").String())
	u.publishName("site 2")
	u.Follow = u.via.awaitFollow(u.t, name, api.FollowFetching, u.cid("site 1").String())
	u.via.mustCtl(time.Minute, "namespace", "create", "acme")
	u.via.mustCtl(time.Minute, "--namespace", "acme", "follow", "add", u.Unresolved)
	u.via.mustCtl(time.Minute, "pinset", "publish", "--yes")
	u.awaitPublication(1)
}

// awaitKeyAlert waits for the alert about a derived key, which only a publication of release 0.3 has.
func (u *underWay) awaitKeyAlert() {
	eventually(u.t, time.Minute, "the alert agrees with the key", func(ctx context.Context) error {
		alerts, err := u.via.rest.Alerts(ctx)
		if err != nil || slices.ContainsFunc(alerts, func(a api.Alert) bool { return a.Name == api.AlertDerivedKey }) == u.Publication.RandomKey {
			return fmt.Errorf("%+v has the alerts %+v, %v", u.Publication, alerts, err)
		}
		return nil
	})
}

// awaitPublication waits until the publication has its earlier name, and at least this sequence.
func (u *underWay) awaitPublication(sequence uint64) {
	eventually(u.t, time.Minute, "the publication", func(ctx context.Context) error {
		for p, err := range u.via.rest.Publications(ctx) {
			if err != nil || p.Sequence < sequence || u.Publication.Name != "" && p.Name != u.Publication.Name {
				return fmt.Errorf("%+v, %v; before: %+v", p, err, u.Publication)
			}
			u.Publication = p
			return nil
		}
		return errors.New("there is none")
	})
}

func (u *underWay) beginReplacements() {
	u.add("plain 1", "abandoned 1", "request 1")
	u.update("plain 1", "plain 2")
	u.update("abandoned 1", "abandoned 2")
	request := newOneCID(u.via, "request 1")
	u.send(request, pinsvcCreate)
	u.send(request, "pinsvc DELETE /pins/CID") // the pin of the add
	u.send(request, fmt.Sprintf(`pinsvc POST /pins/REQUEST {"cid":%q}`, u.cid("request 2")))
	u.Request = request.requestID
}

// checkKept checks that the follows, the publication and every old version are still there.
func (u *underWay) checkKept() {
	t := u.t
	eventually(t, time.Minute, "the follow is unchanged", func(ctx context.Context) error {
		f, err := u.via.rest.Follow(ctx, u.Follow.Name)
		if err == nil && (f.ID != u.Follow.ID || !f.Created.Equal(u.Follow.Created) || f.Keep != u.Follow.Keep ||
			f.Record.Sequence < u.Follow.Record.Sequence || f.Target != u.cid("site 2") || len(f.Versions) != 2) {
			err = fmt.Errorf("%+v; before: %+v", f, u.Follow)
		}
		return err
	})
	for _, namespace := range []string{api.DefaultNamespace, "acme"} {
		if out := u.via.mustCtl(time.Minute, "--namespace", namespace, "follow", "ls"); !strings.Contains(out, u.Unresolved) || strings.Contains(out, u.Removed) {
			t.Errorf("the follows of %s:\n%s", namespace, out)
		}
	}
	u.awaitPublication(u.Publication.Sequence)
	for _, text := range []string{"plain 1", "abandoned 1", "request 1"} {
		if _, err := u.via.rest.Allocation(t.Context(), u.cid(text)); err != nil {
			t.Errorf("INV-REPLACE: %q is gone before its successor has a copy: %v", text, err)
		}
	}
}

// awaitExport waits until an export has each text a number of times.
func (u *underWay) awaitExport(counts map[string]int) {
	eventually(u.t, time.Minute, "the export", func(context.Context) error {
		export := u.via.mustService("state", "export")
		for text, want := range counts {
			if got := strings.Count(export, text); got != want {
				return fmt.Errorf("it has %s %d times, want %d:\n%s", text, got, want, export)
			}
		}
		return nil
	})
}

func (u *underWay) fallbackFor(text string) string {
	return fmt.Sprintf(`"fallback_for":%q`, u.cid(text))
}

// awaitMigration waits until follows and the publication are records, and the leader has the updates of replacing.json.
func (u *underWay) awaitMigration() {
	u.awaitExport(map[string]int{`"type":"record"`: 4, "holdfast-record": 0, u.fallbackFor("plain 2"): 1, u.fallbackFor("abandoned 2"): 1})
	eventually(u.t, time.Minute, "replacing.json is empty", func(context.Context) error {
		if file, err := os.ReadFile(filepath.Join(u.via.dir, "replacing.json")); !os.IsNotExist(err) && string(file) != "{}" {
			return fmt.Errorf("%s, %v", file, err)
		}
		return nil
	})
}

// finish provides the new versions, except for one that it unpins.
func (u *underWay) finish() {
	u.send(newOneCID(u.via, "abandoned 2"), "rest DELETE /pins/CID")
	u.add("plain 2", "request 2", "site 2")
	u.awaitUnpinned("plain 1")
	u.awaitUnpinned("request 1")
	u.send(newOneCID(u.via, "request 2"), "pinsvc GET /pins/"+u.Request)
	u.via.awaitFollow(u.t, u.Follow.Name, api.FollowCurrent, u.cid("site 2").String())
	u.awaitPublication(u.Publication.Sequence + 1)
	u.awaitExport(map[string]int{u.cid("abandoned 1").String(): 1, u.cid("abandoned 2").String(): 0})
}

func (u *underWay) awaitUnpinned(text string) {
	eventually(u.t, time.Minute, text+" is unpinned", func(ctx context.Context) error {
		if pin, err := u.via.rest.Allocation(ctx, u.cid(text)); !errors.Is(err, api.ErrNotFound) {
			return fmt.Errorf("%+v, %v", pin, err)
		}
		return nil
	})
}
