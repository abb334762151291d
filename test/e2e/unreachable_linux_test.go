//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

func leaderAndFollowers(t *testing.T, d *fixture.Deployment) (leader *fixture.Peer, followers []*fixture.Peer) {
	t.Helper()
	eventually(t, time.Minute, "one leader", func(ctx context.Context) error {
		followers = nil
		for _, p := range d.Peers {
			if id, err := p.REST.ID(ctx); err == nil && id.Role == "leader" {
				leader = p
			} else {
				followers = append(followers, p)
			}
		}
		if len(followers) != 2 {
			return fmt.Errorf("%d followers", len(followers))
		}
		return nil
	})
	return leader, followers
}

// writeAround makes writes of each kind that prefer a lost peer. A dead connection outlasts their limit.
func writeAround(t *testing.T, through, lost *fixture.Peer) {
	add := "timeout 25 cluster-ctl add --allocations " + lost.ID.String()
	var writes sync.WaitGroup
	defer writes.Wait()
	for what, script := range map[string]string{
		"a small add":               "echo a >a; " + add + " a",
		"a large add":               "seq 2500000 >b; " + add + " b",
		"a small add with one copy": "echo c >c; " + add + " --replication-min 1 --replication-max 1 c",
		"a large add with one copy": "seq 2 400000 >d; " + add + " --replication-min 1 --replication-max 1 d",
		"an add without a pin":      "echo e >e; " + add + " --no-pin e",
		"block put":                 "for i in $(seq 8); do echo $i >f$i; done; timeout 25 " + localIPFS + " block put --pin f?",
		"pin add":                   "for i in $(seq 8); do echo g$i >g$i; done; timeout 25 " + localIPFS + " pin add $(" + localIPFS + " block put g?)",
	} {
		writes.Go(func() {
			began := time.Now()
			checkScript(t, what, through.Machine, script)
			t.Logf("%s took %.1f s", what, time.Since(began).Seconds())
		})
	}
}

// awaitHealthText waits until a peer's health check fails with a text.
func awaitHealthText(t *testing.T, p *fixture.Peer, text string) {
	t.Helper()
	eventually(t, 40*time.Second, "the health check says "+text, func(ctx context.Context) error {
		if out, err := p.Try(ctx, "cluster-ctl", "health", "check"); err == nil || !strings.Contains(out, text) {
			pause(ctx, 500*time.Millisecond)
			return fmt.Errorf("%s (%v)", out, err)
		}
		return nil
	})
}

func TestFrozenDestinationIsReplaced(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			frozen, followers := leaderAndFollowers(t, deploy(t, "CLUSTER_REPLICATION_MIN=2"))
			if role == "follower" {
				frozen = followers[1]
			}
			frozen.Signal(syscall.SIGSTOP)
			writeAround(t, followers[0], frozen)
		})
	}
}

func TestCutLinkBetweenFollowers(t *testing.T) {
	t.Parallel()
	d := deploy(t, "CLUSTER_REPLICATION_MIN=2")
	_, followers := leaderAndFollowers(t, d)
	followers[0].CutFrom(followers[1].Machine)
	writeAround(t, followers[0], followers[1])
}

// Pins with one replica succeed before and after the cut is known, also those that the far peer already has.
func TestCutLinkIsReported(t *testing.T) {
	t.Parallel()
	d := deploy(t, "CLUSTER_REPLICATION_MAX=1")
	leader, followers := leaderAndFollowers(t, d)
	near, far := followers[0], followers[1]
	held := near.Shell("echo held >held; cluster-ctl add -Q --allocations " + far.ID.String() + " held")
	pin := func(prefix, ipfs string) {
		near.Shell("for i in $(seq 20); do echo " + prefix + "$i >f$i; done; timeout 25 " + ipfs + " pin add $(" + localIPFS + " block put f*) " + held)
	}
	near.CutFrom(far.Machine)
	pin("before", "ipfs --api /ip4/127.0.0.1/tcp/9095 --api-auth bearer:"+d.Alice.Token)
	awaitHealthText(t, leader, "cannot reach "+far.Name)
	pin("after", localIPFS)
}
