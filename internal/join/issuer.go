package join

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Issuer has the cluster remember credentials by which it admits new peers.
type Issuer struct {
	Cluster Credentials
	Pinset  Pinset
	Info    datadir.ClusterInfo // of this peer
	Logger  *slog.Logger
}

// Credentials is the cluster as it remembers credentials.
type Credentials interface {
	CreateToken(context.Context, api.TokenRequest) error
}

// Pinset is where the cluster and its members are read from.
type Pinset interface {
	ClusterID() string // "": it is not founded yet
	Members() ([]api.Member, error)
	Member(peer.ID) (api.Member, bool, error)
	Changed() <-chan struct{}
}

// TokenAnswer is a join token and when it ends.
type TokenAnswer struct {
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
}

// CreateToken makes a join token that is valid for a time.
func (i Issuer) CreateToken(ctx context.Context, ttl time.Duration) (TokenAnswer, error) {
	if ttl <= 0 || ttl > maxTokenTTL {
		return TokenAnswer{}, api.Errorf(api.CodeInvalid, "a join token lives between a moment and %s, not %s", maxTokenTTL, ttl)
	}
	if err := i.waitFounded(ctx); err != nil {
		return TokenAnswer{}, err
	}
	members, err := i.Pinset.Members()
	if err != nil {
		return TokenAnswer{}, err
	}
	info := i.Info
	info.ID = i.Pinset.ClusterID()
	token, hash := newToken(info, members, time.Now().Add(ttl))
	if err := i.Cluster.CreateToken(ctx, api.TokenRequest{Hash: hash, ExpiresAt: token.Expires}); err != nil {
		return TokenAnswer{}, err
	}
	return TokenAnswer{Token: token.String(), Expires: token.Expires}, nil
}

// waitFounded waits until the pinset knows its cluster and members: a moment
// after the first start of a new cluster's first peer.
func (i Issuer) waitFounded(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, foundTimeout)
	defer cancel()
	for {
		changed := i.Pinset.Changed()
		if i.Pinset.ClusterID() != "" {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return api.Errorf(api.CodeNoLeader, "the cluster has not been founded yet: it has had no leader so far")
		}
	}
}

const foundTimeout = 10 * time.Second

const maxTokenTTL = 30 * 24 * time.Hour

// KeepCredential makes the cluster remember the deployment's join credential,
// and does nothing afterwards. Only the founder is asked to: its log is the
// cluster's from the first entry.
func (i Issuer) KeepCredential(ctx context.Context, secret Secret) error {
	hash := sha256.Sum256([]byte(secret.credential()))
	for again := backoff.New(enterFirstPause, enterLastPause); i.waitFounded(ctx) != nil; {
		if !again.Wait(ctx) {
			return nil
		}
	}
	for again := backoff.New(enterFirstPause, enterLastPause); ; {
		err := i.Cluster.CreateToken(ctx, api.TokenRequest{Hash: hash, ExpiresAt: never, Reusable: true})
		if err == nil || api.CodeOf(err) == api.CodeConflict { // it is known already
			break
		}
		if !again.Wait(ctx) {
			return nil
		}
		i.Logger.Warn("the cluster does not know the deployment's credential yet, so no peer can join by it", "err", err)
	}
	<-ctx.Done()
	return nil
}

// never is the last second that all formats can hold.
var never = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
