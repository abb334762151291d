package dist

import (
	"context"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// stuckName acknowledges updates that do not move the name.
type stuckName struct{ Cluster }

func (s stuckName) PublishName(ctx context.Context, key string, update api.NameUpdate) (api.Name, error) {
	name, err := s.Name(ctx, key)
	name.Path = api.Path("/ipfs/" + update.Cid.String())
	return name, err
}

// laterClock is a cluster whose time is a year ahead of the publisher's.
type laterClock struct{ Cluster }

func (laterClock) Now(context.Context) (time.Time, error) { return time.Now().AddDate(1, 0, 0), nil }

// An old root expires only once the name has left it, and by the cluster's clock.
func TestRetirement(t *testing.T) {
	s, next := newStore(), toolRelease(t, "v1.1.0", "")
	site := s.site(nil)
	cluster := site.Cluster
	first := must(site.Publish(t.Context(), toolRelease(t, "v1.0.0", ""), testOptions))
	site.Cluster = stuckName{cluster}
	_, err := site.Publish(t.Context(), next, testOptions)
	if wantError(t, err, "still points to"); expires(s.pins[first.Root]) {
		t.Error("the root to which the name points has an expiry")
	}
	site.Cluster = laterClock{cluster}
	must(site.Publish(t.Context(), next, testOptions))
	if at := s.pins[first.Root].ExpireAt; at.Before(time.Now().AddDate(1, 0, 0)) {
		t.Errorf("the old root expires at %s", at)
	}
}
