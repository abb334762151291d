package join

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// maxRotations bounds the record, the keys that a listener tries, and the expired credentials of a
// deployment in the table of join tokens.
const maxRotations = 500

// Rotator replaces the cluster secret on the leader. See docs/internals/decisions/trust.md.
type Rotator struct {
	Secrets    *Secrets
	Cluster    Credentials
	Barrier    func(context.Context) error
	Members    func() ([]api.Member, error)
	Receivers  func() []peer.ID // the peers in the Raft configuration
	View       func(peer.ID) (api.PeerView, bool)
	Wall       func() time.Time
	Deployment bool // this peer was started with CLUSTER_SECRET
	// DerivedKeys returns api.SecretStatus.DerivedKeys.
	DerivedKeys func(context.Context) ([]string, error)
}

// Bindings returns the operations on the secret.
func (r Rotator) Bindings() []operation.Binding {
	return []operation.Binding{
		ops.SecretStatus.Bind(operation.NoRequest(r.status)),
		ops.RotateSecret.Bind(func(ctx context.Context, req ops.RotateRequest) (api.SecretStatus, error) {
			if err := r.rotate(ctx, string(req.Deployment), operation.RequestID(ctx)); err != nil {
				return api.SecretStatus{}, err
			}
			return r.status(ctx)
		}),
	}
}

func (r Rotator) nextSecret(given string) (Secret, error) {
	switch {
	case given != "":
		return ParseSecret(given)
	case r.Deployment:
		return Secret{}, api.Errorf(api.CodeInvalid, "this cluster's peers join with CLUSTER_SECRET, so you must choose its new value: "+
			"run 'openssl rand -hex 32 > FILE', and then 'cluster-ctl secret rotate --file FILE'")
	}
	return NewSecret(), nil
}

// rotate takes effect with its last write. The credential that it registers before admits nobody until then.
func (r Rotator) rotate(ctx context.Context, given, request string) error {
	next, err := r.nextSecret(given)
	if err == nil {
		err = r.Barrier(ctx)
	}
	if err != nil {
		return err
	}
	entry, keys, err := r.Secrets.confirmed(ctx)
	switch at := indexOf(keys, next.swarmKey()); {
	case err != nil:
		return err
	case request != "" && request == string(entry.Value.Request) && (given == "" || at == len(keys)-1):
		return nil
	case at == len(keys)-1:
		return api.Errorf(api.CodeConflict, "that is already the cluster's secret; to replace it, generate another with 'openssl rand -hex 32'")
	case at >= 0:
		return api.Errorf(api.CodeConflict, "the cluster has had that secret before; generate another with 'openssl rand -hex 32'")
	case len(keys) > maxRotations:
		return api.Errorf(api.CodeTooLarge, "the secret has been replaced %d times, which is the limit; move the pinset to a new cluster", maxRotations)
	}
	if err := r.checkReceivers(); err != nil {
		return err
	}
	entry.Value = rotation{At: r.Wall().UTC().Truncate(time.Second), Request: []byte(request)}
	if given != "" {
		hash := sha256.Sum256([]byte(next.credential()))
		err := r.Cluster.CreateToken(ctx, api.TokenRequest{Hash: hash, ExpiresAt: never, Reusable: true})
		if err != nil && !errors.Is(err, api.ErrConflict) { // an earlier attempt may have registered it
			return err
		}
		entry.Value.Credential = hash[:]
	}
	return r.Secrets.store().PutSecret(ctx, entry, append(slices.Concat(keys...), next.swarmKey()...))
}

// checkReceivers fails while a removal is unfinished: the peer has left the member list, but still receives
// the log. A join changes the member list first, so that is read last.
func (r Rotator) checkReceivers() error {
	receivers := r.Receivers()
	members, err := r.Members()
	if err != nil {
		return err
	}
	for _, id := range receivers {
		if !slices.ContainsFunc(members, func(m api.Member) bool { return m.ID == id }) {
			return api.Errorf(api.CodeConflict, "the removal of %s is unfinished, so it would receive the new secret; "+
				"run 'cluster-ctl peers rm %[1]s' first", id)
		}
	}
	return nil
}

func (r Rotator) status(ctx context.Context) (status api.SecretStatus, err error) {
	if err := r.Barrier(ctx); err != nil {
		return status, err
	}
	entry, keys, err := r.Secrets.confirmed(ctx)
	if err != nil {
		return status, err
	}
	members, err := r.Members()
	if err != nil {
		return status, err
	}
	status.Rotations, status.Rotated = len(keys)-1, entry.Value.At
	for _, m := range members {
		view, known := r.View(m.ID)
		current := view.Report.Secret == reportedID(keys[len(keys)-1])
		if view.Report.Secret == "" { // an earlier release only counts
			current = view.Report.Rotations >= status.Rotations
		}
		status.Peers = append(status.Peers, api.PeerSecret{Peer: m.ID, Name: m.Name, Up: known && (view.State == api.PeerUp || view.State == api.PeerNodeDown),
			Current: current, SwarmKey: view.Report.SwarmKey})
	}
	slices.SortStableFunc(status.Peers, func(a, b api.PeerSecret) int { return cmp.Compare(a.Name, b.Name) })
	status.DerivedKeys, err = r.DerivedKeys(ctx)
	return status, err
}

// CheckCredential refuses a join credential from before the last rotation in this peer's pinset. The
// swarm's key is not enough: a member that has missed the rotation still accepts the old one.
func (s *Secrets) CheckCredential(credential string) error {
	entry, keys, err := s.latest()
	hash := sha256.Sum256([]byte(credential))
	if err != nil || len(keys) == 1 || strings.HasSuffix(credential, Fingerprint(keys[len(keys)-1])) || bytes.Equal(hash[:], entry.Value.Credential) {
		return err
	}
	return api.Errorf(api.CodeForbidden, "the cluster secret has been replaced since this join token or CLUSTER_SECRET was made; "+
		"create another token with 'cluster-service token create', or use the new secret")
}
