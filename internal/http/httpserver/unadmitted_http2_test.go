package httpserver

import (
	"io"
	"net/http"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// Evicting refused uploads does not end an admitted request, even on the same HTTP/2 connection.
func TestEvictionKeepsAdmittedRequests(t *testing.T) {
	eachProtocol(t, func(t *testing.T, change func(*API, *Shared), client *http.Client, base func(*Server) string) {
		const uploads = minUnadmitted/(requestMemory+drainMemory) + 2
		arrived, refuse, finish := make(chan error, uploads), make(chan struct{}), make(chan struct{})
		f := open(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				_ = http.NewResponseController(w).Flush()
				<-finish
				return
			}
			arrived <- nil
			<-refuse
			w.WriteHeader(http.StatusTooManyRequests)
		}), func(a *API, s *Shared) {
			change(a, s)
			s.Timeouts, s.Memory = Timeouts{}, share.NewMemory(64<<20)
		})
		admitted, err := client.Get(base(f))
		if err != nil {
			t.Fatal(err)
		}
		defer admitted.Body.Close()
		ended := make(chan error, uploads)
		for range uploads {
			body, unsent := io.Pipe()
			defer unsent.Close()
			go func() {
				response, err := client.Post(base(f), "text/plain", body)
				if err == nil {
					_, err = io.Copy(io.Discard, response.Body)
					_ = response.Body.Close()
				}
				ended <- err
			}()
			_ = await(t, "an upload", arrived)
		}
		close(refuse)
		_ = await(t, "an eviction", ended)
		close(finish)
		if _, err := io.ReadAll(admitted.Body); err != nil {
			t.Errorf("the admitted request failed: %v", err)
		}
	})
}
