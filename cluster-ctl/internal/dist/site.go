package dist

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Metadata keys of a root's pin.
const (
	metaSite        = "dist-site"
	metaGeneration  = "dist-generation"
	metaParents     = "dist-parents"     // the roots that it replaces, separated by spaces
	metaReplication = "dist-replication" // present if a publisher has chosen the replication factors
)

// maxTextFile limits the size of the JSON and checksum files, which are read into memory.
const maxTextFile = 16 << 20

// Content reads files from the cluster. *client.Client implements it.
type Content interface {
	Stat(ctx context.Context, path string) (api.Entry, error)
	List(ctx context.Context, path string, page api.Page) iter.Seq2[api.Entry, error]
	ReadFile(ctx context.Context, path string, offset, length uint64) (api.Download, error)
}

// Cluster is the part of *client.Client that a Site uses. Allocations must be consistent reads.
type Cluster interface {
	Content
	Add(ctx context.Context, body io.Reader, contentType string, params api.AddParams, emit func(api.AddedOutput) error) error
	Allocations(ctx context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error]
	Pin(ctx context.Context, id api.Cid, options api.PinOptions) (api.PinResult, error)
	Unpin(ctx context.Context, id api.Cid) (api.PinResult, error)
	Name(ctx context.Context, key string) (api.Name, error)
	PublishName(ctx context.Context, key string, update api.NameUpdate) (api.Name, error)
	Now(ctx context.Context) (time.Time, error)
}

// Site is a distribution site in the namespace of its Cluster.
type Site struct {
	Cluster  Cluster
	Names    OwnedNames // if nil, only the keys of nodes are used
	Name     string
	Progress func(bytes uint64) // if set, is called with the bytes that an upload has sent
	// Administrator says that the caller may choose the holders of a pin.
	Administrator bool
}

// snapshot is the state of a site at one moment.
type snapshot struct {
	pins    []api.Pin // all roots
	heads   []api.Pin // the roots that no other replaces, in order of precedence
	catalog catalog   // of all heads together
}

// read returns the state of the site. published is what its IPNS name points to, or "".
func (s Site) read(ctx context.Context, published api.Path) (snapshot, error) {
	state := snapshot{catalog: catalog{Format: catalogFormat, Site: s.Name}}
	for pin, err := range s.Cluster.Allocations(ctx, api.PinFilter{Meta: map[string]string{metaSite: s.Name}}) {
		if err != nil {
			return state, err
		}
		state.pins = append(state.pins, pin)
	}
	state.heads = headsOf(state.pins)
	// If the current root was unpinned or has lost its metadata, only the name still leads to its releases.
	if root, err := api.DecodeCid(strings.TrimPrefix(string(published), "/ipfs/")); err == nil && !slices.ContainsFunc(state.heads, isKept) &&
		!slices.ContainsFunc(state.pins, func(pin api.Pin) bool { return pin.Cid == root }) {
		state.heads = slices.Insert(state.heads, 0, api.Pin{Cid: root, PinOptions: api.PinOptions{ExpireAt: time.Now()}})
	}
	for _, head := range state.heads {
		c, err := readJSON[catalog](ctx, s.Cluster, head.Cid.String()+"/"+catalogFile)
		if err == nil {
			err = c.validate()
		}
		if err != nil {
			return state, fmt.Errorf("cannot read the root %s of the site %s: %w; if that root is lost, start another site with --site",
				head.Cid, s.Name, err)
		}
		for i := range c.Entries {
			c.Entries[i].root = head.Cid
		}
		state.catalog.merge(c)
	}
	return state, nil
}

// headsOf returns the roots that no other replaces. Of two roots with the same parent, the one that was
// pinned first comes first, because its publisher may have reported success without seeing the other.
func headsOf(pins []api.Pin) []api.Pin {
	replaced := map[string]bool{}
	for _, pin := range pins {
		for parent := range strings.FieldsSeq(pin.Metadata[metaParents]) {
			replaced[parent] = true
		}
	}
	heads := slices.DeleteFunc(slices.Clone(pins), func(pin api.Pin) bool { return replaced[pin.Cid.String()] })
	slices.SortStableFunc(heads, func(a, b api.Pin) int {
		return cmp.Or(cmp.Compare(generationOf(b), generationOf(a)), a.Timestamp.Compare(b.Timestamp))
	})
	// A root with an expiry was replaced by one that has expired before it. It counts only if the
	// current root was unpinned.
	if kept := slices.DeleteFunc(slices.Clone(heads), expires); len(kept) > 0 {
		return kept
	}
	return heads[:min(1, len(heads))]
}

func expires(pin api.Pin) bool { return !pin.ExpireAt.IsZero() }

func isKept(pin api.Pin) bool { return !expires(pin) }

func generationOf(pin api.Pin) int {
	generation, _ := strconv.Atoi(pin.Metadata[metaGeneration]) // a pin without one comes last
	return generation
}

func (s Site) errNotPublished() error {
	return fmt.Errorf("there is no site %q; 'cluster-ctl dist publish DIR' creates it, and --site selects another", s.Name)
}

// Listed is a release with its place in the site.
type Listed struct {
	Release
	Current bool     `json:"current"` // the index page offers this version
	Path    api.Path `json:"path"`    // below the site's IPNS name, or below a root if the name may not have the release
}

// Releases returns the site's releases by product, oldest first.
func (s Site) Releases(ctx context.Context) ([]Listed, error) {
	state, err := s.read(ctx, "")
	if err != nil {
		return nil, err
	}
	// The older roots get their expiry once the name points to the new one.
	name := state.catalog.Name
	if slices.ContainsFunc(state.pins, func(pin api.Pin) bool { return isKept(pin) && (len(state.heads) == 0 || pin.Cid != state.heads[0].Cid) }) {
		name = ""
	}
	listed := []Listed{}
	for _, releases := range state.catalog.products() {
		offered := current(releases).Version
		for _, e := range releases {
			base := cmp.Or(string(name), "/ipfs/"+e.root.String())
			listed = append(listed, Listed{Release: e.Release, Current: e.Version == offered, Path: api.Path(base + "/" + e.path())})
		}
	}
	return listed, nil
}

// Root returns the site's current root.
func (s Site) Root(ctx context.Context) (api.Cid, error) {
	state, err := s.read(ctx, "")
	switch {
	case err != nil:
		return api.Cid{}, err
	case len(state.heads) == 0:
		return api.Cid{}, s.errNotPublished()
	}
	return state.heads[0].Cid, nil
}

func readJSON[T catalog | manifest](ctx context.Context, from Content, path string) (value T, err error) {
	file, err := from.ReadFile(ctx, path, 0, 0)
	if err != nil {
		return value, err
	}
	text, err := readText(file)
	if err == nil {
		err = json.Unmarshal(text, &value)
	}
	return value, err
}

// readText reads and closes a small file.
func readText(file io.ReadCloser) ([]byte, error) {
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxTextFile+1))
	if len(text) > maxTextFile {
		return nil, fmt.Errorf("the file has more than %d bytes", maxTextFile)
	}
	return text, err
}
