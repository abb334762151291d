package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/kube"
)

type leaveRequest struct {
	Pod *kube.Pod `json:"pod,omitempty"` // leave only if this pod was scaled down
}

// leaveLine is one line of the streamed response: progress or the final result.
type leaveLine struct {
	Drain *api.Drain `json:"drain,omitempty"`
	End   bool       `json:"end,omitempty"`
	Stays string     `json:"stays,omitempty"` // why the peer remains a member; empty if it has left
	Error *api.Error `json:"error,omitempty"`
}

// Leave drains the peer running in dir and removes it from its cluster. With a pod, it does so only
// if the pod was scaled down. stays is the reason if the peer remains a member.
func Leave(ctx context.Context, dir string, in *kube.Pod, report func(api.Drain)) (stays string, err error) {
	body, err := json.Marshal(leaveRequest{Pod: in})
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	watching.Go(func() { cancel(awaitHang(ctx, func(ctx context.Context) error { return CheckAlive(ctx, dir) })) })
	response, err := send(ctx, dir, http.MethodPost, "/leave", bytes.NewReader(body))
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	for decoder := json.NewDecoder(response.Body); ; {
		var line leaveLine
		err := decoder.Decode(&line)
		switch {
		case ctx.Err() != nil:
			return "", context.Cause(ctx)
		case err != nil:
			return "", api.Errorf(api.CodeUnavailable, "the peer stopped before it had left its cluster; start it and try again: %w", err)
		case line.Error != nil:
			return "", line.Error
		case line.End:
			return line.Stays, nil
		case line.Drain != nil:
			report(*line.Drain)
		}
	}
}

// awaitHang returns an error after three consecutive failed liveness checks, so that a hung peer
// does not block its pod's restart forever.
func awaitHang(ctx context.Context, alive func(context.Context) error) error {
	for failed := 0; failed < 3; failed++ {
		if !backoff.Sleep(ctx, livenessInterval) {
			return nil
		}
		bounded, cancel := context.WithTimeout(ctx, livenessInterval)
		if alive(bounded) == nil {
			failed = -1
		}
		cancel()
	}
	return api.Errorf(api.CodeUnavailable, "the peer has stopped responding")
}

const livenessInterval = 10 * time.Second

// serveLeave streams the progress of moving this peer's pins away, and finally whether the peer has
// left its cluster. The move continues if the client disconnects.
func (s server) serveLeave(w http.ResponseWriter, r *http.Request) {
	var query leaveRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 4096)).Decode(&query); err != nil {
		httpserver.DenyREST(w, api.Errorf(api.CodeInvalid, "decode the admin socket request: %w", err))
		return
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	encoder, control := json.NewEncoder(w), http.NewResponseController(w)
	report := func(line leaveLine) {
		if err := errors.Join(encoder.Encode(line), control.Flush()); err != nil {
			cancel(err)
		}
	}
	stays, err := s.Leave(ctx, query.Pod, func(now api.Drain) { report(leaveLine{Drain: &now}) })
	report(leaveLine{End: true, Stays: stays, Error: api.AsError(err)})
}
