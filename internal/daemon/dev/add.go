package dev

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/http/inprocess"
)

const (
	addedCopies = 2 // unless the cluster has only one peer
	statusPoll  = 20 * time.Millisecond
)

// Added describes a stored path of Options.Add.
type Added struct {
	Path   string  `json:"path"`
	Cid    api.Cid `json:"cid"`
	Copies int     `json:"copies"`
	// Link is the content's URL on the first peer's gateway, or empty if that has none.
	Link    string `json:"link,omitempty"`
	Warning string `json:"warning,omitempty"`
}

// Added returns what the cluster has stored. It is valid once Run has called ready.
func (c *Cluster) Added() []Added { return c.added }

// filesAt selects what "cluster-ctl add -r --dereference-args" would, so hidden files stay out.
func filesAt(path string) client.Files {
	return client.Files{Paths: []string{path}, Recursive: true, Follow: true}
}

// checkAddable refuses a path that cannot be read, or that would expose the keys in the peers' directory.
func checkAddable(path, peersDir string) error {
	if err := filesAt(path).Check(); err != nil {
		return err
	}
	for _, pair := range [][2]string{{path, peersDir}, {peersDir, path}} {
		if below, err := filepath.Rel(realPath(pair[0]), realPath(pair[1])); err == nil && filepath.IsLocal(below) {
			return fmt.Errorf("it overlaps %s, which holds the peers' private keys; add another path, or move the peers with --dir", peersDir)
		}
	}
	return nil
}

// realPath returns an absolute path without symbolic links. Its last elements need not exist yet.
func realPath(path string) string {
	if working, err := os.Getwd(); err == nil && !filepath.IsAbs(path) {
		path = working + string(filepath.Separator) + path // filepath.Abs would drop a link before ".."
	}
	resolved, err := filepath.EvalSymlinks(path)
	if parent := filepath.Dir(path); err != nil && parent != path {
		return filepath.Join(realPath(parent), filepath.Base(path))
	}
	return resolved
}

// addAll stores Options.Add through a peer.
func (c *Cluster) addAll(ctx context.Context, via *daemon.Daemon) error {
	listener := inprocess.NewListener()
	rest, err := listener.Client()
	if err != nil {
		return err
	}
	var serving sync.WaitGroup
	defer serving.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	serving.Go(func() { listener.Serve(ctx, via.REST()) })
	for _, path := range c.opts.Add {
		added, err := c.add(ctx, rest, path)
		if err != nil {
			// Not wrapped: Run takes a cancelled start for a normal end, but an interrupted add has failed.
			return fmt.Errorf("--add %s: %v", path, err)
		}
		c.added = append(c.added, added)
	}
	return nil
}

// add stores a path, and returns when its holders report complete copies.
func (c *Cluster) add(ctx context.Context, rest *client.Client, path string) (Added, error) {
	added, params := Added{Path: path, Copies: min(addedCopies, len(c.peers))}, api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = added.Copies, added.Copies
	err := rest.AddPaths(ctx, filesAt(path), params, func(out api.AddedOutput) error {
		added.Cid, added.Warning = out.Cid, out.Warning // the root comes last
		return nil
	})
	if err != nil {
		return Added{}, err
	}
	if gateway := c.peers[0].Gateway; gateway != "" {
		added.Link = gateway + "/ipfs/" + added.Cid.String()
	}
	_, err = rest.WaitFor(ctx, added.Cid, api.StatusPinned, added.Copies, statusPoll)
	return added, err
}
