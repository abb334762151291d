package upload

import (
	"cmp"
	"context"
	"crypto/rand"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// lostAfter is how long the peer of an upload may be down before clients are told to start again.
const lostAfter = 2 * time.Minute

// relayedHeaders are those that a request about an existing upload needs. Credentials stay on this peer.
var relayedHeaders = []string{"Tus-Resumable", "Upload-Offset", "Upload-Length", "Content-Type"}

// newID returns an upload ID, which ends with the peer that stores the upload.
func newID(self peer.ID) string { return strings.ToLower(rand.Text()) + "-" + self.String() }

// relay passes a request about an upload that this peer lacks to the peer that has it.
func (s *Service) relay(w http.ResponseWriter, r *http.Request, id string) error {
	ctx := r.Context()
	at, err := s.locate(ctx, id)
	if api.CodeOf(err) == api.CodeNotFound {
		return err
	} else if err != nil {
		sendAway(w)
		return nil
	}
	request := api.UploadRequest{Caller: caller.Of(ctx), ID: id, Method: r.Method, Length: r.ContentLength, Header: http.Header{}}
	for _, name := range relayedHeaders {
		request.Header[name] = r.Header[name]
	}
	response, err := s.sendTo(ctx, at, request, cmp.Or[io.ReadCloser](r.Body, http.NoBody))
	switch {
	case err != nil && ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil && s.isLost(at):
		return api.Errorf(api.CodeNotFound, "the peer that has this upload has been down for over %s; start a new upload, "+
			"for which the quota is free", lostAfter)
	case err != nil:
		s.deps.Logger.Debug("cannot relay a request about an upload", "peer", at, "error", err)
		sendAway(w)
	case response.Err != nil:
		return response.Err
	default:
		maps.Copy(w.Header(), response.Header)
		w.WriteHeader(response.Status)
		_, _ = w.Write(response.Body) // fails only if the client has disconnected
	}
	return nil
}

// sendTo relays a request. It fails at once across a cut link, so that the client soon tries another peer.
func (s *Service) sendTo(ctx context.Context, to peer.ID, request api.UploadRequest, body io.Reader) (api.UploadResponse, error) {
	if s.deps.Unresponsive != nil && s.deps.Unresponsive(to) {
		return api.UploadResponse{}, api.Errorf(api.CodeUnavailable, "the peer does not answer pings")
	}
	return s.deps.Remote.RelayUpload(ctx, to, request, body)
}

// sendAway says that the upload's peer cannot be reached. tus clients retry 423. After a 503 some would
// start again, and a load balancer would avoid this peer, which works.
func sendAway(w http.ResponseWriter) {
	w.Header().Set("Retry-After", "2")
	sendError(w, http.StatusLocked, api.CodeUnavailable, "the peer that has this upload cannot be reached; try again, or start a new upload")
}

func (s *Service) isLost(id peer.ID) bool {
	view, _ := s.deps.View(id)
	return view.State == api.PeerDown && view.Silent > lostAfter
}

// locate returns the other member that may have an upload.
func (s *Service) locate(ctx context.Context, id string) (peer.ID, error) {
	_, name, named := strings.Cut(id, "-")
	if !named && len(id) == unnamedIDLength {
		return s.search(ctx, id)
	}
	at, err := peer.Decode(name)
	if err != nil || at == s.deps.Self {
		return "", errNoUpload
	}
	if slices.Contains(s.deps.Members(), at) {
		return at, nil
	}
	// The peer may have joined a moment ago.
	if _, err := s.deps.Cluster.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil || slices.Contains(s.deps.Members(), at) {
		return at, err
	}
	return "", errNoUpload
}

// unnamedIDLength is the length of the upload IDs of earlier versions, which name no peer.
const unnamedIDLength = 26

// search asks all other members for an upload.
func (s *Service) search(ctx context.Context, id string) (peer.ID, error) {
	found, silent := s.askOthers(ctx, api.UploadQuery{Namespace: caller.Of(ctx).In(), UploadID: id})
	if len(found) > 0 {
		return found[0].Peer, nil
	}
	if silent = slices.DeleteFunc(silent, s.isLost); len(silent) > 0 {
		return "", api.Errorf(api.CodeUnavailable, "peer %s may have the upload", silent[0])
	}
	return "", errNoUpload
}

// ServeRelayed serves a request that another peer has authorized. It never relays it further.
func (s *Service) ServeRelayed(ctx context.Context, request api.UploadRequest, body io.ReadCloser) api.UploadResponse {
	if request.ID == "" {
		return api.UploadResponse{Err: errNoUpload}
	}
	r := &http.Request{Method: request.Method, URL: &url.URL{}, Header: http.Header{}, Body: body, ContentLength: request.Length}
	maps.Copy(r.Header, request.Header)
	out := &response{header: http.Header{}}
	err := s.serveLocal(out, r.WithContext(api.WithCaller(ctx, request.Caller)), request.ID, func() { _ = body.Close() })
	return api.UploadResponse{Status: out.status, Header: out.header, Body: out.body.Bytes(), Err: api.AsError(err)}
}
