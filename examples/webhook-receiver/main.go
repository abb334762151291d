package main

import (
	"encoding/json"
	"flag"
	"io"
	"log/slog"
	"net/http"
	"os"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/holdfast-ipfs/holdfast/api"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:8000", "`address` to listen on")
	flag.Parse()
	log := slog.New(slog.NewTextHandler(os.Stderr, nil))
	verifier, err := standardwebhooks.NewWebhook(os.Getenv("WEBHOOK_SECRET"))
	if err != nil {
		log.Error("set WEBHOOK_SECRET to the secret that 'cluster-ctl webhook add' printed", "err", err)
		os.Exit(1)
	}
	server := &http.Server{Addr: *listen, ReadTimeout: 15 * time.Second, Handler: receive(verifier, func(id string, e api.Event) {
		log.Info(string(e.Type), "id", id, "namespace", e.Namespace, "cid", e.Cid.String(), "name", e.Name)
	})}
	log.Error("cannot serve", "err", server.ListenAndServe())
	os.Exit(1)
}

// receive returns a handler that passes each authentic message to handle. An ID can arrive more than once.
func receive(verifier *standardwebhooks.Webhook, handle func(id string, event api.Event)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
		if err != nil || verifier.Verify(body, r.Header) != nil {
			http.Error(w, "invalid signature", http.StatusUnauthorized)
			return
		}
		var message api.WebhookMessage
		if err := json.Unmarshal(body, &message); err != nil {
			http.Error(w, "invalid message", http.StatusBadRequest)
			return
		}
		handle(r.Header.Get("webhook-id"), message.Data)
		w.WriteHeader(http.StatusNoContent)
	}
}
