package dist

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	catalogFile   = "site.json"
	catalogFormat = 1
)

// catalog is the content of site.json.
type catalog struct {
	Format     int      `json:"format"`
	Site       string   `json:"site"`
	Generation int      `json:"generation"` // one more than that of the roots that this one replaces, so no two have the same CID
	Title      string   `json:"title,omitempty"`
	Name       api.Path `json:"name,omitempty"` // the IPNS name
	Entries    []entry  `json:"releases"`       // by product, then as in the file 'versions'
}

// Release is a published version of a product.
type Release struct {
	Product string  `json:"product"`
	Version string  `json:"version"`
	Date    string  `json:"date"` // as 2030-01-31
	Cid     api.Cid `json:"cid"`  // of its directory
	Size    uint64  `json:"size"` // bytes of all its blocks
	Signed  bool    `json:"signed"`
}

func (r Release) path() string { return r.Product + "/" + r.Version }

// entry is a release in the catalog. A removed release keeps its entry, so that a merge with an older
// root does not restore it.
type entry struct {
	Release
	Revision int  `json:"revision,omitempty"` // how often the release was replaced or removed
	Removed  bool `json:"removed,omitempty"`

	root     api.Cid   // a pinned root that has the release; undefined for a new one
	dir      node      // of a new release
	manifest *manifest // of a new release
}

func (c *catalog) validate() error {
	if c.Format != catalogFormat {
		return fmt.Errorf("it has the format %d, and this cluster-ctl knows only %d; upgrade cluster-ctl", c.Format, catalogFormat)
	}
	for _, e := range c.Entries {
		_, badDate := time.Parse(time.DateOnly, e.Date)
		if err := cmp.Or(CheckName(e.Product), checkVersion(e.Version), badDate); err != nil {
			return err
		}
		if !e.Cid.Defined() {
			return fmt.Errorf("%s has no CID", e.path())
		}
	}
	return nil
}

func (c *catalog) search(product, version string) (at int, found bool) {
	return slices.BinarySearchFunc(c.Entries, version, func(e entry, version string) int {
		return cmp.Or(strings.Compare(e.Product, product), compareVersions(e.Version, version))
	})
}

// find returns the entry of a release, which may be a removed one.
func (c *catalog) find(product, version string) (entry, bool) {
	if at, found := c.search(product, version); found {
		return c.Entries[at], true
	}
	return entry{}, false
}

// put adds e, unless the catalog has the same or a later revision of its release.
func (c *catalog) put(e entry) {
	switch at, found := c.search(e.Product, e.Version); {
	case !found:
		c.Entries = slices.Insert(c.Entries, at, e)
	case e.Revision > c.Entries[at].Revision:
		c.Entries[at] = e
	}
}

// merge adds the releases of other. Where the two conflict, c wins.
func (c *catalog) merge(other catalog) {
	c.Generation, c.Title, c.Name = max(c.Generation, other.Generation), cmp.Or(c.Title, other.Title), cmp.Or(c.Name, other.Name)
	for _, e := range other.Entries {
		c.put(e)
	}
	c.dropOldNightlies()
}

// dropOldNightlies keeps the latest nightly builds of each product.
func (c *catalog) dropOldNightlies() {
	later := map[string]int{}
	for i := len(c.Entries) - 1; i >= 0; i-- {
		switch e := c.Entries[i]; {
		case !isNightly(e.Version):
		case later[e.Product] == maxNightlies:
			c.Entries = slices.Delete(c.Entries, i, i+1)
		case !e.Removed:
			later[e.Product]++
		}
	}
}

// products returns the releases that are not removed, grouped by product.
func (c *catalog) products() (groups [][]entry) {
	for _, e := range c.Entries {
		switch last := len(groups) - 1; {
		case e.Removed:
		case last >= 0 && groups[last][0].Product == e.Product:
			groups[last] = append(groups[last], e)
		default:
			groups = append(groups, []entry{e})
		}
	}
	return groups
}

// current returns the release of a product that the page offers: the latest of the most stable ones.
func current(releases []entry) entry {
	return slices.MaxFunc(releases, func(a, b entry) int {
		return cmp.Or(cmp.Compare(stability(a.Version), stability(b.Version)), compareVersions(a.Version, b.Version))
	})
}
