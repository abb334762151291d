package importer

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

func inForm(code api.Erasure, trashed bool) backup.Record {
	pin := claimIn("", nil)
	if code != "" {
		pin.Pin.Sharding = &api.Sharding{State: api.ShardsStored, Layout: "L", ShardSize: api.MinShardSize, Erasure: code}
	}
	if trashed {
		pin.Claims[0] = trash.Hide(pin.Claims[0], savedAt, savedAt.Add(time.Hour), "")
	}
	return pin
}

func TestKeptFormIsListed(t *testing.T) {
	for name, test := range map[string]struct {
		saved, has backup.Record
		want       string
	}{
		"a code in the trash":   {inForm("", false), inForm("2+1", true), "keeps the form 2+1 of its entry in the trash, instead of whole"},
		"copies in the trash":   {inForm("2+1", false), inForm("", true), "keeps the form whole of its entry in the trash, instead of 2+1"},
		"the same in the trash": {inForm("2+1", false), inForm("2+1", true), ""},
		"a converted pin":       {inForm("", false), inForm("2+1", false), "form"},
	} {
		for _, snapshot := range []bool{false, true} {
			var log strings.Builder
			liveCluster{has: []backup.Record{acme(0), test.has}}.outcomeOf(t, []backup.Record{acme(0), test.saved}, Options{Log: &log, Snapshot: snapshot})
			if text := log.String(); !strings.Contains(text, test.want) || strings.Count(text, "  keep  ") != min(len(test.want), 1) {
				t.Errorf("%s, snapshot %t:\n%s", name, snapshot, text)
			}
		}
	}
}

// A list without options asks for no form, so only an entry of the trash is a surprise.
func TestFormThatAListTakesFromTheTrash(t *testing.T) {
	for _, line := range []string{savedCid.String(), `{"cid":"` + savedCid.String() + `"}`} {
		for _, trashed := range []bool{false, true} {
			i := New(strings.NewReader(line+"\n"), Options{Into: "acme", Log: io.Discard})
			if err := i.Check(); err != nil {
				t.Fatal(err)
			}
			err := i.Plan(t.Context(), &liveCluster{has: []backup.Record{acme(0), inForm("2+1", trashed)}})
			listed := slices.ContainsFunc(i.Changes(), func(c Change) bool { return strings.Contains(c.Detail, "2+1") })
			if err != nil || listed != (trashed || line[0] == '{') {
				t.Errorf("%s, trashed %t: %v, %v", line, trashed, i.Changes(), err)
			}
		}
	}
}

func TestGCKnowsTheShardsThatReplaceSavedOnes(t *testing.T) {
	e := backup.Entry{Pin: inForm("2+1", false).Pin}
	i := &Importer{Options: Options{Into: "acme"}, layouts: map[string]*savedLayout{}}
	if i.chooseForm(&e); !layout.Of(e.Pin).MayNeedUnlinkedBlocks() {
		t.Errorf("it gets %+v", e.Pin.Sharding)
	}
}
