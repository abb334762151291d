package restapi_test

import (
	"context"
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

const exampleSecret = "hf_example_secret"

// fakeUploads gives fixed responses, or the error with which its service fails.
type fakeUploads struct{ service *fake.Service }

func (f fakeUploads) err(ctx context.Context) error {
	_, err := f.service.ID(ctx)
	return err
}

func (f fakeUploads) CreateURL(ctx context.Context, grant api.UploadGrant, expiry time.Duration) (api.UploadURL, error) {
	return api.UploadURL{ID: "example", Path: api.UploadURLPrefix + exampleSecret, MaxSize: grant.MaxBytes,
		ExpiresAt: time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC).Add(expiry)}, f.err(ctx)
}

func (f fakeUploads) AddByURL(r *http.Request, _, _ string) (api.AddedOutput, error) {
	return api.AddedOutput{Name: "hello.txt", Cid: cidA, Size: 13, Copies: 2}, f.err(r.Context())
}

func (f fakeUploads) ServeResumable(w http.ResponseWriter, r *http.Request, _ string) error {
	if err := f.err(r.Context()); err != nil {
		return err
	}
	switch r.Method {
	case http.MethodPost:
		w.WriteHeader(http.StatusCreated)
	case http.MethodHead:
		w.WriteHeader(http.StatusOK)
	default:
		w.WriteHeader(http.StatusNoContent)
	}
	return nil
}

func (f fakeUploads) ListUploads(ctx context.Context, _ string) ([]api.Upload, error) {
	return []api.Upload{{ID: "example", Namespace: "acme", Peer: peerA, Filename: "video.mp4", Size: 1 << 20, Offset: 1 << 10,
		ExpiresAt: time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)}}, f.err(ctx)
}
