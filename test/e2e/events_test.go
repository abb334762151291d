//go:build e2e

package e2e

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// pinInline pins count CIDs that contain their content, from the number first on, and returns those that the
// cluster acknowledged.
func pinInline(ctx context.Context, c *client.Client, first, count int) (acknowledged []api.Cid, _ error) {
	lines := func(yield func(api.BulkLine) bool) {
		for i := first; i < first+count; i++ {
			hash, _ := multihash.Encode(binary.BigEndian.AppendUint64(nil, uint64(i)), multihash.IDENTITY) // never fails
			if !yield(api.BulkLine{Line: i + 1, Cid: api.NewCid(cid.NewCidV1(cid.Raw, hash))}) {
				return
			}
		}
	}
	for result, err := range c.Bulk(ctx, lines, "") {
		if err != nil || result.Err != nil {
			return nil, fmt.Errorf("bulk write: %v, %v", err, result.Err)
		}
		pin, err := result.Pin()
		if err != nil {
			return nil, err
		}
		acknowledged = append(acknowledged, pin.Cid)
	}
	return acknowledged, nil
}

// INV-AWAITED: a subscriber on the leader gets one pin.pinned event for each pin, although the
// leader is killed while pins are being accepted and completed. The old leader later serves the same events.
func TestEventsAcrossLeaderKill(t *testing.T) {
	t.Parallel()
	pins, early := sized(2000, 10_000), sized(1200, 6000)
	c := newCluster(t, 3, nil)
	leader := c.leader()
	addrs := []string{loopback(leader.ports.rest)}
	for _, p := range c.peers {
		if p != leader {
			addrs = append(addrs, loopback(p.ports.rest))
		}
	}
	subscriber, err := client.New(client.Config{Addrs: addrs})
	if err != nil {
		t.Fatal(err)
	}
	writer := subscriber.In(api.DefaultNamespace)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	var acknowledged []api.Cid
	write := func(first, count int) {
		more, err := pinInline(ctx, writer, first, count)
		if acknowledged = append(acknowledged, more...); err != nil {
			t.Fatal(err)
		}
	}
	var ids []string
	connections, down, counts := 0, false, map[api.EventType]map[api.Cid]int{api.EventPinAccepted: {}, api.EventPinPinned: {}}
	connected := func(api.EventID) {
		if connections++; connections == 1 {
			write(0, early)
			leader.kill()
			write(early, pins-early)
		}
	}
	for event, err := range subscriber.Events(ctx, api.EventQuery{}, client.EventOptions{Connected: connected}) {
		if err != nil {
			t.Fatalf("after %d pin.pinned events: %v", len(counts[api.EventPinPinned]), err)
		}
		if ids = append(ids, event.ID.String()); counts[event.Type] != nil {
			counts[event.Type][event.Cid]++
		}
		if down = down || event.Peer == leader.id && event.State == api.PeerDown; down && len(counts[api.EventPinPinned]) == pins {
			break
		}
	}
	if len(acknowledged) != pins || connections < 2 || !slices.IsSorted(ids) {
		t.Errorf("%d pins were acknowledged, the subscriber connected %d times, and events are in order: %t",
			len(acknowledged), connections, slices.IsSorted(ids))
	}
	for _, id := range acknowledged {
		if accepted, pinned := counts[api.EventPinAccepted][id], counts[api.EventPinPinned][id]; accepted != 1 || pinned != 1 {
			t.Fatalf("%s has %d pin.accepted and %d pin.pinned events", id, accepted, pinned)
		}
	}
	wantAllPinned(ctx, t, writer, pins)

	leader.startReady()
	out := leader.mustCtl(time.Minute, "events", "--after", ids[0], "--limit", fmt.Sprint(len(ids)-1))
	for i, line := range slices.Collect(strings.Lines(out)) {
		if !strings.HasPrefix(line, ids[i+1]) {
			t.Fatalf("event %d on the restarted peer is %s, want %s", i+1, line, ids[i+1])
		}
	}
}

// wantAllPinned counts, by the holders' statuses, the pins that have a complete replica.
func wantAllPinned(ctx context.Context, t *testing.T, c *client.Client, want int) {
	t.Helper()
	complete := 0
	for _, err := range c.StatusAll(ctx, api.StatusQuery{Filter: api.StatusPinned}) {
		if complete++; err != nil {
			t.Fatal(err)
		}
	}
	if complete != want {
		t.Errorf("%d pins have a complete replica, want %d", complete, want)
	}
}
