package holdfast_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// This example bootstraps a single-peer cluster, adds a text, waits until it is pinned, and stops.
func Example() {
	dir, err := os.MkdirTemp("", "holdfast")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	peer, err := holdfast.New(holdfast.Options{Dir: dir, Settings: map[string]string{
		"ipfs.public":      "false", // stay off the public network
		"cluster.listen":   "/ip4/127.0.0.1/tcp/0",
		"ipfs.swarm":       "/ip4/127.0.0.1/tcp/0",
		"restapi.listen":   "", // this program uses the in-process client
		"ipfsproxy.listen": "",
		"pinsvc.listen":    "",
	}})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- peer.Run(ctx) }()
	if err := peer.Ready(ctx); err != nil {
		log.Fatal(err)
	}

	cluster := peer.Client()
	var added api.Cid
	text := client.Files{Paths: []string{"-"}, Stdin: strings.NewReader("what must be kept\n")}
	err = cluster.AddPaths(ctx, text, api.NewAddParams(), func(out api.AddedOutput) error {
		added = out.Cid
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	status, err := cluster.WaitFor(ctx, added, api.StatusPinned, 0, 10*time.Millisecond)
	if err != nil {
		log.Fatal(err)
	}
	for _, info := range status.PeerMap {
		fmt.Println(added, info.Status)
	}

	stop()
	fmt.Println("stopped:", <-ended)
	// Output:
	// QmTtBcQCZPDV9afVGW7KYFy5ALgmrTQPhdPxeqygBEf6uM pinned
	// stopped: <nil>
}
