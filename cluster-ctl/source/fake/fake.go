package fake

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"testing"
	"time"
)

// Node is the ID of the IPFS node that has the content, and Address its multiaddr.
const (
	Node    = "12D3KooWRzCqQ1YDQCmK2nnxoeDcXiHQEqz74jeuY2UyqHswXNgU"
	Address = "/ip4/127.0.0.1/tcp/4001/p2p/" + Node
)

// Pin is a pin on a fake server.
type Pin struct {
	Cid, Name string
	Direct    bool
	Meta      map[string]string
	Created   time.Time
}

// serveWithToken serves mux to clients with the token until the test ends, and returns the URL.
func serveWithToken(t *testing.T, token string, mux *http.ServeMux) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+token {
			http.Error(w, "no", http.StatusUnauthorized)
			return
		}
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func write(w http.ResponseWriter, value any) {
	_ = json.NewEncoder(w).Encode(value) // fails only if the client has disconnected
}

// Kubo starts a fake Kubo RPC API with the pins and returns its URL.
func Kubo(t *testing.T, token string, pins []Pin) string {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /api/v0/version", func(w http.ResponseWriter, _ *http.Request) { write(w, map[string]string{"Version": "0.43.0"}) })
	mux.HandleFunc("POST /api/v0/id", func(w http.ResponseWriter, _ *http.Request) {
		write(w, map[string]any{"ID": Node, "Addresses": []string{Address, "/ip4/127.0.0.1/tcp/4002/ws" + Address[len("/ip4/127.0.0.1/tcp/4001"):]}})
	})
	mux.HandleFunc("POST /api/v0/pin/ls", func(w http.ResponseWriter, r *http.Request) {
		keys := map[string]map[string]string{}
		for _, pin := range pins {
			if pin.Direct == (r.URL.Query().Get("type") == "direct") {
				keys[pin.Cid] = map[string]string{"Type": r.URL.Query().Get("type"), "Name": pin.Name}
			}
		}
		write(w, map[string]any{"Keys": keys})
	})
	return serveWithToken(t, token, mux)
}

// Service starts a fake pinning service that lists the pins newest first, and returns its URL.
func Service(t *testing.T, token string, pins []Pin) string {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /pins", func(w http.ResponseWriter, r *http.Request) {
		before, err := time.Parse(time.RFC3339, cmp.Or(r.URL.Query().Get("before"), "9000-01-01T00:00:00Z"))
		limit, wrong := strconv.Atoi(r.URL.Query().Get("limit"))
		if err != nil || wrong != nil {
			http.Error(w, "bad query", http.StatusBadRequest)
			return
		}
		all := []any{}
		order := slices.Clone(pins)
		slices.SortStableFunc(order, func(a, b Pin) int { return b.Created.Compare(a.Created) })
		for i, pin := range order {
			if pin.Created.Before(before) {
				all = append(all, map[string]any{"requestid": fmt.Sprint(i), "status": "pinned", "created": pin.Created.Format(time.RFC3339Nano),
					"pin": map[string]any{"cid": pin.Cid, "name": pin.Name, "meta": pin.Meta}, "delegates": []string{Address}})
			}
		}
		write(w, map[string]any{"count": len(all), "results": all[:min(limit, 1000, len(all))]})
	})
	return serveWithToken(t, token, mux)
}
