package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/leading"
)

// A program that builds its own duties may leave Deps.Claims nil. Only its plain pins expire.
func TestExpiryWithoutClaims(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		e := w.newExpirer(time.Now)
		duties := leading.New(leading.Config{}, leading.Deps{State: e.State, Agreement: e.Agreement, Clock: e.Clock, Logger: e.Logger})
		soon := api.PinOptions{ExpireAt: time.Now().Add(time.Minute)}
		w.pin(defaultNS, 1, soon)
		w.pin("a", 2, soon)
		time.Sleep(time.Hour)
		duties.Expire(t.Context())
		if w.get(testCid(1)).Revision != 0 || len(w.claims("a", 2)) != 1 {
			t.Error("want only the plain pin to expire")
		}
		if got := w.audit(api.AuditQuery{}); !slices.Contains(got, "expire default ") {
			t.Errorf("audit log %q", got)
		}
	})
}
