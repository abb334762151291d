package route

import "net/http"

// Watcher is an answer whose sender wants to know which route gave it.
type Watcher interface {
	// Routed hears the template of the route.
	Routed(template string)
}

// Serves names the route that serves a request to who watches its answer: a
// constant of the code, never something that a client chose.
func Serves(w http.ResponseWriter, template string) {
	for {
		if watcher, ok := w.(Watcher); ok {
			watcher.Routed(template)
			return
		}
		inner, ok := w.(interface{ Unwrap() http.ResponseWriter })
		if !ok {
			return
		}
		w = inner.Unwrap()
	}
}
