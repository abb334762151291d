package client

import (
	"errors"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
)

// minRequestBytes is the size of a body below which a proxy's 413 is final.
const minRequestBytes = 16 << 10

// errBalanced is the cause of a temporary failure that came through a load balancer, which may pass the
// next attempt to another peer.
var errBalanced = errors.New("the request went through a load balancer")

// readBalancedError is like readError, and recognizes the failure of one peer behind a load balancer.
// Peers send no Server header.
func readBalancedError(method string, resp *http.Response) error {
	err := api.AsError(readError(resp))
	if resp.Header.Get("Server") == "" {
		return err
	}
	switch {
	case resp.StatusCode == http.StatusBadGateway && method != http.MethodGet:
		err.Code = api.CodeUnknownOutcome
		err.Message += "; the request may or may not have taken effect"
	case resp.StatusCode == http.StatusBadGateway:
		err.Code, err.Err = api.CodeUnavailable, errBalanced
	case resp.StatusCode == http.StatusServiceUnavailable:
		err.Err = errBalanced
	}
	return err
}
