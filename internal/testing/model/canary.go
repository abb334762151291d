package model

import (
	"context"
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
func (r *run) addCanary(via Peer, options api.PinOptions) (added api.AddedOutput, _ error) {
	ctx, cancel := context.WithTimeout(context.Background(), canaryTimeout)
	defer cancel()
	c := r.restAt(r.driver.Endpoint(via), Step{})
	if _, err := c.CreateNamespace(ctx, canaryNamespace, api.NamespaceChange{}); err != nil && api.CodeOf(err) != api.CodeConflict {
		return added, err
	}
	params := api.NewAddParams()
	params.PinOptions = options
	body, contentType := form(fmt.Append(nil, "canary ", r.rng.Uint64()))
	err := c.In(canaryNamespace).Add(ctx, body, contentType, params, func(out api.AddedOutput) error { added = out; return nil })
	return added, err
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
