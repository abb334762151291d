package rpc

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// fakeRelay responds to an upload request with the first Length bytes of its body.
type fakeRelay struct{}

func (fakeRelay) Upload(_ context.Context, r api.UploadRequest, body io.ReadCloser) (api.UploadResponse, error) {
	data, err := io.ReadAll(io.LimitReader(body, r.Length))
	return api.UploadResponse{Status: 200, Header: r.Header, Body: data}, err
}
func (fakeRelay) Uploads(context.Context, api.UploadQuery) ([]api.Upload, error)  { return nil, nil }
func (fakeRelay) History(context.Context, api.HistoryRange) ([]api.Sample, error) { return nil, nil }
func (fakeRelay) Logout(context.Context, string) error                            { return nil }

// The body is endless, so each call must end because the peer has responded or failed.
func TestRelayUpload(t *testing.T) {
	caller, callee := newHost(t), newHost(t)
	caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
	c := NewClient(NewTransport(caller))
	body := func() io.Reader { return rand.NewChaCha8([32]byte{}) }
	if _, err := c.RelayUpload(t.Context(), callee.ID(), api.UploadRequest{}, body()); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("to a peer that serves nothing: %v", err)
	}
	if _, err := Serve(callee, stubServices(), func(peer.ID) Role { return Voter }); err != nil {
		t.Fatal(err)
	}
	for _, length := range []int64{0, 1, 3*uploadFrameBytes + 1} {
		want, _ := io.ReadAll(io.LimitReader(body(), length))
		request := api.UploadRequest{Length: length, Header: map[string][]string{"Upload-Offset": {"7"}}}
		got, err := c.RelayUpload(t.Context(), callee.ID(), request, body())
		if err != nil || !bytes.Equal(got.Body, want) || len(got.Header["Upload-Offset"]) != 1 {
			t.Errorf("%d bytes: got %d with %v, %v", length, len(got.Body), got.Header, err)
		}
	}
}
