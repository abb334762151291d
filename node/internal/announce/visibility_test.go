package announce

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p-kad-dht/provider/stats"

	"github.com/holdfast-ipfs/holdfast/api"
)

var (
	seenOffline   = Evidence{}
	seenInLAN     = Evidence{connected: true, published: addrs(inLAN)}
	seenUntested  = Evidence{connected: true, published: addrs(ownTCP), pending: addrs(ownTCP)}
	seenReachable = Evidence{connected: true, published: addrs(ownTCP), passed: addrs(ownTCP)}
	seenClosed    = Evidence{connected: true, failed: addrs(ownTCP)}
	seenRelayed   = Evidence{connected: true, published: addrs(viaRelay), failed: addrs(ownTCP)}
)

func TestNoticesWaitAndEnd(t *testing.T) {
	type step struct {
		after  time.Duration
		seen   Evidence
		want   api.Reachability
		notice string
	}
	const unknown, direct, none = api.ReachabilityUnknown, api.ReachabilityDirect, api.ReachabilityNone
	for name, steps := range map[string][]step{
		"a slow start": {{0, seenOffline, unknown, ""}, {50 * time.Second, seenInLAN, unknown, ""}, {20 * time.Second, seenUntested, unknown, ""},
			{time.Hour, seenUntested, unknown, ""}, {0, seenReachable, direct, ""}},
		"no DHT": {{0, seenOffline, unknown, ""}, {disconnectedAfter, seenOffline, api.ReachabilityDisconnected, api.AlertUnannounced},
			{0, seenReachable, direct, ""}, {time.Hour, seenOffline, api.ReachabilityDisconnected, ""}},
		"no address": {{0, seenInLAN, unknown, ""}, {undialableAfter, seenInLAN, none, api.AlertPublicUnreachable}},
		"a closed port": {{0, seenClosed, none, ""}, {undialableAfter, seenClosed, none, api.AlertPublicUnreachable},
			{0, seenRelayed, api.ReachabilityRelayed, api.AlertPublicUnreachable}, {0, seenReachable, direct, ""}, {time.Hour, seenClosed, none, ""}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var v Visibility
			var before api.PublicPeer
			for i, s := range steps {
				time.Sleep(s.after)
				got, notices := v.Update(s.seen, time.Now())
				if got.Reachability != s.want || len(notices) != min(1, len(s.notice)) || s.notice != "" && notices[0].Name != s.notice {
					t.Errorf("%s, step %d: %+v, %+v", name, i, got, notices)
				}
				if kept := before.Reachability == s.want; kept && !got.Since.Equal(before.Since) || !kept && !got.Since.Equal(time.Now()) {
					t.Errorf("%s, step %d: since %s", name, i, got.Since)
				}
				before = *got
			}
		})
	}
}

func TestAnnouncedShare(t *testing.T) {
	progress := func(status string, waiting, lateRegions int64) stats.Stats {
		return stats.Stats{Connectivity: stats.Connectivity{Status: status}, Schedule: stats.Schedule{Keys: 1000, Regions: 10},
			Queues: stats.Queues{PendingKeyProvides: waiting, PendingRegionReprovides: lateRegions}}
	}
	for name, c := range map[string]struct {
		stats   stats.Stats
		seen    Evidence
		current uint64
		behind  bool
	}{
		"up to date":       {progress("online", 0, 0), seenReachable, 1000, false},
		"a little behind":  {progress("online", 50, 2), seenRelayed, 750, false},
		"far behind":       {progress("online", 400, 2), seenReachable, 400, true},
		"counted twice":    {progress("online", 1000, 10), seenReachable, 0, true},
		"provider offline": {progress("offline", 0, 0), seenReachable, 0, true},
		"no address":       {progress("online", 0, 0), seenInLAN, 0, false}, // the other notice has the cause
	} {
		synctest.Test(t, func(t *testing.T) {
			var v Visibility
			v.NoteProgress(c.stats)
			if _, notices := v.Update(c.seen, time.Now()); len(notices) > 0 {
				t.Errorf("%s, at once: %+v", name, notices)
			}
			time.Sleep(behindAfter)
			got, notices := v.Update(c.seen, time.Now())
			behind := len(notices) == 1 && notices[0].Name == api.AlertUnannounced && notices[0].Count == 1000-c.current
			if *got.Announcements != (api.Announcements{Total: 1000, Current: c.current}) || behind != c.behind {
				t.Errorf("%s: %+v, %+v", name, *got.Announcements, notices)
			}
			v.NoteProgress(progress("online", 0, 0))
			if _, notices := v.Update(seenReachable, time.Now()); len(notices) > 0 {
				t.Errorf("%s, afterwards: %+v", name, notices)
			}
		})
	}
}
