package versions

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestOrderOfVersions(t *testing.T) {
	h, s := newHistory(2, 2, 2)
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	s.Wall = func() time.Time { return now }
	sync := func(n int, present ...api.Claim) api.Claim {
		id := h.versions[n].ID
		return api.Claim{ID: id, Options: s.asNewest(api.PinRequest{Cid: id.Cid}, api.SyncPin{}, present).Options}
	}
	released := sync(1, sync(0))
	if !timeOf(released).IsZero() || numberOf(released) != 2 {
		t.Errorf("beside peers of an earlier release, a version has %v", released.Options.Metadata)
	}
	h.version = api.PromisesSince
	saved := sync(0, released)
	now = now.Add(time.Hour)
	today := sync(2)
	if Compare(today, saved) <= 0 || Compare(today, released) <= 0 {
		t.Errorf("the first version of a new cluster is older than a restored one: %v", today.Options.Metadata)
	}
	now = now.Add(-24 * time.Hour)
	if next := sync(1, today, saved); Compare(next, today) <= 0 || numberOf(next) != 4 {
		t.Errorf("after the clock was set back, a version has %v", next.Options.Metadata)
	}
	if again := sync(2, today, saved); !maps.Equal(again.Options.Metadata, today.Options.Metadata) {
		t.Errorf("an unchanged version gets %v", again.Options.Metadata)
	}
}

func TestTimeTakesNoneOfTheMetadataLimits(t *testing.T) {
	h, s := newHistory(2)
	h.version, s.Wall = api.PromisesSince, time.Now
	metadata, left := map[string]string{}, api.MaxMetadataBytes-len(metaName+"site"+metaNumber+"1")
	for i := range api.MaxMetadataKeys - 2 {
		metadata[fmt.Sprintf("%04d", i)], left = "", left-4
	}
	for extra, want := range []api.Code{"", api.CodeInvalid} {
		metadata["0000"] = strings.Repeat("x", left+extra)
		o := s.asNewest(api.PinRequest{Cid: h.versions[0].ID.Cid}, api.SyncPin{Options: api.PinOptions{Name: "site", Metadata: metadata}}, nil).Options
		if err := o.Validate(); api.CodeOf(err) != want || o.Metadata[metaTime] == "" {
			t.Errorf("%d bytes over the limit, with the time %q: %v", extra, o.Metadata[metaTime], err)
		}
	}
	if o := (api.PinOptions{Metadata: map[string]string{metaTime: strings.Repeat("x", api.MaxMetadataBytes)}}); o.Validate() == nil {
		t.Error("the key of the time lifts the limit")
	}
}
