package model

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// canaryNamespace has small files that show whether writes work. It exists only during a step.
const canaryNamespace = "canary"

const (
	// failoverTime is how long writes may fail after a fault that leaves a majority. It allows for several
	// elections with the simulation's heartbeat timeout of 2 s.
	failoverTime = 45 * time.Second
	// canaryTimeout limits one write.
	canaryTimeout = 10 * time.Second
)

// addCanary tries once to add a new file through a peer. Unlike send, it ends no fault.
func (r *run) addCanary(via Peer, options api.PinOptions) (api.AddedOutput, error) {
	return r.addCanaryFile(via, options, fmt.Append(nil, "canary ", r.rng.Uint64()))
}

func (r *run) addCanaryFile(via Peer, options api.PinOptions, file []byte) (added api.AddedOutput, _ error) {
	ctx, cancel := context.WithTimeout(context.Background(), canaryTimeout)
	defer cancel()
	c := r.restAt(r.driver.Endpoint(via), Step{})
	if _, err := c.CreateNamespace(ctx, canaryNamespace, api.NamespaceChange{}); err != nil && api.CodeOf(err) != api.CodeConflict {
		return added, err
	}
	body, contentType := form(file)
	err := c.In(canaryNamespace).Add(ctx, body, contentType, r.canaryParams(options), func(out api.AddedOutput) error { added = out; return nil })
	return added, err
}

func (r *run) canaryParams(options api.PinOptions) api.AddParams {
	params := api.NewAddParams()
	params.PinOptions, params.Chunker = options, fmt.Sprint("size-", r.ChunkBytes)
	return params
}

// canary is a stored file that shares no block with the pool.
type canary struct {
	root api.Cid
	file []byte
}

func (r *run) randomFile(chunks int) []byte {
	file := make([]byte, 0, chunks*r.ChunkBytes)
	for len(file) < cap(file) {
		file = binary.LittleEndian.AppendUint64(file, r.rng.Uint64())
	}
	return file
}

// copiesOn asks for a copy on each of the peers, or without any for the default.
func copiesOn(peers ...Peer) api.PinOptions {
	options := api.PinOptions{ReplicationFactorMin: min(len(peers), defaultCopies), ReplicationFactorMax: len(peers)}
	for _, p := range peers {
		options.Prefer = append(options.Prefer, p.ID)
	}
	return options
}

// storeCanary repeats the add of a new file until it is accepted. If holders are named, it goes through the first, so
// that no other peer has its blocks.
func (r *run) storeCanary(chunks int, holders ...Peer) canary {
	c, via, options := canary{file: r.randomFile(chunks)}, r.live, copiesOn(holders...)
	if len(holders) > 0 {
		via = holders[:1]
	}
	r.await(func() *Failure {
		added, err := r.addCanaryFile(oneOf(r.rng, via...), options, c.file)
		if c.root = added.Cid; err != nil {
			return r.failure(Unavailable, claimID{}, "an add of %d bytes fails: %v", len(c.file), err)
		}
		return nil
	})
	return c
}

func (r *run) readCanary(c canary) {
	r.await(func() *Failure {
		var data []byte
		err := attempt(func(ctx context.Context) (err error) {
			data, err = readAll(r.admin(canaryNamespace).ReadFile(ctx, c.root.String(), 0, 0))
			return err
		})
		if err != nil || !bytes.Equal(data, c.file) {
			return r.failure(Unreadable, claimID{}, "the acknowledged file %s cannot be read: %v", c.root, err)
		}
		return nil
	})
}

func (r *run) unpinCanaries(canaries []canary) {
	for _, c := range canaries {
		r.insist(func(ctx context.Context) error { return absent(ignore(r.admin(canaryNamespace).Unpin(ctx, c.root))) })
	}
}

// awaitCopies waits until a pin is complete on as many live peers as the default replication asks for.
func (r *run) awaitCopies(namespace string, root api.Cid) {
	r.awaitCopiesOf(namespace, root, defaultCopies)
}

func (r *run) awaitCopiesOf(namespace string, root api.Cid, want int) {
	r.await(func() *Failure {
		info := ask(r, func(ctx context.Context) (api.GlobalPinInfo, error) {
			return r.reader(namespace).Status(ctx, root, false)
		})
		if r.completeCopies(info) < want {
			return r.failure(Unrepaired, claimID{}, "%s lacks copies: %s", root, must(json.Marshal(info.PeerMap)))
		}
		return nil
	})
}

func (r *run) completeCopies(info api.GlobalPinInfo) (n int) {
	for _, p := range r.live {
		if info.PeerMap[p.ID.String()].Status == api.StatusPinned {
			n++
		}
	}
	return n
}

// awaitWrites returns the last error if no add through a peer succeeds within failoverTime.
func (r *run) awaitWrites(via Peer) error {
	for began := time.Now(); ; time.Sleep(time.Second) {
		_, err := r.addCanary(via, api.PinOptions{})
		if r.notef("  add through peer%d: %v", via.Number, err); err == nil || time.Since(began) > failoverTime {
			return err
		}
	}
}

func (r *run) removeCanaries() { r.removeNamespace(canaryNamespace) }
