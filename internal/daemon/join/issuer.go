package join

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// Issuer registers the credentials with which the cluster admits new peers.
type Issuer struct {
	Cluster Credentials
	Pinset  Pinset
	Self    peer.ID
	Info    datadir.ClusterInfo // this peer's record of its cluster, including the swarm secret
	Logger  *slog.Logger
	// Wall returns the time from which expiry is counted. If it is nil, the system clock is used.
	Wall func() time.Time
}

// Credentials stores join credentials in the cluster.
type Credentials interface {
	CreateToken(context.Context, api.TokenRequest) error
}

// Pinset provides the cluster's ID and members.
type Pinset interface {
	ClusterID() string // empty until the cluster is bootstrapped
	Members() ([]api.Member, error)
	Member(peer.ID) (api.Member, bool, error)
	Changed() <-chan struct{}
}

// IssuedToken is a join token and its expiry.
type IssuedToken struct {
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
}

// CreateToken creates a join token that is valid for ttl.
func (i Issuer) CreateToken(ctx context.Context, ttl time.Duration) (IssuedToken, error) {
	if ttl <= 0 || ttl > maxTokenTTL {
		return IssuedToken{}, api.Errorf(api.CodeInvalid, "the lifetime of a join token must be positive and at most %s, not %s", maxTokenTTL, ttl)
	}
	if err := i.waitBootstrapped(ctx); err != nil {
		return IssuedToken{}, err
	}
	members, err := i.Pinset.Members()
	if err != nil {
		return IssuedToken{}, err
	}
	if i.Wall == nil {
		i.Wall = time.Now
	}
	info := i.Info
	info.ID = i.Pinset.ClusterID()
	token, hash := newToken(info, tokenMembers(members, i.Self), i.Wall().Add(ttl))
	if err := i.Cluster.CreateToken(ctx, api.TokenRequest{Hash: hash, ExpiresAt: token.Expires}); err != nil {
		return IssuedToken{}, err
	}
	return IssuedToken{Token: token.String(), Expires: token.Expires}, nil
}

// maxTokenMembers keeps a token short enough for a command line. Any one member can admit a peer.
const maxTokenMembers = 16

// tokenMembers returns up to maxTokenMembers members, among them the issuer, which is known to be up.
func tokenMembers(members []api.Member, issuer peer.ID) []api.Member {
	at := slices.IndexFunc(members, func(m api.Member) bool { return m.ID == issuer })
	start := max(0, at+1-maxTokenMembers)
	return members[start:min(len(members), start+maxTokenMembers)]
}

// waitBootstrapped waits until the pinset has a cluster ID, which follows shortly after the first start.
func (i Issuer) waitBootstrapped(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, bootstrapTimeout)
	defer cancel()
	for {
		changed := i.Pinset.Changed()
		if i.Pinset.ClusterID() != "" {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return api.Errorf(api.CodeNoLeader, "the cluster is not bootstrapped yet: it has never had a leader")
		}
	}
}

const bootstrapTimeout = 10 * time.Second

const maxTokenTTL = 30 * 24 * time.Hour

// KeepCredential registers the reusable join credential that is derived from the peers' shared
// secret, retrying until that succeeds, and then waits for ctx. Only the bootstrap peer runs it.
func (i Issuer) KeepCredential(ctx context.Context, secret Secret) error {
	hash := sha256.Sum256([]byte(secret.credential()))
	for retry := backoff.New(minBackoff, maxBackoff); i.waitBootstrapped(ctx) != nil; {
		if !retry.Wait(ctx) {
			return nil
		}
	}
	for retry := backoff.New(minBackoff, maxBackoff); ; {
		err := i.Cluster.CreateToken(ctx, api.TokenRequest{Hash: hash, ExpiresAt: never, Reusable: true})
		if err == nil || api.CodeOf(err) == api.CodeConflict { // already registered
			worker.Report(ctx, nil)
			break
		}
		worker.Report(ctx, err)
		if !retry.Wait(ctx) {
			return nil
		}
		i.Logger.Warn("cannot register the deployment's join credential yet, so no peer can join with it", "err", err)
	}
	<-ctx.Done()
	return nil
}

// never is the latest time that all formats can represent.
var never = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
