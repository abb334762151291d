package importer

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

func TestKeptChangesNameTheFlagThatUndoesThem(t *testing.T) {
	type all = []backup.Record
	changed := func(change func(*api.PinOptions)) all {
		pin := claimIn("", nil)
		pin.Claims[0].Created = savedAt.Add(time.Minute)
		change(&pin.Claims[0].Options)
		return all{acme(5), pin}
	}
	for name, test := range map[string]struct {
		has          all
		listed, flag string
	}{
		"a raised quota": {all{acme(9)}, "max-pins is 9, and was 5", "--revert settings"},
		"another name":   {changed(func(o *api.PinOptions) { o.Name = "new" }), "has another name or other metadata", "--revert pin"},
		"other metadata": {changed(func(o *api.PinOptions) { o.Metadata = map[string]string{"a": "b"} }), "has another name or other metadata", "--revert pin"},
	} {
		for _, keep := range []bool{false, true} {
			var log strings.Builder
			liveCluster{has: test.has}.outcomeOf(t, all{acme(5), claimIn("", nil)}, Options{Log: &log, Choices: Choices{KeepChanges: keep}})
			if text := log.String(); !strings.Contains(text, test.listed) || strings.Contains(text, test.flag) == keep {
				t.Errorf("%s, --keep-changes %t:\n%s", name, keep, text)
			}
		}
	}
}

// A peer of release 0.4 does not tell a new cluster from one that has removed everything.
func TestImportThroughAnOlderPeerLosesAndExposesNothing(t *testing.T) {
	saved := []backup.Record{acme(5), recordOf("deny", "", "id", fmt.Sprintf(`{"cid":%q}`, "bafkqaaa")),
		recordOf("publication", "acme", "pinset", "{}"), claimIn("", nil)}
	if got := (liveCluster{older: true}).outcomeOf(t, saved, Options{}); got != "namespace pin deny" {
		t.Errorf("the cluster is sent %q", got)
	}
}

func TestPlanNamesASync(t *testing.T) {
	var log strings.Builder
	saved := []backup.Record{acme(5), recordOf("sync", "acme", "108cc367bb87c04f", `{"pin":{"name":"www"}}`)}
	if (liveCluster{history: History{Complete: true}}).outcomeOf(t, saved, Options{Log: &log}); !strings.Contains(log.String(), `sync "www"`) {
		t.Errorf("the import says\n%s", &log)
	}
}

func TestSkippedPinsAreCounted(t *testing.T) {
	var log strings.Builder
	liveCluster{history: removed("namespace", "acme", "")}.outcomeOf(t, []backup.Record{acme(5), claimIn("", nil)}, Options{Log: &log})
	if !strings.Contains(log.String(), "imported 0 of 1 pins") {
		t.Errorf("the import says\n%s", &log)
	}
}
