package main

import (
	"errors"
	"flag"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:8000", "address to serve customers on")
	peers := flag.String("peers", "http://127.0.0.1:9094", "comma-separated URLs of the peers' REST API")
	flag.Parse()

	log := slog.New(slog.NewTextHandler(os.Stderr, nil))
	log.Error("stopped", "error", run(*listen, strings.Split(*peers, ","), os.Getenv("CLUSTER_TOKEN"), log))
	os.Exit(1)
}

// run serves customers until it fails.
func run(listen string, peers []string, adminToken string, log *slog.Logger) error {
	if adminToken == "" {
		return errors.New("set CLUSTER_TOKEN to the result of: cluster-ctl token create --namespace default --scope admin -Q")
	}
	s, err := newService(peers, adminToken, starterPlan(), log)
	if err != nil {
		return err
	}
	log.Info("starting", "address", listen)
	server := &http.Server{Addr: listen, Handler: s.handler(), ReadHeaderTimeout: 10 * time.Second}
	return server.ListenAndServe()
}

// plan is what a customer gets and pays.
type plan struct {
	maxBytes         uint64
	maxPending       uint64
	maxRate          uint32
	maxReplication   uint32
	maxUploadBytes   api.Bytes
	centsPerGiBMonth uint64
}

func starterPlan() plan {
	return plan{maxBytes: 10 << 30, maxPending: 100, maxRate: 50, maxReplication: 3, maxUploadBytes: 1 << 30, centsPerGiBMonth: 8}
}
