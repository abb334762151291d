package dashboard

import (
	"net/http"
	"slices"
	"sync"
)

// warnings collects the distinct warnings of the API calls that serve one request of a browser.
type warnings struct {
	mu    sync.Mutex
	texts []string
}

func (w *warnings) add(response http.Header) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, text := range response.Values("X-Cluster-Warning") {
		if text = sentence(text); !slices.Contains(w.texts, text) {
			w.texts = append(w.texts, text)
		}
	}
}

func (w *warnings) list() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.texts)
}
