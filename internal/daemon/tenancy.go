package daemon

import (
	"context"
	"math"
	"mime/multipart"
	"time"

	"github.com/holdfast-ipfs/holdfast/adder"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/observe/telemetry"
	"github.com/holdfast-ipfs/holdfast/state"
)

// tokenDirectory implements auth.Directory.
type tokenDirectory struct {
	*state.Pinset
	cluster *cluster.Cluster
	log     *consensus.Log
}

func (t tokenDirectory) CatchUp(ctx context.Context) error { return t.cluster.Barrier(ctx) }

func (t tokenDirectory) NoteUse(token api.Token) { t.cluster.NoteTokenUse(token) }

func (t tokenDirectory) Staleness() time.Duration { return staleness(t.log) }

// staleness returns the time since this peer last heard from a leader, or 0 on a leader.
func staleness(log *consensus.Log) time.Duration {
	if stats := log.Stats(); stats.State != "" && stats.LastContact >= 0 {
		return stats.LastContact
	}
	return math.MaxInt64 // Raft is not running, or has never heard from a leader
}

// measuredAdder is an Adder that counts in a metric the adds that a namespace's quota refuses.
type measuredAdder struct {
	*adder.Adder
	metrics *telemetry.Metrics
}

func (m measuredAdder) Add(ctx context.Context, body *multipart.Reader, params api.AddParams, emit func(api.AddedOutput) error) error {
	err := m.Adder.Add(ctx, body, params, emit)
	if api.CodeOf(err) == api.CodeOverQuota {
		m.metrics.OverQuota()
	}
	return err
}

func namespaceMetrics(pinset *state.Pinset) *telemetry.Namespaces {
	out := &telemetry.Namespaces{}
	for _, namespace := range pinset.Namespaces() {
		if namespace.Name != api.DefaultNamespace {
			out.Count++
			out.Claims += namespace.Usage.Pins
			out.Pending += namespace.Usage.Pending
			out.Bytes += namespace.Usage.Bytes
		}
	}
	return out
}
