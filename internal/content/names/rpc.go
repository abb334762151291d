package names

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"
)

// commandError is the message of a command that Kubo ran and that failed.
type commandError string

func (e commandError) Error() string { return string(e) }

// call runs a Kubo RPC command and decodes its JSON response into result.
func (s *Service) call(ctx context.Context, command string, args url.Values, result any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://localhost/api/v0/"+command+"?"+args.Encode(), http.NoBody)
	if err != nil {
		return err
	}
	response := &response{header: http.Header{}, status: http.StatusOK}
	s.node.ServeHTTP(response, request)
	if response.status == http.StatusOK {
		if err := json.Unmarshal(response.body.Bytes(), result); err != nil {
			return api.Errorf(api.CodeUnavailable, "IPFS node: %s: invalid response: %w", command, err)
		}
		return nil
	}
	var failure struct{ Message string }
	_ = json.Unmarshal(response.body.Bytes(), &failure) // without a message, the status is reported
	if response.status == http.StatusInternalServerError && failure.Message != "" {
		return api.Errorf(api.CodeUnavailable, "IPFS node: %s: %w", command, commandError(failure.Message))
	}
	return api.Errorf(api.CodeUnavailable, "IPFS node: %s: %s", command, cmp.Or(failure.Message, http.StatusText(response.status)))
}

// response is an http.ResponseWriter that buffers the response.
type response struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (r *response) Header() http.Header         { return r.header }
func (r *response) WriteHeader(status int)      { r.status = status }
func (r *response) Write(p []byte) (int, error) { return r.body.Write(p) }
