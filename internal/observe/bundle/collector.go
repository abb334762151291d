package bundle

import (
	"archive/zip"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	maxCalls    = 32          // peers that are collected at a time
	maxFiles    = 32          // of one peer
	peerTimeout = time.Minute // besides the time for profiling
	maxName     = 40
)

// Collector makes one bundle at a time. The caller sets all exported fields.
type Collector struct {
	Self    peer.ID
	Members func() map[peer.ID]string // with their names, including this peer
	Cluster []Source
	FilesOf func(ctx context.Context, id peer.ID, profile time.Duration) Files
	Wall    func() time.Time

	busy sync.Mutex
}

// Write streams a bundle to w. It writes nothing if it returns not_found or conflict.
func (c *Collector) Write(ctx context.Context, req api.BundleRequest, w io.Writer) error {
	parts, err := c.choose(req.Peers)
	if err != nil {
		return err
	}
	if !c.busy.TryLock() {
		return api.Errorf(api.CodeConflict, "this peer is already collecting a debug bundle; try again when that has finished")
	}
	defer c.busy.Unlock()
	manifest := api.BundleManifest{Time: c.Wall().UTC(), Collector: c.Self, Cluster: api.BundlePart{Directory: "cluster"}, Peers: parts}
	out := &archive{zip: zip.NewWriter(w), modified: manifest.Time}
	calls, running := errgroup.WithContext(ctx)
	calls.SetLimit(maxCalls + 1)
	calls.Go(func() error { return out.addAll(&manifest.Cluster, Read(running, c.Cluster...)) })
	for i := range parts {
		calls.Go(func() error {
			if running.Err() != nil {
				return running.Err()
			}
			ctx, cancel := context.WithTimeout(running, req.Profile+peerTimeout)
			defer cancel()
			return out.addAll(&parts[i], c.FilesOf(ctx, parts[i].Peer, req.Profile))
		})
	}
	if err := cmp.Or(calls.Wait(), ctx.Err()); err != nil {
		return err
	}
	last := Value(api.BundleManifestFile, func() api.BundleManifest { return manifest }).read(ctx)
	if last.Error != "" {
		return errors.New("encode the manifest: " + last.Error)
	}
	return errors.Join(out.add(last.Name, last.Data), out.zip.Close())
}

// choose returns an empty part for each of the given members, or for all.
func (c *Collector) choose(ids []peer.ID) (parts []api.BundlePart, _ error) {
	members := c.Members()
	if len(ids) == 0 {
		ids = slices.Collect(maps.Keys(members))
	}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		name, ok := members[id]
		if !ok {
			return nil, api.Errorf(api.CodeNotFound, "%s is not a member of this cluster; 'cluster-ctl peers ls' lists them", id)
		}
		parts = append(parts, api.BundlePart{Peer: id, PeerName: name, Directory: "peers/" + pathSegment(name) + "-" + id.String()})
	}
	slices.SortStableFunc(parts, func(a, b api.BundlePart) int { return cmp.Compare(a.PeerName, b.PeerName) })
	return parts, nil
}

var unsafeInPath = regexp.MustCompile(`^[.-]|^$|[^\w.-]`)

// pathSegment makes a name that another peer chose safe to extract.
func pathSegment(name string) string {
	return unsafeInPath.ReplaceAllString(name[:min(len(name), maxName)], "_")
}

// archive is a zip file that several goroutines add to.
type archive struct {
	mu       sync.Mutex
	zip      *zip.Writer
	modified time.Time
}

// addAll adds files to the directory of part, and records them there. It fails only if the archive does.
func (a *archive) addAll(part *api.BundlePart, files Files) error {
	part.Files, part.Missing = []string{}, map[string]string{}
	for file, err := range files {
		if err == nil && len(part.Files)+len(part.Missing) == maxFiles {
			err = errors.New("the peer sent too many files")
		}
		switch name := pathSegment(file.Name); {
		case err != nil:
			part.Error = err.Error()
			return nil
		case file.Error != "":
			part.Missing[name] = file.Error
		default:
			if err := a.add(part.Directory+"/"+name, file.Data); err != nil {
				return err
			}
			part.Files = append(part.Files, name)
		}
	}
	return nil
}

func (a *archive) add(name string, data []byte) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	header := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: a.modified}
	header.SetMode(0o600)
	w, err := a.zip.CreateHeader(header)
	if err == nil {
		_, err = w.Write(data)
	}
	return err
}
