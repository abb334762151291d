package announce

import (
	"context"
	"errors"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	kubonode "github.com/ipfs/kubo/core/node"
	"github.com/multiformats/go-multihash"
)

// keySet is a set of deny rules, a provider's schedule or a store.
type keySet struct {
	kubonode.DHTProvider
	Blocks
	keys     map[string]bool
	revision uint64
}

func newKeySet(keys ...multihash.Multihash) *keySet {
	s := &keySet{keys: map[string]bool{}}
	_ = s.StartProviding(false, keys...)
	return s
}

func (s *keySet) StartProviding(_ bool, keys ...multihash.Multihash) error {
	for _, key := range keys {
		s.keys[string(key)] = true
	}
	s.revision++
	return nil
}

func (s *keySet) StopProviding(keys ...multihash.Multihash) error {
	for _, key := range keys {
		delete(s.keys, string(key))
	}
	s.revision++
	return nil
}

func (s *keySet) Hashes() (all []multihash.Multihash, _ error) {
	for key := range s.keys {
		all = append(all, multihash.Multihash(key))
	}
	return all, nil
}

func (s *keySet) Has(_ context.Context, c cid.Cid) (bool, error) { return s.Denies(c.Hash()) }
func (s *keySet) Denies(key multihash.Multihash) (bool, error)   { return s.keys[string(key)], nil }
func (s *keySet) HasRules() bool                                 { return len(s.keys) > 0 }
func (s *keySet) Revision() (uint64, error)                      { return s.revision, nil }

type unreadableRules struct{}

func (unreadableRules) HasRules() bool                           { return true }
func (unreadableRules) Denies(multihash.Multihash) (bool, error) { return false, errors.New("closed") }

func TestUnreadableRulesStopNoAnnouncement(t *testing.T) {
	key, _ := multihash.Sum([]byte("key"), multihash.SHA2_256, -1)
	schedule := newKeySet()
	provider := Filter{DHTProvider: schedule}
	provider.Denied = provider.Denied.With(unreadableRules{})
	if err := provider.StartProviding(false, key); err != nil || len(schedule.keys) != 1 {
		t.Errorf("%d keys are scheduled; error %v", len(schedule.keys), err)
	}
}

func TestScheduleFollowsTheRules(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var keys []multihash.Multihash
		for i := range byte(3) {
			key, _ := multihash.Sum([]byte{i}, multihash.SHA2_256, -1)
			keys = append(keys, key)
		}
		good, bad, deleted := keys[0], keys[1], keys[2]
		rules, schedule, store := newKeySet(), newKeySet(keys...), newKeySet(good, bad)
		provider := Filter{DHTProvider: schedule}
		provider.Denied = provider.Denied.With(rules)
		var takedowns Takedowns
		expect := func(when string, want ...multihash.Multihash) {
			t.Helper()
			if err := takedowns.Update(t.Context(), provider, store); err != nil || !maps.Equal(schedule.keys, newKeySet(want...).keys) {
				t.Errorf("%s: %d keys are scheduled, want %d; error %v", when, len(schedule.keys), len(want), err)
			}
		}
		expect("without rules", keys...)
		_ = rules.StartProviding(false, bad, deleted)
		expect("with rules", good)
		_ = schedule.StartProviding(false, bad)
		time.Sleep(withdrawInterval)
		expect("after Kubo has undone the withdrawal", good)
		_ = rules.StopProviding(bad, deleted)
		expect("after the removal of the rules", good, bad)
	})
}
