package overview

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestZonesAreNotReusedAfterAPeerFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		up := "abc"
		cache := newRepairCache(func(context.Context) (api.Repair, error) {
			time.Sleep(2 * time.Second)
			return api.Repair{Zones: []api.ZoneLoss{{WritesContinue: len(up) == 3}}}, nil
		}, func() string { return up })
		go cache.run(t.Context())
		if !cache.get(t.Context()).Zones[0].WritesContinue {
			t.Fatal("the first answer is wrong")
		}
		up = "ab"
		brief, cancel := context.WithTimeout(t.Context(), overviewWait)
		defer cancel()
		if got := cache.get(brief).Zones; got != nil {
			t.Errorf("before the next answer: %+v", got)
		}
		if got := cache.get(t.Context()).Zones; len(got) != 1 || got[0].WritesContinue {
			t.Errorf("with the next answer: %+v", got)
		}
	})
}

func TestUncountedZonesAreUnknownForALimitedTime(t *testing.T) {
	now, check := time.Now(), probes{answers: map[peer.ID]api.ID{}}
	for _, test := range []struct {
		upFor time.Duration
		pins  *uint64
		want  int
	}{{time.Second, nil, 1}, {time.Second, new(uint64), 0}, {time.Hour, nil, 0}} {
		s := snapshot{Overview: api.Overview{Time: now, Peers: []api.PeerOverview{{Since: now.Add(-test.upFor)}},
			Repair: &api.Repair{Zones: []api.ZoneLoss{{UnreadablePins: test.pins}}}}}
		if got := s.uncountedZones(check); len(got) != test.want {
			t.Errorf("%+v: got %+v", test, got)
		}
	}
}
