//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// lookupTime is how long each rate of BenchmarkLookups is measured.
const lookupTime = 2 * time.Second

// BenchmarkLookups measures 'pin/ls?arg=' through the proxies of three peers, and on Kubo alone.
func BenchmarkLookups(b *testing.B) {
	paired(b, func(b *testing.B, program string) {
		c := newClusterOf(b, program, 3, nil)
		leader := c.leader()
		follower := c.peers[slices.IndexFunc(c.peers, func(p *testPeer) bool { return p != leader })]
		pinned, err := leader.addBytes(b.Context(), []byte("one block"), api.NewAddParams())
		if err != nil {
			b.Fatal(err)
		}
		b.Run("leader", func(b *testing.B) { measureLookups(b, fmt.Sprint(leader.ports.proxy), pinned) })
		b.Run("follower", func(b *testing.B) { measureLookups(b, fmt.Sprint(follower.ports.proxy), pinned) })
	})
	b.Run("kubo", func(b *testing.B) {
		kubo, pinned, _ := newKuboRepo(b, "test")
		startKubo(b, kubo)
		address, err := os.ReadFile(filepath.Join(kubo.home, "repo", "api"))
		if err != nil {
			b.Fatal(err)
		}
		_, port, _ := strings.Cut(strings.TrimSpace(string(address)), "/tcp/")
		measureLookups(b, port, pinned)
	})
}

// measureLookups reports the lookups per second of 1 and of 16 clients, each with its own connection.
func measureLookups(b *testing.B, port string, pinned api.Cid) {
	target := fmt.Sprintf("http://127.0.0.1:%s/api/v0/pin/ls?arg=%s", port, pinned)
	for _, clients := range []int{1, 16} {
		b.Run(fmt.Sprint("clients=", clients), func(b *testing.B) {
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(lookupRate(b, clients, func(client *http.Client) error { return lookUp(client, target) }), "lookups/s")
		})
	}
}

// lookupRate repeats a lookup for lookupTime and returns how many were answered per second.
func lookupRate(b *testing.B, clients int, lookup func(*http.Client) error) float64 {
	var answered atomic.Int64
	var running sync.WaitGroup
	began := time.Now()
	for range clients {
		running.Go(func() {
			client := &http.Client{Transport: &http.Transport{}, Timeout: 30 * time.Second}
			defer client.CloseIdleConnections()
			for ; time.Since(began) < lookupTime; answered.Add(1) {
				if err := lookup(client); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
	return float64(answered.Load()) / time.Since(began).Seconds()
}

func lookUp(client *http.Client, target string) error {
	response, err := client.Post(target, "", nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && !bytes.Contains(body, []byte(`"recursive"`)) {
		err = fmt.Errorf("%s: %s", response.Status, body)
	}
	return err
}
