package model

import (
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
)

// secretKinds has the step that replaces the cluster secret. The later steps show that peers still join and
// that tokens still work.
func secretKinds() []kind {
	return []kind{{name: "rotate secret", feature: moves, weight: 1, routes: []string{"POST /secret/rotate"}, draw: clusterWide,
		perform: (*run).rotateSecret}}
}

// rotateSecret checks that an acknowledged rotation survives the step's fault and reaches every live peer.
func (r *run) rotateSecret(Step) {
	var rotated api.SecretStatus
	if !r.try(func(ctx context.Context) (err error) {
		rotated, err = r.admin("").RotateSecret(ctx, "")
		return err
	}) {
		return
	}
	r.heal()
	r.await(func() *Failure {
		status := ask(r, func(ctx context.Context) (api.SecretStatus, error) { return r.admin("").SecretStatus(ctx) })
		if status.Rotations < max(1, rotated.Rotations) {
			return r.failure(Surplus, claimID{}, "rotation %d was acknowledged, but the secret is that of %d", rotated.Rotations, status.Rotations)
		}
		for _, live := range r.live {
			if !slices.ContainsFunc(status.Peers, func(p api.PeerSecret) bool { return p.Peer == live.ID && p.Current }) {
				return r.failure(Surplus, claimID{}, "peer %s keeps an old secret: %+v", live.ID, status.Peers)
			}
		}
		return nil
	})
}
