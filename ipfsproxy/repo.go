package ipfsproxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/dustin/go-humanize"
	"github.com/ipfs/go-cid"
)

var repoStatOptions = []option{{"size-only", "s", boolOpt}, {"human", "H", boolOpt}}

var repoGCOptions = []option{{"stream-errors", "", boolOpt}, {"quiet", "q", boolOpt}, {"silent", "", boolOpt}}

// repoStats is the output of repo/stat. RepoPath is empty for a cluster, and Version is that of
// this peer's repository.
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

// repoStat reports totals over all peers. The Server header lets a peer of another cluster detect
// that its external node is really a cluster.
func (p *proxy) repoStat(ctx context.Context, c *call, a *response) error {
	a.w.Header().Set("Server", "holdfast/ipfsproxy")
	if c.flag("size-only", false) {
		stat := p.deps.Service.RepoSizes(ctx)
		return a.emitOnce(repoStats{RepoSize: stat.RepoSize, StorageMax: stat.StorageMax, sizeOnly: true, human: c.flag("human", false)})
	}
	stat, err := p.deps.Service.RepoStat(ctx)
	if err != nil {
		return err
	}
	return a.emitOnce(repoStats{RepoSize: stat.RepoSize, StorageMax: stat.StorageMax, NumObjects: stat.NumObjects,
		Version: p.repoVersion(ctx), human: c.flag("human", false)})
}

// repoVersion returns this peer's repository version in repo/stat format, or "" on error: the
// totals are useful without it.
func (p *proxy) repoVersion(ctx context.Context) string {
	var repo struct{ Version string }
	body, err := p.callNode(ctx, "repo/version")
	if err == nil {
		err = json.Unmarshal(body, &repo)
	}
	if err != nil {
		p.deps.Logger.Debug("cannot read repository version", "error", err)
		return ""
	}
	return "fs-repo@" + repo.Version
}

// gcOutput is one output of repo/gc: a removed block or an error.
type gcOutput struct {
	Key   cid.Cid
	Error string `json:",omitempty"`

	quiet bool
}

func (v gcOutput) text() string {
	switch {
	case v.Error != "":
		return "Error: " + v.Error + "\n"
	case v.quiet:
		return v.Key.String() + "\n"
	}
	return "removed " + v.Key.String() + "\n"
}

// repoGC runs GC on every peer and reports the removed blocks.
func (p *proxy) repoGC(ctx context.Context, c *call, a *response) error {
	var failed []error
	stream, silent, quiet := c.flag("stream-errors", false), c.flag("silent", false), c.flag("quiet", false)
	report := func(peer, text string) error {
		err := errors.New("peer " + peer + ": " + text)
		failed = append(failed, err)
		if !stream {
			return nil
		}
		return a.emit(gcOutput{Error: err.Error()})
	}
	for step, err := range p.deps.Service.RepoGC(ctx, false) {
		if err == nil && step.Error != "" {
			err = report(step.Peer.String(), step.Error)
		}
		for _, key := range step.Keys {
			switch {
			case err != nil:
			case key.Error != "":
				err = report(step.Peer.String(), key.Error)
			case !silent:
				err = a.emit(gcOutput{Key: key.Key.Cid, quiet: quiet})
			}
		}
		if err != nil {
			return err
		}
	}
	if len(failed) == 0 {
		return nil
	}
	if err := a.sendCompleted(); err != nil { // report the blocks that were removed despite the errors
		return err
	}
	if stream {
		return errors.New("encountered errors during gc run")
	}
	return errors.Join(failed...)
}
