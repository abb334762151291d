package importer

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	pinlayout "github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/state"
)

// savedLayout is what the input has of one set of shards.
type savedLayout struct {
	root   api.Cid // undefined if no pin has it
	needed uint64  // the highest Sharding.Shards of its pin
	shards uint64  // distinct ones
	kept   bool    // its pin was sent with it
	warned bool    // that its conversion is dropped

	code    api.Erasure      // of its stripes
	holders map[peer.ID]bool // of the shards in its stripes
	foreign bool             // the cluster has none of the holders, and enough other peers
}

func (i *Importer) layout(id string) *savedLayout {
	if i.layouts[id] == nil {
		i.layouts[id] = &savedLayout{}
	}
	return i.layouts[id]
}

// noteShard counts a shard during the first pass.
func (i *Importer) noteShard(e backup.Entry) error {
	key := pinKey("", e.Pin.Cid)
	if first := i.lineOf[key]; first != 0 {
		return api.Errorf(api.CodeInvalid, "line %d: shard %s is a duplicate of line %d", e.Line, e.Pin.Cid, first)
	}
	i.lineOf[key] = e.Line
	return i.layout(e.Pin.ShardOf).add(e)
}

// noteSharding indexes the layout of a pin during the first pass.
func (i *Importer) noteSharding(e backup.Entry) error {
	saved := e.Pin.Sharding
	if (saved != nil || e.Pin.InShards()) && i.scope.selects(namespaceOf(e)) {
		i.hasSharding = true
		if code := cmp.Or(i.formToBuild(saved), &api.Sharding{Erasure: e.Pin.Erasure}).Erasure; code.Width() > i.widest.Width() {
			i.widest = code
		}
	}
	if saved == nil {
		return nil
	}
	layout := i.layout(saved.Layout)
	if layout.root, layout.needed = cmp.Or(layout.root, e.Pin.Cid), max(layout.needed, saved.Shards); layout.root != e.Pin.Cid {
		return fmt.Errorf(`%s has the layout of %s; replace its "sharding" by "shard":true`, e.Pin.Cid, layout.root)
	}
	return nil
}

// chooseForm sets the Sharding that an entry gets if its pin is new. The saved layout stays only if all its
// shards are imported too. Otherwise the cluster builds another.
func (i *Importer) chooseForm(e *backup.Entry) {
	saved, asks, code := e.Pin.Sharding, e.Pin.InShards(), e.Pin.Erasure
	if e.Pin.Shard, e.Pin.Erasure = false, ""; e.Claim != nil {
		e.Claim.Options.Shard, e.Claim.Options.Erasure = false, ""
	}
	if saved == nil {
		if asks {
			e.Pin.Sharding = newLayout(api.ShardsBuilding, e.Pin.ShardLimit(), code)
		}
		return
	}
	layout := i.layout(saved.Layout)
	switch {
	case saved.Next == nil || i.Snapshot:
	case i.recordsForms: // the claim asks for the conversion again
		if e.Claim == nil {
			e.Claim = new(state.PlainClaim(e.Pin))
		}
		e.Claim.Form = cmp.Or(e.Claim.Form, promise.FormOf(saved))
	case !layout.warned:
		layout.warned = true
		fmt.Fprintf(i.Log, "warning: %s was exported during a conversion to %s, which this cluster's command version cannot import; "+
			"if the pin is new here, request that again with 'cluster-ctl pin convert'\n", e.Pin.Cid, cmp.Or(string(saved.Next.Erasure), "replicated shards"))
	}
	switch {
	case i.Into == "" && layout.suits(saved.Erasure) && layout.shards >= max(layout.needed, 1) && (saved.Shards > 0 || !saved.Complete()):
		layout.kept = true
	case saved.State == api.ShardsJoining:
		e.Pin.Sharding = nil
	case saved.State == api.ShardsSplitting: // its holders may have the only copies (INV-FORM)
		e.Pin.Sharding = newLayout(api.ShardsSplitting, saved.ShardSize, saved.Erasure)
	default:
		form := i.formToBuild(saved)
		e.Pin.Sharding = newLayout(api.ShardsBuilding, form.ShardSize, form.Erasure)
		e.Pin.Sharding.Layout = pinlayout.NewImportedID()
	}
}

// formToBuild returns the layout whose code and shard size a new one gets. A restore writes all shards again, so it
// also completes a conversion. saved may be nil.
func (i *Importer) formToBuild(saved *api.Sharding) *api.Sharding {
	if i.Snapshot {
		return saved.Target()
	}
	return saved
}

func newLayout(state api.ShardingState, shardSize uint64, code api.Erasure) *api.Sharding {
	return &api.Sharding{State: state, Layout: rand.Text(), ShardSize: shardSize, Erasure: code}
}

// storeShards reads the input once more for the shards. They follow their pins, because the leader removes
// shards that have none.
func (i *Importer) storeShards(ctx context.Context) error {
	var total, without uint64
	for _, layout := range i.layouts {
		if layout.kept {
			total += layout.shards
		} else if layout.root.Defined() && !layout.foreign {
			without++
		}
	}
	if without > 0 && i.Into == "" && !i.Snapshot {
		fmt.Fprintf(i.Log, "the file lacks shards of %d pins; those that are new fetch their content again\n", without)
	}
	if total == 0 {
		return nil
	}
	out := newSender(ctx, i.pinset.Import, importConcurrency, noProgress)
	_, err := i.read(func(shard backup.Entry) error {
		if !i.layout(shard.Pin.ShardOf).kept {
			return nil
		}
		return out.add(shard.Record())
	}, func(backup.Entry) error { return nil })
	sum, err := out.finish(err)
	if done := sum.Changed + sum.Unchanged; err == nil && done != total {
		err = fmt.Errorf("the file changed during the import: it had %d shards and now has %d", total, done)
	}
	if err != nil {
		return i.errIncomplete(err)
	}
	fmt.Fprintf(i.Log, "imported %d shards: %d stored, %d already present or not needed\n", total, sum.Changed, sum.Unchanged)
	return nil
}
