package gateway

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-datastore"
)

// slowNames is a resolver that answers for only one host.
type slowNames struct {
	namesys.NameSystem
	asked int
}

func (n *slowNames) Resolve(ctx context.Context, p path.Path, _ ...namesys.ResolveOption) (namesys.Result, error) {
	n.asked++
	if p.String() == "/ipns/site.example" {
		to, err := path.NewPath("/ipfs/bafkqaaa")
		return namesys.Result{Path: to}, err
	}
	<-ctx.Done()
	return namesys.Result{}, ctx.Err()
}

// A host without DNSLink is looked up at most once a minute, with a timeout. A cancelled lookup is not
// cached.
func TestPlainHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := &slowNames{}
		reader, err := boxo.NewBlocksBackend(blockservice.New(blockstore.NewBlockstore(datastore.NewMapDatastore()), nil), boxo.WithNameSystem(names))
		if err != nil {
			t.Fatal(err)
		}
		b := filteredBackend{reader, reader, filter{}, &noDNSLinkCache{until: map[string]time.Time{}}}
		gone, leave := context.WithTimeout(t.Context(), time.Second)
		defer leave()
		if _, err := b.GetDNSLinkRecord(gone, "peer0"); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		for _, test := range []struct {
			host  string
			asked int // lookups so far
			took  time.Duration
			link  bool
		}{{"peer0", 2, lookupTimeout, false}, {"Peer0", 2, 0, false}, {"site.example", 3, 0, true}, {"site.example", 4, 0, true}} {
			begun := time.Now()
			_, err := b.GetDNSLinkRecord(t.Context(), test.host)
			if took := time.Since(begun); (err == nil) != test.link || names.asked != test.asked || took != test.took {
				t.Errorf("%s: %v after %s, DNS was asked %d times", test.host, err, took, names.asked)
			}
		}
		time.Sleep(negativeTTL)
		if _, err := b.GetDNSLinkRecord(t.Context(), "peer0"); err == nil || names.asked != 5 {
			t.Errorf("after a minute: %v, asked %d times", err, names.asked)
		}
	})
}
