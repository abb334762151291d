package upload

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// listTimeout is how long a listing waits for the other peers.
const listTimeout = 2 * time.Second

// ListUploads returns the unfinished uploads of a namespace, or of api.AllNamespaces, in order of
// expiry. It omits those on peers that do not respond, which therefore reserve no quota.
func (s *Service) ListUploads(ctx context.Context, namespace string) ([]api.Upload, error) {
	uploads, _, err := s.SurveyUploads(ctx, namespace)
	return uploads, err
}

// SurveyUploads is like ListUploads, and also returns the peers whose uploads it omits.
func (s *Service) SurveyUploads(ctx context.Context, namespace string) (uploads []api.Upload, silent []peer.ID, err error) {
	if _, err := caller.Require(ctx); err != nil {
		return nil, nil, err
	}
	q := api.UploadQuery{Namespace: namespace}
	uploads, silent = s.askOthers(ctx, q)
	uploads = append(uploads, s.Local(q)...)
	slices.SortFunc(uploads, func(a, b api.Upload) int { return cmp.Or(a.ExpiresAt.Compare(b.ExpiresAt), cmp.Compare(a.ID, b.ID)) })
	return uploads, silent, ctx.Err()
}

// Local returns the uploads on this peer that q selects.
func (s *Service) Local(q api.UploadQuery) (uploads []api.Upload) {
	for id, r := range s.store.selected(q) {
		if r.owner == s.ownerNamed(r.Namespace) && s.deps.Wall().Before(r.Expires) {
			query, _ := url.ParseQuery(r.Query) // it was checked at creation
			uploads = append(uploads, api.Upload{ID: id, Namespace: r.Namespace, Peer: s.deps.Self, Filename: query.Get("filename"),
				Size: uint64(r.Size), Offset: uint64(r.Offset), ExpiresAt: r.Expires})
		}
	}
	return uploads
}

// askOthers returns the uploads that q selects on the other members, and the members that did not say.
func (s *Service) askOthers(ctx context.Context, q api.UploadQuery) (uploads []api.Upload, silent []peer.ID) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	var calls sync.WaitGroup
	var mu sync.Mutex
	for _, id := range s.deps.Members() {
		if id == s.deps.Self {
			continue
		}
		calls.Go(func() {
			found, answered := s.ask(ctx, id, q)
			mu.Lock()
			defer mu.Unlock()
			if uploads = append(uploads, found...); !answered {
				silent = append(silent, id)
			}
		})
	}
	calls.Wait()
	return uploads, silent
}

func (s *Service) ask(ctx context.Context, id peer.ID, q api.UploadQuery) (uploads []api.Upload, answered bool) {
	// A peer that refused connections fails at once if it is still down, and may just have restarted.
	if view, _ := s.deps.View(id); view.State == api.PeerDown && !view.Refuses {
		return nil, false
	}
	uploads, err := s.deps.Remote.Uploads(ctx, id, q)
	return uploads, err == nil
}
