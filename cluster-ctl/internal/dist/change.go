package dist

import (
	"cmp"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A change modifies a catalog, and reports false if the catalog has the change already.
type change func(*catalog) (changed bool, err error)

// Publication is a request to add releases.
type Publication struct {
	Releases []Input
	Key      *SecretKey // nil leaves the releases unsigned
	NewKey   bool       // accept a key that has signed none of the site's releases
	Replace  bool       // overwrite a published version that has other content
	Title    string     // if set, the new heading of the index page
	Date     time.Time  // of a new release whose metadata has none
}

func (p Publication) apply(c *catalog) (changed bool, err error) {
	if p.Title != "" && p.Title != c.Title {
		c.Title, changed = p.Title, true
	}
	for _, in := range p.Releases {
		added, err := p.add(c, in)
		if err != nil {
			return false, err
		}
		changed = changed || added
	}
	return changed, nil
}

func (p Publication) add(c *catalog, in Input) (changed bool, err error) {
	old, exists := c.find(in.product, in.version)
	date, err := time.Parse(time.DateOnly, cmp.Or(in.metadata.Date, old.Date, p.Date.UTC().Format(time.DateOnly)))
	if err != nil {
		return false, err
	}
	dir, m, err := in.build(date, p.Key)
	if err != nil {
		return false, err
	}
	added := entry{dir: dir, manifest: &m, Release: Release{Product: in.product, Version: in.version, Date: m.Date,
		Cid: api.NewCid(dir.cid), Size: dir.dagSize, Signed: p.Key != nil}}
	switch {
	case !exists:
	case old.Cid == added.Cid && !old.Removed:
		return false, nil
	case old.Cid != added.Cid && !p.Replace:
		return false, fmt.Errorf("%s %s has been published with other files, metadata or key; "+
			"publish a new version, or overwrite this one with --replace", in.product, in.version)
	default:
		added.Revision = old.Revision + 1
	}
	c.put(added)
	c.dropOldNightlies()
	if _, kept := c.find(in.product, in.version); !kept {
		return false, fmt.Errorf("%s %s is older than the %d nightly builds that the site keeps", in.product, in.version, maxNightlies)
	}
	return true, nil
}

// removal returns the change that removes a release.
func removal(product, version string) change {
	return func(c *catalog) (bool, error) {
		e, exists := c.find(product, version)
		if !exists {
			return false, fmt.Errorf("the site %s has no release %s %s; 'cluster-ctl dist ls' lists the releases", c.Site, product, version)
		}
		if e.Removed {
			return false, nil
		}
		e.Removed, e.Revision = true, e.Revision+1
		c.put(e)
		return true, nil
	}
}
