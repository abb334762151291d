package sim

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

// trashNamespace is the namespace of the workload that has a trash. Its entries outlast any run and wrong clock.
const trashNamespace = "few-replicas"

// storedClaim reads a claim, or an entry of a trash, on a random peer. ok is false if a fault prevents that.
func (t *tenant) storedClaim(namespace string, id api.ClaimID) (claim api.Claim, ok bool) {
	err := t.world.withPinset(t.world.randomPeer(t.rng), func(pinset *state.Pinset) (err error) {
		claim, err = (&claimModel{namespace: namespace, id: id}).stored(pinset)
		return err
	})
	return claim, err == nil
}

// unpinAndRestore unpins a claim. If that must leave an entry in the trash (INV-TRASH), it checks the entry and
// may restore it.
func (t *tenant) unpinAndRestore(m *claimModel) {
	was := m.acknowledged
	if t.namespace != trashNamespace || m.id.Key != "" {
		t.unpin(m)
		return
	}
	claim, known := t.storedClaim(t.namespace, m.id)
	if t.unpin(m); !known || claim.Pending || m.acknowledged.name != "" || len(m.inDoubt) > 0 {
		return
	}
	entry, known := t.storedClaim(trash.Of(t.namespace), m.id)
	if !known {
		return
	}
	if restored := trash.Original(entry); !restored.Options.Same(claim.Options) || !restored.Created.Equal(claim.Created) {
		t.world.fail("INV-TRASH", "%s was %+v, and the trash has %+v", m, claim, entry)
	}
	if t.rng.IntN(2) == 0 {
		m.record(was, t.restore(entry))
	}
}

func (t *tenant) restore(entry api.Claim) outcome {
	refs := []ops.TrashRef{{ID: entry.ID, TrashedMicros: entry.Created.UnixMicro()}}
	return t.send("restore", func(ctx context.Context, via *cluster.Cluster) (api.PinResult, error) {
		result, err := ops.RestoreEntries.Call(ctx, via.Operations(), refs)
		if err == nil && result.Failed > 0 {
			t.world.fail("INV-TRASH", "%s cannot be restored: %v", entry.ID, result.Failures[0].Error)
		}
		return api.PinResult{}, err
	})
}

// checkTrash checks that the entries of the trash have their copies. It returns their bytes, and notes their contents in claimed.
func (w *Tenants) checkTrash(pinset *state.Pinset, claimed map[int]bool) (bytes uint64, _ error) {
	for content := -sharedContent; content < 0; content++ {
		entries, err := pinset.ClaimsOf(trash.Of(trashNamespace), Cid(content).Cid)
		if err != nil {
			return 0, err
		}
		for _, entry := range entries {
			m := &claimModel{namespace: entry.Namespace, id: entry.ID, content: content}
			if err := w.checkCopies(m, entry.Options.ReplicationFactorMin); err != nil {
				return 0, err
			}
			bytes, claimed[content] = bytes+contentBytes(content), true
		}
	}
	return bytes, nil
}
