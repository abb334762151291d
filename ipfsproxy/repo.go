package ipfsproxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/ipfs/go-cid"
)

var repoStatOptions = []option{{"size-only", "s", isBool}, {"human", "H", isBool}}

var repoGCOptions = []option{{"stream-errors", "", isBool}, {"quiet", "q", isBool}, {"silent", "", isBool}}

// repoStats is the size of a repository; the cluster has no single path, and the
// version is that of the asked peer's repository.
type repoStats struct {
	RepoSize   uint64
	StorageMax uint64
	NumObjects uint64
	RepoPath   string
	Version    string

	sizeOnly, human bool
}

func (v repoStats) text() string {
	size := func(bytes uint64) string { return strconv.FormatUint(bytes, 10) }
	if v.human {
		size = humanize.Bytes
	}
	sizes := fmt.Sprintf("RepoSize:   %s\nStorageMax: %s\n", size(v.RepoSize), size(v.StorageMax))
	if v.sizeOnly {
		return sizes
	}
	return fmt.Sprintf("NumObjects: %d\n%sRepoPath:   %s\nVersion:    %s\n", v.NumObjects, sizes, v.RepoPath, v.Version)
}

// repoStat sums over the peers. A peer of another cluster that keeps its blocks here must
// know that no single node answers.
func (p *proxy) repoStat(ctx context.Context, c *call, a *answer) error {
	a.w.Header().Set("Server", "holdfast/ipfsproxy")
	if c.on("size-only", false) {
		stat := p.deps.Service.RepoSizes(ctx)
		return a.once(repoStats{RepoSize: stat.RepoSize, StorageMax: stat.StorageMax, sizeOnly: true, human: c.on("human", false)})
	}
	stat, err := p.deps.Service.RepoStat(ctx)
	if err != nil {
		return err
	}
	return a.once(repoStats{RepoSize: stat.RepoSize, StorageMax: stat.StorageMax, NumObjects: stat.NumObjects,
		Version: p.repoVersion(ctx), human: c.on("human", false)})
}

// repoVersion returns the version of this peer's repository as repo/stat shows it, or "" if the
// node does not answer: the sums are still useful then.
func (p *proxy) repoVersion(ctx context.Context) string {
	var repo struct{ Version string }
	body, err := p.askNode(ctx, "repo/version")
	if err == nil {
		err = json.Unmarshal(body, &repo)
	}
	if err != nil {
		p.deps.Logger.Debug("repository version not read", "error", err)
		return ""
	}
	return "fs-repo@" + repo.Version
}

// collected is one block that is gone, or an error.
type collected struct {
	Key   cid.Cid
	Error string `json:",omitempty"`

	quiet bool
}

func (v collected) text() string {
	switch {
	case v.Error != "":
		return "Error: " + v.Error + "\n"
	case v.quiet:
		return v.Key.String() + "\n"
	}
	return "removed " + v.Key.String() + "\n"
}

// repoGC collects garbage on every peer, and tells of blocks as they go.
func (p *proxy) repoGC(ctx context.Context, c *call, a *answer) error {
	var failed []error
	stream, silent, quiet := c.on("stream-errors", false), c.on("silent", false), c.on("quiet", false)
	tell := func(peer, text string) error {
		if !strings.HasPrefix(text, "peer "+peer) {
			text = "peer " + peer + ": " + text
		}
		err := errors.New(text)
		failed = append(failed, err)
		if !stream {
			return nil
		}
		return a.add(collected{Error: err.Error()})
	}
	for step, err := range p.deps.Service.RepoGC(ctx, false) {
		if err == nil && step.Error != "" {
			err = tell(step.Peer.String(), step.Error)
		}
		for _, key := range step.Keys {
			switch {
			case err != nil:
			case key.Error != "":
				err = tell(step.Peer.String(), key.Error)
			case !silent:
				err = a.add(collected{Key: key.Key.Cid, quiet: quiet})
			}
		}
		if err != nil {
			return err
		}
	}
	if len(failed) == 0 {
		return nil
	}
	if err := a.tellDone(); err != nil { // the others' blocks are gone
		return err
	}
	if stream {
		return errors.New("encountered errors during gc run")
	}
	return errors.Join(failed...)
}
