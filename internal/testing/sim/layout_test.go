package sim

import (
	"context"
	"fmt"
	"maps"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// sites is a cluster whose nth peer is in the zone of the nth letter.
type sites struct {
	*Cluster
	letters string
}

func simulateSites(t *testing.T, letters string, peers int, run func(sites)) {
	simulate(t, Options{Peers: peers, HTTP: true, WriteDelay: 5 * time.Second, ConfigurePeer: func(number int, c *config.Config) {
		c.Tags, c.Voters, c.ReplicationMin, c.ReplicationMax = map[string]string{"zone": letters[number : number+1], "disk": "ssd"}, 5, 2, 2
	}}, func(c *Cluster) {
		c.WaitAllUp()
		run(sites{c, letters})
	})
}

// get returns the leader's answer to a REST request.
func (s sites) get(path string) string {
	answer := httptest.NewRecorder()
	s.Leader().proc.Load().daemon.REST().ServeHTTP(answer, httptest.NewRequest("GET", path, nil))
	return answer.Body.String()
}

// awaitLosses waits for the zones in the form "a:yes,0 b:no,3": whether writes continue, and the unreadable pins.
func (s sites) awaitLosses(want string) {
	s.t.Helper()
	s.until("the zone losses "+want, func() error {
		return s.Use(s.Follower(), time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
			repair, err := via.Repair(ctx)
			var got []string
			for _, z := range repair.Zones {
				if safe := z.WritesContinue && z.UnreadablePins != nil && *z.UnreadablePins == 0; safe != z.Expendable || safe != (z.Remedy == "") {
					s.t.Errorf("inconsistent: %+v", z)
				}
				if z.UnreadablePins != nil {
					got = append(got, fmt.Sprintf("%s:%s,%d", strings.TrimPrefix(z.Zone, "zone="), map[bool]string{true: "yes", false: "no"}[z.WritesContinue], *z.UnreadablePins))
				}
			}
			if strings.Join(got, " ") != want {
				return fmt.Errorf("got %q, %v", got, err)
			}
			return nil
		})
	})
}

// awaitAlerts waits for exactly these alerts, each as NAME/SUBJECT.
func (s sites) awaitAlerts(want ...string) {
	s.t.Helper()
	s.until(fmt.Sprint("the alerts ", want), func() error {
		var got []string
		for _, alert := range s.Leader().proc.Load().daemon.Cluster().Alerts() {
			got = append(got, alert.Name+"/"+alert.Subject)
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("got %q", got)
		}
		return nil
	})
}

// awaitVotes waits for the numbers of voters in the zones that have any, in ascending order.
func (s sites) awaitVotes(want ...int) {
	s.t.Helper()
	s.until(fmt.Sprint("the voters ", want), func() error {
		votes := map[byte]int{}
		for _, p := range s.voters() {
			votes[s.letters[p.number]]++
		}
		if !slices.Equal(slices.Sorted(maps.Values(votes)), want) {
			return fmt.Errorf("got %v", votes)
		}
		return nil
	})
}

func (s sites) awaitCopiesOn(p *Peer, pins int, want bool) {
	s.t.Helper()
	s.until(fmt.Sprintf("copies on %s: %t", p.Name, want), func() error {
		for n := range pins {
			if have := s.Allocations(n); len(have) != 2 || slices.Contains(have, p.ID) != want {
				return fmt.Errorf("pin %d is on %v", n, have)
			}
		}
		return nil
	})
}

func TestOffSiteCopiesReturn(t *testing.T) {
	simulateSites(t, "aab", 3, func(s sites) {
		offSite := s.Peers()[2]
		kinds := []api.PinOptions{{}, {Require: []string{"disk=ssd"}}, {Avoid: []string{"disk=hdd"}}, {SpreadBy: []string{"zone"}}, {}}
		for n, options := range kinds[:4] {
			s.Pin(s.Leader(), n, options)
		}
		time.Sleep(time.Minute)
		offSite.Crash(0)
		s.awaitCopiesOn(offSite, 4, false)
		s.Pin(s.Leader(), 4, kinds[4])
		time.Sleep(time.Minute)
		s.Start(offSite)
		s.awaitCopiesOn(offSite, len(kinds), true)
		s.awaitLosses("a:no,0 b:yes,0")
		s.awaitAlerts()
	})
}

func TestCopiesSpreadOverANewZone(t *testing.T) {
	simulateSites(t, "aab", 2, func(s sites) {
		s.Pin(s.Leader(), 0, api.PinOptions{})
		s.Pin(s.Leader(), 1, replicas(1, 1))
		s.Pin(s.Leader(), 2, api.PinOptions{Require: []string{"zone=a"}})
		time.Sleep(time.Minute)
		s.awaitLosses("")
		added := s.Join()
		s.awaitAlerts("spread/pins")
		s.awaitLosses("a:no,3 b:yes,0") // the new copy is allocated, but not complete
		s.awaitCopiesOn(added, 1, true)
		s.awaitLosses("a:no,2 b:yes,0")
		s.awaitAlerts()
		time.Sleep(5 * time.Second)
		if got := s.get("/health/check"); !strings.HasPrefix(got, `{"status":"healthy"`) || !strings.Contains(got, "needs three sites") {
			t.Errorf("the verdict is %s", got)
		}
		if want := `holdfast_zone_loss_unreadable_pins{domain="zone=a"} 2`; !strings.Contains(s.get("/metrics"), want) {
			t.Errorf("the metrics lack %s", want)
		}
		s.Pin(s.Leader(), 3, api.PinOptions{UserAllocations: []peer.ID{s.Peers()[0].ID, s.Peers()[1].ID}})
		time.Sleep(5 * time.Minute)
		s.awaitLosses("a:no,3 b:yes,0")
		if got := s.get("/health/check"); !strings.Contains(got, "named with --allocations, all in this zone: 1") {
			t.Errorf("the verdict is %s", got)
		}
	})
}

func TestStripesAreAnAlertWhileTheySpread(t *testing.T) {
	slow.Test(t)
	simulateSites(t, "aaabc", 3, func(s sites) {
		stripedDAG{s.newMovedDAG()}.warningOf("pin", askFor("2+1"))
		time.Sleep(2 * time.Minute)
		s.awaitAlerts()
		s.Join()
		s.Join()
		s.slowWrites(time.Minute)
		time.Sleep(2 * time.Minute) // the root has moved
		if got := s.get("/health/check"); !strings.Contains(got, `"name":"spread"`) || !strings.Contains(got, "Copies are moving") {
			t.Errorf("the verdict is %s", got)
		}
		s.slowWrites(0)
		s.awaitLosses("a:yes,0 b:yes,0 c:yes,0")
		s.awaitAlerts()
	})
}

func TestZoneLossCountsEachFormOnce(t *testing.T) {
	slow.Test(t)
	for name, test := range map[string]struct {
		options api.PinOptions
		want    string
	}{
		"shards":             {api.PinOptions{Shard: true}, "a:yes,0 b:yes,0 c:yes,0"},
		"shards in one zone": {api.PinOptions{Shard: true, Require: []string{"zone=a"}}, "a:yes,1 b:yes,0 c:yes,0"},
		"2+1":                {askFor("2+1"), "a:yes,0 b:yes,0 c:yes,0"},
		"3+1":                {askFor("3+1"), "a:yes,1 b:yes,0 c:yes,0"},
		"every peer":         {replicas(-1, -1), "a:yes,0 b:yes,0 c:yes,0"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 4, Configure: taggedInTurn("zone", "aabc")}, func(c *Cluster) {
				c.WaitAllUp()
				stripedDAG{c.newMovedDAG()}.warningOf("pin", test.options)
				time.Sleep(time.Minute)
				sites{c, "aabc"}.awaitLosses(test.want)
			})
		})
	}
}

func TestVotersFollowZones(t *testing.T) {
	slow.Test(t)
	simulateSites(t, "aaabbbccc", 6, func(s sites) {
		s.awaitVotes(2, 3)
		for range 3 {
			s.Join()
		}
		for zone := range slices.Chunk(s.Peers(), 3) {
			s.awaitVotes(1, 2, 2)
			s.awaitLosses("a:yes,0 b:yes,0 c:yes,0")
			for _, p := range zone {
				p.Crash(0)
			}
			s.awaitVotes(2, 3)
			s.Start(zone...)
		}
		s.awaitVotes(1, 2, 2)
	})
}

func TestRolesOutrankZones(t *testing.T) {
	simulateSites(t, "aaabc", 5, func(s sites) {
		s.awaitVotes(1, 1, 1)
		last := s.Peers()[4]
		s.must(s.setRole(last, api.RoleLearner))
		time.Sleep(time.Minute)
		s.awaitVotes(1, 2)
		s.awaitAlerts("spread/voters")
		s.awaitLosses("a:no,0 b:yes,0 c:yes,0")
		s.must(s.setRole(last, api.RoleAuto))
		s.awaitAlerts()
		s.awaitVotes(1, 1, 1)
	})
}

func TestRemovalBelowTheDefaultMinimum(t *testing.T) {
	simulateSites(t, "aaa", 2, func(s sites) {
		leaving := s.Follower()
		if warnings := s.get("/peers/" + leaving.ID.String() + "/removal-warnings"); !strings.Contains(warnings, "replication.min is 2") {
			t.Errorf("the warnings are %s", warnings)
		}
		s.must(s.Use(s.Leader(), time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
			return via.RemovePeer(ctx, api.RemoveRequest{Peer: leaving.ID})
		}))
		leaving.removed = true
		leaving.Stop()
		s.awaitAlerts("too_few_peers/")
		s.Join()
		s.awaitAlerts()
	})
}
