package sim

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/tenancy"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// A pin arrives after the removal has found the namespace empty.
func TestRefusedNamespaceRemovalKeepsRecords(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		c.awaitSharding()
		c.createNamespace(api.Namespace{Name: "a"})
		c.must(c.use(c.Leader(), requestTimeout, func(ctx context.Context, proc *process) error {
			ctx, via, pinset := caller.Self(ctx), proc.daemon.Cluster(), proc.daemon.Pinset()
			notes := records.Kind[int]{Name: "note"}.In(records.NewTable(via, pinset))
			if err := notes.Set(ctx, "a", "kept", 7); err != nil {
				return err
			}
			pin := sync.OnceValue(func() error {
				customer := api.WithCaller(ctx, api.Caller{Namespace: "a", Token: "id", Scopes: api.NewScopes(api.ScopePin)})
				_, err := via.Pin(customer, api.PinRequest{Cid: c.inlineCid(1)})
				return err
			})
			service := tenancy.New(tenancy.Deps{Cluster: via, Pinset: pinset, Unused: func(state.Record) bool { return pin() == nil }})
			if err := service.RemoveNamespace(ctx, "a", false); api.CodeOf(err) != api.CodeConflict {
				c.t.Errorf("the removal gave %v, want a conflict", err)
			}
			if entry, err := notes.Get("a", "kept"); entry.Value != 7 {
				c.t.Errorf("the record is %+v, %v", entry, err)
			}
			return errors.Join(pin(), service.RemoveNamespace(ctx, "a", true))
		}))
	})
}
