package sim

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// TestErasureSeeds is TestShardSeeds with erasure codes, and with as many permanent losses as the pins must survive.
// It also checks INV-STRIPE.
func TestErasureSeeds(t *testing.T) {
	shardSeeds(t, 7, slices.Concat(shardPhases, []api.ShardingState{shardsRecoding, shardsRepairing}), func(r *shardRun) {
		r.codes = []api.Erasure{"4+2", "4+2", "2+1", "3+2", "2+3", ""}
		switch r.seed % 6 {
		case 0:
			r.run(2, fault{"drain a worker", r.drainWorker})
		case 1, 4:
			r.runWithTwoLosses()
		default:
			r.run(2, fault{"one loss", func(n *nemesis) func() {
				r.destroy(n)
				return r.crashWorker(n)
			}})
		}
	})
}

// runWithTwoLosses only converts, because an add is acknowledged as soon as it survives one loss.
func (r *shardRun) runWithTwoLosses() {
	r.codes = slices.DeleteFunc(r.codes, func(code api.Erasure) bool { return code.Parity() == 1 })
	r.addUsers(2)
	for _, user := range r.users {
		options := user.options(true)
		options.ReplicationFactorMin, options.ReplicationFactorMax = 3, 3
		r.mustAdd(user, options)
		user.minimum = 3
	}
	r.AwaitSettled()
	r.exercise(func(user *shardClient) {
		if user.checkForm(); user.rng.IntN(8) == 0 {
			user.convert()
		}
	}, fault{"two losses", func(n *nemesis) func() {
		r.destroy(n)
		r.destroy(n)
		return r.crashWorker(n)
	}})
}

// destroy takes the worker, its disk or some of its blocks for good. It then chooses the next worker, if possible one
// that repairs the loss.
func (r *shardRun) destroy(n *nemesis) {
	losses := []fault{{"lose", r.loseWorker}, {"wipe", r.wipeWorker}, {"corrupt", r.corruptWorker}}
	loss := losses[n.rng.IntN(len(losses))]
	loss.name += " " + r.worker.Name
	n.inject(loss)
	others := r.others(r.worker)
	r.worker = others[n.rng.IntN(len(others))]
	for range []int{0, 30, 150}[n.rng.IntN(3)] {
		time.Sleep(500 * time.Millisecond)
		for _, user := range r.users {
			if p := user.repairer(user.stored()); p != nil {
				r.worker = p
				r.hits[shardsRepairing].Add(1)
				r.noteEvent(p.Name + " is repairing")
				return
			}
		}
	}
}

func (r *shardRun) expectOneCopyLess() {
	for _, user := range r.users {
		user.mu.Lock() // waits for a check in progress
		user.destroyed.Add(1)
		user.mu.Unlock()
	}
}

func (r *shardRun) wipeWorker(n *nemesis) func() {
	r.expectOneCopyLess()
	restart := n.crash(r.worker)
	r.worker.Disk.Wipe()
	restart()
	return func() {}
}

func (r *shardRun) corruptWorker(n *nemesis) func() {
	r.expectOneCopyLess()
	disk := r.worker.Disk
	for _, c := range slices.SortedFunc(maps.Keys(disk.Blocks()), func(a, b cid.Cid) int { return strings.Compare(a.KeyString(), b.KeyString()) }) {
		switch n.rng.IntN(4) {
		case 0:
			disk.Damage(c)
		case 1:
			disk.Spoil(c)
		}
	}
	return disk.Scrub
}
