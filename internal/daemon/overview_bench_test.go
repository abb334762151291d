package daemon

import (
	"context"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/overview"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/state"
)

// stubbedPeers stands for three peers whose leader answers at once, or never if it is frozen.
type stubbedPeers struct {
	overview.Cluster
	frozen bool
}

func (stubbedPeers) Alerts() []api.Alert     { return nil }
func (stubbedPeers) Leader() (peer.ID, bool) { return listedHolder(1), true }

func (stubbedPeers) Members() []api.RaftMember {
	return []api.RaftMember{{ID: listedHolder(0), Voter: true}, {ID: listedHolder(1), Voter: true}, {ID: listedHolder(2), Voter: true}}
}

func (s stubbedPeers) Repair(ctx context.Context) (api.Repair, error) {
	if s.frozen {
		<-ctx.Done()
	}
	return api.Repair{}, ctx.Err()
}

func (s stubbedPeers) view() (out []api.PeerView) {
	for _, member := range s.Members() {
		out = append(out, api.PeerView{State: api.PeerUp, Report: api.PeerReport{Peer: member.ID, Version: "1", Wall: time.Now(), Workload: &api.Workload{}}})
	}
	return out
}

// BenchmarkOverview serves GET /overview from an on-disk pinset; -listed sets its size. A frozen
// leader is the worst case, because the overview then waits its longest for the repair progress.
func BenchmarkOverview(b *testing.B) {
	p, err := state.Open(vfs.Default, b.TempDir())
	if err != nil {
		b.Fatal(err)
	}
	defer p.Close()
	fillForListing(b, p)
	for name, peers := range map[string]stubbedPeers{"leader answers": {}, "leader frozen": {frozen: true}} {
		b.Run(name, func(b *testing.B) {
			service := overview.New(overview.Deps{Self: listedHolder(0), Cluster: peers, Pinset: p, Raft: peers, View: peers.view, Wall: time.Now})
			ctx, cancel := context.WithCancel(b.Context())
			var running sync.WaitGroup
			running.Go(func() { _ = service.Run(ctx) })
			defer running.Wait()
			defer cancel()
			server := httptest.NewServer(restapi.New(nil, nil, restapi.Config{Overview: service}))
			defer server.Close()
			var slowest time.Duration
			for b.Loop() {
				began := time.Now()
				readLines(b, server.URL+"/overview")
				slowest = max(slowest, time.Since(began))
			}
			b.ReportMetric(slowest.Seconds()*1000, "slowest-ms")
			b.ReportMetric(float64(p.Stats().Pins), "pins")
		})
	}
}
