package dev

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/multiformats/go-multihash"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// serviceAt returns the pins URL of a peer's Pinning Service API.
func serviceAt(t *testing.T, p Peer) string {
	t.Helper()
	_, address, err := manet.DialArgs(multiaddr.StringCast(p.Pinsvc))
	if err != nil {
		t.Fatal(err)
	}
	return "http://" + address + "/pins"
}

// remotePin is the part of a PinStatus that clients read.
type remotePin struct {
	RequestID, Created string
	Pin                struct{ Cid, Name string }
}

// pinRemotely makes one pin request.
func pinRemotely(service string, key uint64) (pin remotePin, accepted bool, err error) {
	digest, err := multihash.Sum(binary.BigEndian.AppendUint64(nil, key), multihash.IDENTITY, -1) // every peer has it
	if err != nil {
		return pin, false, err
	}
	body := fmt.Appendf(nil, `{"cid": %q, "name": "%d"}`, cid.NewCidV1(cid.Raw, digest), key)
	answer, err := http.Post(service, "application/json", bytes.NewReader(body))
	if err != nil {
		return pin, false, err
	}
	defer answer.Body.Close()
	err = json.NewDecoder(answer.Body).Decode(&pin)
	return pin, answer.StatusCode == http.StatusAccepted, err
}

// listRemotely reads all pages of the list and counts each request ID.
func listRemotely(t *testing.T, service string) (times map[string]int, names map[string]string) {
	t.Helper()
	times, names = map[string]int{}, map[string]string{}
	for before := ""; ; {
		answer, err := http.Get(service + "?status=queued,pinning,pinned,failed&limit=1000" + before)
		if err != nil {
			t.Fatal(err)
		}
		var page struct {
			Count   int
			Results []remotePin
		}
		err = json.NewDecoder(answer.Body).Decode(&page)
		_ = answer.Body.Close()
		if err != nil || answer.StatusCode != http.StatusOK {
			t.Fatal(answer.Status, err)
		}
		for _, pin := range page.Results {
			times[pin.RequestID]++
			names[pin.RequestID] = pin.Pin.Name
		}
		if len(page.Results) == page.Count {
			return times, names
		}
		before = "&before=" + url.QueryEscape(page.Results[len(page.Results)-1].Created)
	}
}

// When 64 clients pin concurrently through three peers, each accepted request is listed once, under its ID.
func TestRemotePinsAtOnce(t *testing.T) {
	slow.Test(t)
	peers := startPeers(t, 3, freeShift(t, 3))
	const clients, each = 64, 50
	var mu sync.Mutex
	accepted := map[string]string{} // names by request ID
	var all errgroup.Group
	for client := range uint64(clients) {
		service := serviceAt(t, peers[client%3])
		all.Go(func() error {
			for i := range uint64(each) {
				pin, ok, err := pinRemotely(service, client*each+i)
				if err != nil {
					return err
				}
				if !ok { // a busy machine may change its leader
					continue
				}
				mu.Lock()
				accepted[pin.RequestID] = fmt.Sprint(client*each + i)
				mu.Unlock()
			}
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		t.Fatal(err)
	}
	if len(accepted) == 0 {
		t.Fatal("no request was accepted")
	}
	t.Logf("%d of %d requests were accepted", len(accepted), clients*each)
	times, names := listRemotely(t, serviceAt(t, peers[1]))
	for id, n := range times {
		if n > 1 {
			t.Errorf("request %s is listed %d times", id, n)
		}
	}
	for id, name := range accepted {
		if names[id] != name {
			t.Errorf("%q is listed under request %s, which is of pin %s", names[id], id, name)
		}
	}
}
