package state

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/audit"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// DigestFormat identifies what a digest covers. A release that changes the digest of any existing
// pinset must raise it.
const DigestFormat uint32 = 1

// sampleSteps are the distances between sampled log indexes. A pinset remembers its digest at
// the last multiple of each, so two replicas share a sample unless they are very far apart.
var sampleSteps = [...]uint64{8, 64, 512, 4096, 32768}

// digest is a checksum of the pinset that Apply updates with each change. It is a sum of
// hashes, so it depends on the content alone and not on the order of the changes.
type digest struct {
	// known is false until ComputeDigest has read the pins that were there when the database
	// was opened. Until then pins holds only the changes since.
	known   bool
	pins    uint64
	cluster uint64 // hash of the command version, members and tokens
	tenancy uint64 // checksum of claims, namespaces, usage, API tokens, events and audit log
	samples [len(sampleSteps)]sample
}

// sample is the digest at a log index. Index 0 means that there is none.
type sample struct{ index, sum uint64 }

func (d *digest) sum() uint64 { return d.pins + d.cluster + d.tenancy }

// tenancySum returns the checksum of the claims, namespaces, usage, API tokens and audit log. It is
// 0 if there never were any.
func tenancySum(meta *statepb.Meta) uint64 { return meta.RecordSum + meta.AuditSum + meta.AuditFloor }

// sample records the current digest at the sampled indexes from applied to next-1, over which it
// did not change. Call it before an Apply changes the digest.
func (d *digest) sample(applied, next uint64) {
	for i, step := range sampleSteps {
		if index := (next - 1) / step * step; d.known && index >= applied {
			d.samples[i] = sample{index, d.sum()}
		}
	}
}

// storedDigest is the value of layout.KeyDigest. It is valid only if Applied is the
// database's applied index: releases without a digest apply entries and leave it as it is.
type storedDigest struct {
	Format        uint32
	Applied, Pins uint64
	Samples       [len(sampleSteps)]struct{ Index, Sum uint64 }
}

// store writes the digest as a storedDigest, if it is known.
func (d *digest) store(w pebble.Writer, applied uint64) error {
	if !d.known {
		return nil
	}
	value := binary.BigEndian.AppendUint32(make([]byte, 0, 128), DigestFormat)
	value = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(value, applied), d.pins)
	for _, s := range d.samples {
		value = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(value, s.index), s.sum)
	}
	return w.Set(layout.KeyDigest, value, pebble.NoSync)
}

// loadDigest reads the stored checksum of the pinset into g.digest. The members and join tokens
// must already be loaded.
func (g *generation) loadDigest() error {
	value, _, err := layout.Get(g.db, layout.KeyDigest)
	if err != nil {
		return err
	}
	g.digest = digest{known: g.meta.Pins == 0, cluster: clusterSum(layout.EnabledVersion(g.meta), g.members, g.tokens),
		tenancy: tenancySum(g.meta)}
	var stored storedDigest
	_, err = binary.Decode(value, binary.BigEndian, &stored)
	if err == nil && stored.Format == DigestFormat && stored.Applied == g.meta.Applied {
		g.digest.known, g.digest.pins = true, stored.Pins
		for i, s := range stored.Samples {
			g.digest.samples[i] = sample{s.Index, s.Sum}
		}
	}
	return nil
}

// clusterSum hashes the enabled command version, the member IDs with their draining flags, and the
// join token hashes, all of which affect the outcome of later commands.
func clusterSum(version uint32, members map[peer.ID]api.Member, tokens map[[32]byte]token) uint64 {
	sum := xxhash.Sum64(binary.BigEndian.AppendUint32([]byte{layout.PrefixMeta}, version))
	for id, member := range members {
		key := layout.MemberKey(id)
		if member.Draining {
			key = append(key, 1)
		}
		sum += xxhash.Sum64(key)
	}
	for hash := range tokens {
		sum += xxhash.Sum64(layout.TokenKey(hash))
	}
	return sum
}

// Digests returns the digest at the applied index, followed by the digests at a few earlier
// log indexes. Two pinsets that applied the same log have the same digest at the same index.
// The cost does not depend on the number of pins. The result is nil until ComputeDigest has
// run, if the pinset was last written by a release without digests.
func (r *reader) Digests() []api.PinsetDigest {
	g := r.databases.current()
	g.mu.RLock()
	defer g.mu.RUnlock()
	if !g.digest.known {
		return nil
	}
	out := []api.PinsetDigest{{First: g.meta.Applied, Last: g.meta.Applied, Sum: g.digest.sum()}}
	for _, sample := range g.digest.samples {
		if sample.index > 0 && sample.index != out[len(out)-1].First {
			out = append(out, api.PinsetDigest{First: sample.index, Last: sample.index, Sum: sample.sum})
		}
	}
	return out
}

// ComputeDigest reads all pins to compute the pinset's checksum (see Digests), unless it is already
// known. Apply continues while it reads.
func (p *Pinset) ComputeDigest(ctx context.Context) error {
	if p.Digests() != nil {
		return nil
	}
	read, missing, err := p.missingSum(ctx)
	if err != nil {
		return fmt.Errorf("compute the digest of the pinset: %w", err)
	}
	p.writer.Lock()
	defer p.writer.Unlock()
	g, err := p.acquire()
	if err != nil {
		return err
	}
	defer p.release(g)
	if g != read || g.digest.known || p.failed != nil {
		return p.failed
	}
	g.mu.Lock()
	g.digest.known = true
	g.digest.pins += missing
	g.mu.Unlock()
	return errors.Join(g.digest.store(g.db, g.meta.Applied), g.fence.Err())
}

// missingSum returns what must be added to the digest of the generation g to make it cover all pins.
func (p *Pinset) missingSum(ctx context.Context) (g *generation, missing uint64, err error) {
	p.writer.Lock()
	if g, err = p.acquire(); err != nil {
		p.writer.Unlock()
		return nil, 0, err
	}
	snapshot, counted := g.db.NewSnapshot(), g.digest.pins
	p.writer.Unlock()
	defer p.release(g)
	defer snapshot.Close()
	total, err := audit.SumPins(snapshot, *g.peers.Load(), p.stopCheck(ctx))
	return g, total - counted, err
}
