package importer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

func (c *liveCluster) Remove(ctx context.Context, lines *Lines) (ImportResult, error) {
	c.sent = append(c.sent, "remove")
	return c.Import(ctx, lines)
}

func suspendedAcme(maxPins uint64, after time.Duration) backup.Record {
	record := acme(maxPins)
	record.Namespace.Suspension = api.Suspension{Since: savedAt.Add(after), Reason: "phishing"}
	return record
}

func offlineMark() backup.Record { return recordOf("sites_offline", "acme", "all", "{}") }

func TestReplaceEndsNoTakedown(t *testing.T) {
	cluster := liveCluster{history: History{Complete: true}, has: []backup.Record{suspendedAcme(0, 0), offlineMark(),
		recordOf("deny", "", "id", fmt.Sprintf(`{"cid":%q,"name":"/ipns/example.org"}`, savedCid)), recordOf("follow", "acme", "/ipns/x", "{}")}}
	for _, into := range []string{"", "acme"} {
		got := cluster.outcomeOf(t, []backup.Record{acme(0), claimIn("", nil)}, Options{Replace: true, Into: into})
		if want := "pin remove follow"; got != want {
			t.Errorf("into %q: the cluster is sent %q, want %q", into, got, want)
		}
	}
}

func TestReplaceLeavesThePinsOfOfflineSites(t *testing.T) {
	type all = []backup.Record
	for want, has := range map[string]all{"pin": {suspendedAcme(0, 0), offlineMark()}, "pin remove pin": {suspendedAcme(0, 0)}} {
		cluster := liveCluster{history: History{Complete: true}, has: append(has, claimIn("later", nil))}
		if got := cluster.outcomeOf(t, all{acme(0), claimIn("saved", nil)}, Options{Replace: true}); got != want {
			t.Errorf("the cluster is sent %q, want %q", got, want)
		}
	}
}

func TestRestoreTakesSitesOfflineBeforeItStoresThem(t *testing.T) {
	cluster := liveCluster{history: History{Complete: true}}
	got := cluster.outcomeOf(t, []backup.Record{suspendedAcme(0, 0), offlineMark(), claimIn("", nil)}, Options{Snapshot: true, DenyFirst: true})
	if want := "namespace sites_offline pin"; !strings.HasPrefix(got, want) {
		t.Errorf("the cluster is sent %q, want %q first", got, want)
	}
}

// INV-RESTORE
func TestSitesGoOfflineOnlyWithTheSavedSuspension(t *testing.T) {
	type all = []backup.Record
	offline := all{suspendedAcme(0, 0), offlineMark()}
	for name, test := range map[string]struct {
		saved, has all
		want       string // without a choice, with --keep-changes, and with --revert all
	}{
		"a new cluster":        {offline, nil, "namespace sites_offline|namespace sites_offline|namespace sites_offline"},
		"a resumed import":     {offline, offline[:1], "sites_offline|sites_offline|sites_offline"},
		"no longer suspended":  {offline, all{acme(0)}, "||namespace sites_offline"},
		"suspended again":      {offline, all{suspendedAcme(0, time.Hour)}, "||"},
		"with another quota":   {offline, all{suspendedAcme(5, time.Hour)}, "namespace||namespace"},
		"saved after a resume": {all{acme(0), offlineMark()}, offline[:1], "||"},
	} {
		for _, snapshot := range []bool{false, true} {
			var got []string
			for _, choices := range []Choices{{}, {KeepChanges: true}, {Revert: ChangeKinds()}} {
				cluster := liveCluster{has: test.has, history: History{Complete: true}}
				got = append(got, cluster.outcomeOf(t, test.saved, Options{Snapshot: snapshot, Choices: choices}))
			}
			if got := strings.Join(got, "|"); got != test.want {
				t.Errorf("%s, snapshot %t: got %q, want %q", name, snapshot, got, test.want)
			}
		}
	}
}

func TestReplaceOfAFileWithoutPins(t *testing.T) {
	for kind, refused := range map[string]bool{"traffic": true, "settings": true, "sites_offline": true, "future": true,
		"follow": false, "publication": false, "deny": false} {
		var file bytes.Buffer
		w := backup.NewWriter(&file)
		if err := errors.Join(w.WriteRecord(acme(0)), w.WriteRecord(recordOf(kind, "acme", "x", "{}")), w.End()); err != nil {
			t.Fatal(err)
		}
		options := Options{Replace: true, Log: io.Discard, Rules: backup.Rules{Memory: backup.NewMemory()}}
		if err := New(bytes.NewReader(file.Bytes()), options).Check(); (err != nil) != refused || refused && !strings.Contains(err.Error(), "has no pins") {
			t.Errorf("%s: got %v, want a refusal: %t", kind, err, refused)
		}
	}
}
