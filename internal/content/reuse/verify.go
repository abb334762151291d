package reuse

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	parallelSurveys = 8
	// silenceLimit is how long a holder may verify its copy without reporting progress.
	silenceLimit = 10 * time.Second
	// repairPatience is how long Verify waits for the next damaged copy to be repaired.
	repairPatience = time.Minute
	repairPoll     = 2 * time.Second
)

// Pinset is this peer's copy of the pinset.
type Pinset interface {
	Get(cid.Cid) (api.Pin, bool, error)
	Shards(layout string) iter.Seq2[api.Pin, error]
}

// Existing is a pin whose copies an add counts although it has not written them.
type Existing struct {
	Root      api.Cid
	Namespace string    // of the add
	Written   []peer.ID // the peers to which the add has written a whole copy
	Layout    string    // the shards that it has written, if any
	Failed    []peer.ID // those to which it could not; they are not asked
	Wanted    int       // copies
	// NoSource says that no add has stored the blocks, so without an intact copy there is no repair to wait for.
	// Verify then returns 0 only if a holder has reported damage, and otherwise fails as unavailable.
	NoSource bool
}

// Verify has the holders of a pin, or of its shards, hash their blocks, and returns the number of intact copies
// that these amount to, at most Wanted. A holder that finds a corrupt block fetches it again, so Verify must run
// while the blocks of the add are still stored. It waits for such repairs until they stall.
func (p *Peers) Verify(ctx context.Context, e Existing) (int, error) {
	v := verification{peers: p, Existing: e, results: map[replica]outcome{}}
	for _, id := range e.Written {
		v.results[replica{e.Root, id}] = intact
	}
	for progressed, best := time.Now(), 0; ; {
		needed, others, joining, err := v.parts()
		if err != nil {
			return 0, err
		}
		v.survey(ctx, slices.Concat(needed, others))
		copies, repairing := v.count(needed, joining)
		if found := v.countIntact(); found > best {
			progressed, best = time.Now(), found
		}
		if e.NoSource && copies == 0 && !repairing {
			return 0, api.Errorf(api.CodeUnavailable, "the holders of %s did not answer; check 'cluster-ctl peers ls', and try again", e.Root)
		}
		if !repairing || e.NoSource && copies == 0 || time.Since(progressed) >= repairPatience {
			return copies, context.Cause(ctx)
		}
		if !backoff.Sleep(ctx, repairPoll) {
			return copies, context.Cause(ctx)
		}
	}
}

// replica is one holder's copy of a pin or shard.
type replica struct {
	root   api.Cid
	holder peer.ID
}

type outcome int

const (
	silent outcome = iota + 1
	damaged
	intact
)

// verification is one call of Verify.
type verification struct {
	Existing
	peers *Peers

	mu      sync.Mutex
	results map[replica]outcome
}

// parts returns the pins that store the content, and those of the form that a conversion will give it. joining
// says that this form is whole copies.
func (v *verification) parts() (needed, others []api.Pin, joining bool, err error) {
	pin, exists, err := v.peers.Pinset.Get(v.Root.Cid)
	if err != nil || !exists {
		return nil, nil, false, cmp.Or[error](err, api.Errorf(api.CodeConflict, "%s was unpinned by another request", v.Root))
	}
	needed = []api.Pin{pin}
	if pin.RootOnly() {
		needed, err = v.shardsOf(pin.Sharding.Layout)
	} else if pin.Sharding.Complete() {
		if shards, err := v.shardsOf(pin.Sharding.Layout); uint64(len(shards)) >= max(1, pin.Sharding.Shards) {
			return shards, needed, true, err
		}
	}
	if target := pin.Sharding.Target(); err == nil && target != nil && target.State == api.ShardsSplitting && target.Layout != v.Layout {
		others, err = v.shardsOf(target.Layout)
	}
	return needed, others, false, err
}

func (v *verification) shardsOf(layout string) (shards []api.Pin, _ error) {
	for shard, err := range v.peers.Pinset.Shards(layout) {
		if err != nil {
			return nil, err
		}
		shards = append(shards, shard)
	}
	return shards, nil
}

// survey asks the holders that have not been asked yet, or have reported damage.
func (v *verification) survey(ctx context.Context, parts []api.Pin) {
	known := maps.Clone(v.results)
	var surveys errgroup.Group
	surveys.SetLimit(parallelSurveys)
	for _, id := range v.peers.Up() {
		surveys.Go(func() error {
			for _, part := range parts {
				r := replica{part.Cid, id}
				if slices.Contains(v.Failed, id) || !part.AllocatedTo(id) || known[r] == intact {
					continue
				}
				if known[r] == silent || v.record(r, v.ask(ctx, r)) == silent {
					break
				}
			}
			return nil
		})
	}
	_ = surveys.Wait() // no survey fails
}

func (v *verification) record(r replica, result outcome) outcome {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.results[r] = result
	return result
}

func (v *verification) ask(ctx context.Context, r replica) outcome {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(silenceLimit, cancel)
	defer silence.Stop()
	survey := Survey{Root: r.root, Namespace: v.Namespace, Verify: true, Lease: writeowner.NoLease} // the pin keeps the blocks
	for finding, err := range v.peers.At(r.holder).Survey(ctx, survey) {
		switch silence.Reset(silenceLimit); {
		case ctx.Err() != nil, api.CodeOf(err) == api.CodeUnavailable:
			return silent
		case err != nil: // it cannot run a survey, as in an earlier release, so its status stands
			return intact
		case finding.Complete():
			return intact
		case finding.Done:
			return damaged
		}
	}
	return silent
}

// count returns the copies of the weakest pin or stripe, and whether a repair would give one of them more. While
// joining, a peer with a whole copy counts as one, whatever shards it has.
func (v *verification) count(parts []api.Pin, joining bool) (copies int, repairing bool) {
	type tally struct{ intact, damaged, spent int }
	byPart := map[api.Cid]tally{}
	for r, result := range v.results {
		if joining && r.root != v.Root && v.results[replica{v.Root, r.holder}] == intact {
			continue
		}
		t := byPart[r.root]
		if result == intact {
			t.intact++
		} else if result == damaged {
			t.damaged++
		}
		byPart[r.root] = t
	}
	copies = v.Wanted
	for _, part := range parts {
		t := byPart[part.Cid]
		if s := part.Stripe; s != nil {
			t = tally{spent: s.Erasure.Data() - 1}
			for _, id := range s.Shards {
				t.intact, t.damaged = t.intact+min(1, byPart[id].intact), t.damaged+byPart[id].damaged
			}
		}
		have := max(0, t.intact-t.spent)
		if joining {
			have, t.damaged = have+byPart[v.Root].intact, t.damaged+byPart[v.Root].damaged
		}
		copies, repairing = min(copies, have), repairing || have < v.Wanted && t.damaged > 0
	}
	return copies, repairing
}

func (v *verification) countIntact() (n int) {
	for _, result := range v.results {
		if result == intact {
			n++
		}
	}
	return n
}
