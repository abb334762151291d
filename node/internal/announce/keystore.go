package announce

import (
	"context"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"strings"

	"github.com/ipfs/go-datastore/query"
	kubonode "github.com/ipfs/kubo/core/node"
	"github.com/ipfs/kubo/repo"
	"github.com/ipfs/kubo/repo/fsrepo"

	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// Kubo's provider divides the keyspace into regions of 20 to 40 DHT servers, and loads all keys of a region to
// announce them. The public DHT has hundreds of regions. But the members on one network also form a LAN DHT,
// whose only region has every key.
const (
	// wideRegionBits is the longest prefix of a region whose keys are limited.
	wideRegionBits = 4
	// sweptKeys is how many keys such regions get together. Overflow announces the others if that is of use.
	sweptKeys = 100_000
	// keystoreCacheBytes holds the filters of ten million keys. There are two keystores while a cycle is listed.
	keystoreCacheBytes = 16 << 20
)

// LimitKeystore makes parse limit the memory of the datastores in which Kubo's provider keeps its keys. Kubo
// opens them with the spec of the repository's own datastore and another path.
func LimitKeystore(parse fsrepo.ConfigFromMap) fsrepo.ConfigFromMap {
	return func(spec map[string]any) (fsrepo.DatastoreConfig, error) {
		if path, _ := spec["path"].(string); filepath.Base(filepath.Dir(path)) != kubonode.KeystoreDatastorePath {
			return parse(spec)
		}
		spec = maps.Clone(spec)
		spec["cacheSize"] = keystoreCacheBytes
		config, err := parse(spec)
		return keystoreConfig{config}, err
	}
}

type keystoreConfig struct{ fsrepo.DatastoreConfig }

// Create opens the datastore.
func (c keystoreConfig) Create(path string) (repo.Datastore, error) {
	store, err := c.DatastoreConfig.Create(path)
	if err != nil {
		return nil, err
	}
	return sampledKeys{store, sweptKeys}, nil
}

// sampledKeys is the datastore of a keystore. Its keys begin with a path element for each leading bit.
type sampledKeys struct {
	repo.Datastore
	limit int
}

// Query returns a uniform sample of the values of a wide region. The first ones would not do: if the DHT has grown,
// the provider drops the parts of the region that got no key from its schedule.
func (s sampledKeys) Query(ctx context.Context, q query.Query) (query.Results, error) {
	bits := strings.Count(strings.TrimSuffix(q.Prefix, "/"), "/")
	if q.KeysOnly || bits > wideRegionBits {
		return s.Datastore.Query(ctx, q)
	}
	var sample []query.Entry
	seen := 0
	for entry, err := range blockrepo.Scan(ctx, s.Datastore, q) {
		if err != nil {
			return nil, err
		}
		if seen++; len(sample) < s.limit>>bits {
			sample = append(sample, entry)
		} else if i := rand.N(seen); i < len(sample) {
			sample[i] = entry
		}
	}
	return query.ResultsWithEntries(q, sample), ctx.Err()
}
