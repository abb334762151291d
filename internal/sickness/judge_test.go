package sickness

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

var someTime = time.Unix(1e9, 0)

func name(i int) peer.ID { return peer.ID([]byte{'a' + byte(i)}) }

// peersWith returns peers named a, b and so on, of which the first leads.
func peersWith(n int, set func(i int, e *Evidence)) []Evidence {
	peers := make([]Evidence, n)
	for i := range peers {
		peers[i] = Evidence{Peer: name(i), Leads: i == 0}
		set(i, &peers[i])
	}
	return peers
}

func waiting(seconds ...time.Duration) []Evidence {
	return peersWith(len(seconds), func(i int, e *Evidence) { e.Vitals.DiskWait = seconds[i] * time.Second })
}

func slow(seconds ...time.Duration) []Evidence {
	return peersWith(len(seconds), func(i int, e *Evidence) {
		e.Vitals = api.Vitals{SlowWrite: seconds[i] * time.Second, DiskSlowest: seconds[i] * time.Second}
	})
}

func busy(peers []Evidence) []Evidence {
	peers[0].Busy = someTime.Add(-2 * time.Second)
	return peers
}

func stuck(seconds ...time.Duration) []Evidence {
	return peersWith(len(seconds), func(i int, e *Evidence) { e.Stuck = seconds[i] * time.Second })
}

func losing(n int, loses func(from, to int) bool) []Evidence {
	return peersWith(n, func(from int, e *Evidence) {
		for to := range n {
			if l := (api.LinkLoss{Peer: name(to)}); to != from {
				if loses(from, to) {
					l.Percent = 20
				}
				e.Vitals.Links = append(e.Vitals.Links, l)
			}
		}
	})
}

func sickOf(peers []Evidence) (text string) {
	for i, v := range Judge(peers, someTime) {
		if v.Sick != nil {
			text += string(peers[i].Peer) + ":" + string(v.Sick.Cause) + " "
		}
	}
	return text
}

func TestJudge(t *testing.T) {
	spinning := waiting(8, 0, 0)
	spinning[1].Vitals.DiskSlowest = 2 * time.Second
	second := losing(4, func(from, _ int) bool { return from < 2 })
	second[0].Last = Verdict{&api.Sickness{Cause: api.CauseSickLinks}, someTime}
	for what, c := range map[string]struct {
		peers []Evidence
		want  string
	}{
		"a short stall":             {waiting(5, 0, 0), ""},
		"a frozen disk":             {waiting(0, 6, 0), "b:disk "},
		"a lone peer":               {waiting(6), "a:disk "},
		"two of five disks":         {waiting(7, 7, 0, 0, 0), "a:disk b:disk "},
		"all disks stall":           {waiting(9, 5, 7), ""},
		"all disks hang":            {waiting(30, 31), "a:disk b:disk "},
		"slow disks":                {spinning, ""},
		"one slow disk":             {slow(2, 0, 0), "a:slow_disk "},
		"the slowest of slow disks": {slow(4, 1, 0), ""},
		"a lone slow disk":          {slow(3), ""},
		"slow under load":           {busy(slow(3, 0, 0)), ""},
		"a long wait under load":    {busy(waiting(9, 0, 0)), ""},
		"a stuck follower":          {stuck(0, 30, 2), "b:lag "},
		"all followers lag":         {stuck(0, 40, 20), ""},
		"outgoing loss":             {losing(3, func(from, _ int) bool { return from == 1 }), "b:links "},
		"incoming loss":             {losing(9, func(_, to int) bool { return to == 1 }), "b:links "},
		"two lossy peers":           {losing(5, func(from, _ int) bool { return from < 2 }), "a:links b:links "},
		"a second lossy peer":       {second, "a:links b:links "},
		"one lossy link":            {losing(3, func(from, to int) bool { return from+to == 1 }), ""},
		"loss everywhere":           {losing(5, func(int, int) bool { return true }), ""},
		"loss between all zones":    {losing(9, func(from, to int) bool { return from/3 != to/3 }), ""},
		"loss at one zone":          {losing(9, func(from, to int) bool { return from < 3 != (to < 3) }), ""},
	} {
		if got := sickOf(c.peers); got != c.want {
			t.Errorf("%s: got %q, want %q", what, got, c.want)
		}
	}
}

func TestRecovery(t *testing.T) {
	now := someTime
	var last Verdict
	for i, step := range []struct {
		after, wait time.Duration // in seconds
		stale, sick bool
	}{{0, 6, false, true}, {60, 3, false, true}, {60, 0, true, true}, {14, 0, false, true}, {1, 0, false, false}, {1, 3, false, false}} {
		peers := waiting(step.wait, 0, 0)
		peers[0].Last, peers[0].Stale, now = last, step.stale, now.Add(step.after*time.Second)
		if last = Judge(peers, now)[0]; (last.Sick != nil) != step.sick {
			t.Fatalf("step %d: %+v", i, last.Sick)
		}
	}
}

// sickRounds counts the rounds in which some peer of three is sick, while the links of the first lose packets at random.
func sickRounds(rounds int, own, others float64) (count int) {
	rng := rand.New(rand.NewPCG(1, 2))
	var windows [3][3]LossWindow
	for range rounds {
		peers := peersWith(3, func(from int, e *Evidence) {
			for _, to := range []int{(from + 1) % 3, (from + 2) % 3} {
				r, chance := Round{Sent: 20, Bytes: 1000}, others
				if from*to == 0 {
					chance = own
				}
				for range r.Sent {
					if rng.Float64() < chance {
						r.Resent++
					}
				}
				windows[from][to].Add(r)
				if percent, known := windows[from][to].Percent(); known {
					e.Vitals.Links = append(e.Vitals.Links, api.LinkLoss{Peer: name(to), Percent: percent})
				}
			}
		})
		if sickOf(peers) != "" {
			count++
		}
	}
	return count
}

func TestRandomLossForHalfAnHour(t *testing.T) {
	const rounds = 900
	if got := sickRounds(rounds, 0.2, 0); got < rounds-minLossyRounds {
		t.Errorf("a lossy peer was sick in only %d rounds", got)
	}
	for _, loss := range [][2]float64{{0.02, 0}, {0.03, 0.03}, {0.05, 0.05}, {0.08, 0.08}, {0.2, 0.2}} {
		if got := sickRounds(rounds, loss[0], loss[1]); got > 0 {
			t.Errorf("with losses of %v, a peer was sick in %d rounds", loss, got)
		}
	}
}

func TestRetransmissionsThatAreNoLoss(t *testing.T) {
	full, delayed := Round{Sent: 2000, Resent: 400, Bytes: 2 << 20}, Round{Sent: 20, Resent: 5, Needless: 5, Bytes: 900}
	edge, cut := Round{Sent: 20, Resent: 10, Bytes: 900}, Round{Sent: 2, Resent: 2}
	for what, rounds := range map[string][]Round{
		"a full link": {full, full, full, full}, "a long queue": {delayed, delayed, delayed, delayed}, "an outage": {edge, cut, cut, edge},
	} {
		var w LossWindow
		for _, r := range rounds {
			w.Add(r)
		}
		if percent, known := w.Percent(); known && percent > 0 {
			t.Errorf("%s counts as a loss of %d%%", what, percent)
		}
	}
}
