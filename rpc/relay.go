package rpc

import (
	"bytes"
	"context"
	"io"
	"iter"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Relay gives other members what only this peer's HTTP APIs know, so that a client can use any peer.
type Relay interface {
	// Upload serves a request about an upload on this peer. Closing body interrupts a read.
	Upload(ctx context.Context, request api.UploadRequest, body io.ReadCloser) (api.UploadResponse, error)
	Uploads(context.Context, api.UploadQuery) ([]api.Upload, error)
	History(context.Context, api.HistoryRange) ([]api.Sample, error)
	Logout(ctx context.Context, session string) error
}

// UploadFrame is one message of a relayed upload request: first the request, then the parts of its body.
type UploadFrame struct {
	Request api.UploadRequest `codec:",omitempty"`
	Data    []byte            `codec:",omitempty"`
}

const (
	serviceRelay     = "Relay"
	uploadFrameBytes = 64 << 10
)

// RelayUpload passes a request to the peer that has its upload. The body is streamed up to its first
// error, and is not read after the call returns.
func (c *Client) RelayUpload(ctx context.Context, to peer.ID, request api.UploadRequest, body io.Reader) (api.UploadResponse, error) {
	frames, done := make(chan UploadFrame, 1), make(chan error, 1)
	frames <- UploadFrame{Request: request}
	sending, stop := context.WithCancel(ctx)
	defer stop()
	var response api.UploadResponse
	go func() {
		defer stop()
		done <- exchange(ctx, c, to, serviceRelay, "Upload", frames, 2*idleTimeout, func(f Frame[api.UploadResponse]) bool {
			if len(f.Items) > 0 {
				response = f.Items[0]
			}
			if f.End {
				stop()
			}
			return true
		})
	}()
	sendBody(sending, body, frames)
	err := <-done
	return response, err
}

func sendBody(ctx context.Context, body io.Reader, frames chan<- UploadFrame) {
	defer close(frames)
	buf := make([]byte, uploadFrameBytes)
	for ctx.Err() == nil {
		n, err := body.Read(buf)
		if n > 0 {
			select {
			case frames <- UploadFrame{Data: bytes.Clone(buf[:n])}:
			case <-ctx.Done():
			}
		}
		if err != nil {
			return
		}
	}
}

// Uploads lists resumable uploads on a peer. A peer of an earlier version returns CodeUnsupported.
func (c *Client) Uploads(ctx context.Context, to peer.ID, q api.UploadQuery) ([]api.Upload, error) {
	return call[api.UploadQuery, []api.Upload](ctx, c, to, serviceRelay, "Uploads", q)
}

// History returns the samples of the overview that a peer has recorded.
func (c *Client) History(ctx context.Context, to peer.ID, span api.HistoryRange) ([]api.Sample, error) {
	return call[api.HistoryRange, []api.Sample](ctx, c, to, serviceRelay, "History", span)
}

// Logout makes a peer refuse a session of the dashboard.
func (c *Client) Logout(ctx context.Context, to peer.ID, session string) error {
	_, err := call[string, Nothing](ctx, c, to, serviceRelay, "Logout", session)
	return err
}

type relayService struct{ handler Relay }

var errNoRelay = api.Errorf(api.CodeUnsupported, "this peer serves no relayed requests")

func (s *relayService) Upload(ctx context.Context, in <-chan UploadFrame, out chan<- Frame[api.UploadResponse]) error {
	first := make(chan api.UploadRequest, 1)
	if frame, ok := <-in; ok {
		first <- frame.Request
	}
	close(first)
	body, writer := io.Pipe()
	defer body.Close()
	go func() {
		defer writer.Close()
		for frame := range in {
			_, _ = writer.Write(frame.Data) // once body is closed, the rest is discarded
		}
	}()
	return sendFrames(ctx, first, out, func(ctx context.Context, request api.UploadRequest) iter.Seq2[api.UploadResponse, error] {
		return func(yield func(api.UploadResponse, error) bool) {
			if s.handler == nil {
				yield(api.UploadResponse{}, errNoRelay)
				return
			}
			yield(s.handler.Upload(ctx, request, body))
		}
	})
}

func (s *relayService) Uploads(ctx context.Context, in api.UploadQuery, out *Reply[[]api.Upload]) error {
	if s.handler == nil {
		return out.set(nil, errNoRelay)
	}
	return out.set(s.handler.Uploads(ctx, in))
}

func (s *relayService) History(ctx context.Context, in api.HistoryRange, out *Reply[[]api.Sample]) error {
	if s.handler == nil {
		return out.set(nil, errNoRelay)
	}
	return out.set(s.handler.History(ctx, in))
}

func (s *relayService) Logout(ctx context.Context, in string, out *Reply[Nothing]) error {
	if s.handler == nil {
		return out.set(Nothing{}, errNoRelay)
	}
	return out.set(Nothing{}, s.handler.Logout(ctx, in))
}
