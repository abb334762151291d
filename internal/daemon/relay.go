package daemon

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/upload"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

// The REST API finds out at run time whether uploads can be listed.
var _ restapi.UploadLister = (*upload.Service)(nil)

// relayHandler implements rpc.Relay. Calls arrive before the peer is ready.
type relayHandler struct{ *Daemon }

func (h relayHandler) checkReady() error {
	select {
	case <-h.ready:
		return nil
	default:
		return api.Errorf(api.CodeUnavailable, "not ready: this peer is starting")
	}
}

func (h relayHandler) Upload(ctx context.Context, request api.UploadRequest, body io.ReadCloser) (api.UploadResponse, error) {
	if err := h.checkReady(); err != nil {
		return api.UploadResponse{}, err
	}
	return h.uploads.ServeRelayed(ctx, request, body), nil
}

func (h relayHandler) Uploads(_ context.Context, q api.UploadQuery) ([]api.Upload, error) {
	return h.uploads.Local(q), nil
}

func (h relayHandler) History(_ context.Context, span api.HistoryRange) ([]api.Sample, error) {
	if err := h.checkReady(); err != nil {
		return nil, err
	}
	return h.overview.Recorded(span)
}

func (h relayHandler) Logout(ctx context.Context, session string) error {
	if h.auth != nil {
		h.auth.Policy().Logout(ctx, session)
	}
	return nil
}

// logoutTimeout is how long a logout waits for the other peers.
const logoutTimeout = 2 * time.Second

// logOutOthers ends a session of the dashboard on the other members that can be reached.
func (h relayHandler) logOutOthers(ctx context.Context, session string) {
	if h.checkReady() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), logoutTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for _, id := range h.members() {
		if id == h.ID() {
			continue
		}
		calls.Go(func() {
			if err := h.remote.Logout(ctx, id, session); err != nil {
				h.logger.Debug("cannot tell a peer about a logout", "peer", id, "err", err)
			}
		})
	}
	calls.Wait()
}
