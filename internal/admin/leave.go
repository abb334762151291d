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
	"github.com/holdfast-ipfs/holdfast/internal/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/kube"
)

// leaveQuery asks a peer to leave its cluster.
type leaveQuery struct {
	Pod *kube.Pod `json:"pod,omitempty"` // it is to leave only if that was scaled down
}

// leaveLine is what it answers, line by line: how far it is, and how it ended.
type leaveLine struct {
	Drain *api.Drain `json:"drain,omitempty"`
	End   bool       `json:"end,omitempty"`
	Stays string     `json:"stays,omitempty"` // why
	Error *api.Error `json:"error,omitempty"`
}

// AskLeave has the running peer of a folder leave its cluster: when others have all that
// it holds. With a pod it leaves only if that was scaled down. tell is called with how far
// it is. stays is why the peer stays; "": it has left.
func AskLeave(ctx context.Context, dir string, in *kube.Pod, tell func(api.Drain)) (stays string, err error) {
	body, err := json.Marshal(leaveQuery{Pod: in})
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	watching.Go(func() { cancel(awaitSilence(ctx, func(ctx context.Context) error { return AskAlive(ctx, dir) })) })
	response, err := sendAdmin(ctx, dir, http.MethodPost, "/leave", bytes.NewReader(body))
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
			return "", api.Errorf(api.CodeUnavailable, "the peer ended before it had left its cluster; start it and ask again: %w", err)
		case line.Error != nil:
			return "", line.Error
		case line.End:
			return line.Stays, nil
		case line.Drain != nil:
			tell(*line.Drain)
		}
	}
}

// awaitSilence returns when a peer answers nothing any more. Whoever waits for it would do
// so for ever, and a pod that hangs could not be restarted.
func awaitSilence(ctx context.Context, alive func(context.Context) error) error {
	for failed := 0; failed < 3; failed++ {
		if !backoff.Sleep(ctx, silence) {
			return nil
		}
		bounded, cancel := context.WithTimeout(ctx, silence)
		if alive(bounded) == nil {
			failed = -1
		}
		cancel()
	}
	return api.Errorf(api.CodeUnavailable, "the peer does not answer any more")
}

const silence = 10 * time.Second

// serveLeave answers when the peer has left, or stays. Whoever hangs up stops waiting; the
// drain goes on.
func (s server) serveLeave(w http.ResponseWriter, r *http.Request) {
	var query leaveQuery
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 4096)).Decode(&query); err != nil {
		httpserver.DenyREST(w, api.Errorf(api.CodeInvalid, "read the request: %w", err))
		return
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	encoder, control := json.NewEncoder(w), http.NewResponseController(w)
	tell := func(line leaveLine) {
		if err := errors.Join(encoder.Encode(line), control.Flush()); err != nil {
			cancel(err)
		}
	}
	stays, err := s.Leave(ctx, query.Pod, func(now api.Drain) { tell(leaveLine{Drain: &now}) })
	tell(leaveLine{End: true, Stays: stays, Error: api.AsError(err)})
}
