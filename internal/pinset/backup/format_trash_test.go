package backup

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

func TestTrashInAnExport(t *testing.T) {
	at := time.Date(2030, 1, 31, 10, 0, 0, 1000, time.UTC)
	id, _ := api.DecodeCid("bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq")
	claim := api.Claim{Namespace: api.DefaultNamespace, ID: api.ClaimID{Cid: id}, Created: at.Add(-time.Hour), Bytes: 5,
		Options: api.PinOptions{Name: "notes", Mode: api.ModeRecursive, ReplicationFactorMin: 1, ReplicationFactorMax: 1}}
	entry := trash.Hide(claim, at, at.Add(time.Hour).Truncate(time.Second), "user:ann")
	setting := api.Namespace{Name: api.DefaultNamespace, Trash: api.Trash{RetentionSeconds: 3600}}
	var file bytes.Buffer
	w := NewWriter(&file)
	for _, err := range []error{w.WriteRecord(Record{Namespace: &Namespace{Namespace: setting}}), w.WriteRecord(Record{Claims: []api.Claim{entry}}), w.End()} {
		if err != nil {
			t.Fatal(err)
		}
	}
	var got []api.Claim
	read := func(text string, now time.Time) (Summary, error) {
		got = nil
		return Read(strings.NewReader(text), Rules{Now: now}, func(e Entry) error { got = append(got, *e.Claim); return nil })
	}
	summary, err := read(file.String(), at)
	if err != nil || len(got) != 1 || summary.Tenants.Namespaces[0].Namespace != setting {
		t.Fatalf("read %+v and %+v (%v) from\n%s", got, summary, err, &file)
	}
	if was := trash.Describe(got[0]); !was.Options.Same(claim.Options) || !reflect.DeepEqual(got[0].Trashed, entry.Trashed) ||
		got[0].Namespace != entry.Namespace || !was.Trashed.Equal(at) || !was.Until.Equal(entry.Options.ExpireAt) {
		t.Errorf("read %+v, want %+v", got[0], entry)
	}
	if summary, err := read(file.String(), at.Add(2*time.Hour)); err != nil || summary.Expired != 1 || len(got) > 0 {
		t.Errorf("after its time: %+v, %v", summary, err)
	}
	if _, err := read(strings.Replace(file.String(), `"bytes":5`, `"pending":true`, 1), at); err != nil || !got[0].Pending {
		t.Errorf("a pending entry is read as %+v: %v", got, err)
	}
	for _, change := range [][2]string{{`"until"`, `"untill"`}, {`"at":"2030-01-31T10:00:00.000001Z",`, ""},
		{`"max_pins":0`, `"max_pins":1`}, {"3600", "999999999999"}, {`"default","claim"`, `"default/trash","claim"`}} {
		if _, err := read(strings.Replace(file.String(), change[0], change[1], 1), at); err == nil {
			t.Errorf("%s instead of %s is accepted in\n%s", change[1], change[0], &file)
		}
	}
}
