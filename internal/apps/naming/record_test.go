package naming

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/state"
)

func longTarget(n int) api.NamePublish {
	root := blocks.NewBlock(fmt.Append(nil, n)).Cid()
	return api.NamePublish{NameTarget: api.NameTarget{Path: api.Path("/ipfs/" + root.String() + "/" + strings.Repeat("<", 450))}}
}

func TestLargestRecordFits(t *testing.T) {
	r, now := record{Name: managed.Name{Lifetime: time.Hour}, LastError: strings.Repeat("<", 500)}, time.Unix(1e9, 1e6)
	for n := range 1000 {
		if err := r.publish(longTarget(n%maxHolds), now); err != nil {
			t.Fatal(err)
		}
		r.remember(fmt.Sprintf("%14d", n))
	}
	r.Complete = r.Path
	if data, err := json.Marshal(r); err != nil || len(data)+api.MaxNameKeyBytes > state.MaxRecordBytes {
		t.Errorf("the record has %d bytes: %v", len(data), err)
	}
	if _, err := api.ParseNamePath(string(r.Path) + strings.Repeat("<", 20)); err == nil {
		t.Error("paths can be longer than this test assumes")
	}
}

func TestCompleteTargetAndSequenceNeverGoBack(t *testing.T) {
	var r record
	for n := range 20 {
		before := r.Sequence
		if err := r.publish(longTarget(n), time.Unix(int64(100-n), 0)); err != nil || r.Sequence <= before {
			t.Fatalf("with a clock that goes back, %d follows %d: %v", r.Sequence, before, err)
		}
	}
	for _, step := range []struct{ completes, want int }{{0, 0}, {18, 18}, {1, 18}, {19, 19}, {18, 19}} {
		r.completed(longTarget(step.completes).Path)
		if r.Complete != longTarget(step.want).Path || !r.needs(rootOf(r.Complete)) || !r.needs(rootOf(r.Path)) {
			t.Errorf("%+v: the complete target is %.60s", step, r.Complete)
		}
	}
}

func TestTTLNeverExceedsTheLifetime(t *testing.T) {
	const long = 72 * time.Hour
	for _, c := range []struct{ storedTTL, storedLifetime, ttl, lifetime, want time.Duration }{
		{time.Minute, long, long, time.Hour, 0},
		{time.Minute, time.Hour, long, 0, 0},
		{long, long, 0, time.Hour, 0},
		{time.Minute, time.Hour, long, long, long},
		{time.Minute, long, 0, 10 * time.Second, 10 * time.Second}, // the default TTL
		{long, time.Hour, 0, 0, time.Hour},                         // as an earlier release stored it
	} {
		r, req := record{Name: managed.Name{TTL: c.storedTTL, Lifetime: c.storedLifetime}}, longTarget(0)
		req.TTL, req.Lifetime = c.ttl, c.lifetime
		err := r.publish(req, time.Unix(1e9, 0))
		if c.want == 0 && api.CodeOf(err) != api.CodeInvalid || c.want != 0 && (err != nil || r.content().ttl != c.want) {
			t.Errorf("%+v: the record has the TTL %s, and the error is %v", c, r.content().ttl, err)
		}
	}
}
