package main

import (
	"archive/zip"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

func debugCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "debug",
		Usage: "Collect information for troubleshooting",
		Subcommands: []*cli.Command{{
			Name:  "bundle",
			Usage: "Save the peers' profiles, redacted settings and state in a zip archive",
			Description: "The command needs the scope admin, and no leader. What cannot be collected, as from a peer that is down, " +
				"is listed and does not change the exit code.\n\n" +
				"The archive has no passwords, tokens, keys or content. It does have addresses, user and namespace names, and some CIDs.",
			Flags: []cli.Flag{
				&cli.StringFlag{Name: "output", Aliases: []string{"o"}, TakesFile: true, DefaultText: "holdfast-debug-TIME.zip", Usage: "save as `FILE`"},
				&cli.BoolFlag{Name: "force", Usage: "overwrite an existing file"},
				&cli.StringSliceFlag{Name: "peer", Usage: "include only `PEER`, given by name or ID; can be repeated (default: all peers)"},
				&cli.StringFlag{Name: "profile", Value: api.DefaultProfile.String(),
					Usage: "record the CPU, mutex and block profiles for `DURATION`, up to 1m; 0s omits them"},
			},
			Action: p.debugBundle,
		}},
	}
}

// savedBundle is the result of 'debug bundle'.
type savedBundle struct {
	File  string `json:"file"`
	Bytes int64  `json:"bytes"`
	api.BundleManifest
}

func (p *program) debugBundle(c *cli.Context) error {
	profile, err := syntax.Duration(c.String("profile"))
	if err != nil || profile < 0 || profile > api.MaxProfile {
		return usagef("--profile: %q is not a duration from 0s to 1m, such as 10s", c.String("profile"))
	}
	path := cmp.Or(c.String("output"), ops.BundleName(time.Now()))
	_, absent := os.Lstat(path) // a symlink exists even if it cannot be followed
	switch info, err := os.Stat(path); {
	case path == "-" || err == nil && !info.Mode().IsRegular():
		return usagef("--output: %q is not a regular file; give a file name, such as debug.zip", path)
	case absent == nil && !c.Bool("force"):
		return usagef("%q exists; choose another name with --output, or overwrite it with --force", path)
	}
	req := api.BundleRequest{Profile: profile}
	for _, text := range c.StringSlice("peer") {
		id, err := p.resolvePeer(c.Context, text)
		if err != nil {
			return fmt.Errorf("--peer: %w", err)
		}
		req.Peers = append(req.Peers, id)
	}
	saved, err := p.saveBundle(c.Context, req, path)
	return printResult(&p.Screen, saved, err, writeSavedBundle)
}

// saveBundle gives the file its name only once it is a complete archive.
func (p *program) saveBundle(ctx context.Context, req api.BundleRequest, path string) (saved savedBundle, _ error) {
	began := false
	err := atomicfile.Rewrite(path, atomicfile.Secret, func(file *os.File) error {
		began = true
		body, err := p.cluster.DebugBundle(ctx, req)
		if err != nil {
			return err
		}
		defer body.Close()
		if saved.Bytes, err = io.Copy(file, body); err != nil {
			return fmt.Errorf("the bundle was not saved: %w", err)
		}
		if saved.BundleManifest, err = readBundleManifest(file, saved.Bytes); err != nil {
			return api.Errorf(api.CodeUnavailable, "the response is not a complete bundle: %w; try again", err)
		}
		return nil
	})
	if !began {
		return saved, usagef("cannot write to %q: %v; choose another directory with --output", filepath.Dir(path), cmp.Or(errors.Unwrap(err), err))
	}
	saved.File = path
	return saved, err
}

func readBundleManifest(file io.ReaderAt, size int64) (manifest api.BundleManifest, _ error) {
	const maxManifestBytes = 4 << 20
	archive, err := zip.NewReader(file, size)
	if err != nil {
		return manifest, err
	}
	entry, err := archive.Open(api.BundleManifestFile)
	if err != nil {
		return manifest, err
	}
	defer entry.Close()
	err = json.NewDecoder(io.LimitReader(entry, maxManifestBytes)).Decode(&manifest)
	return manifest, err
}

func writeSavedBundle(w io.Writer, saved savedBundle) {
	complete := 0
	for _, part := range saved.Peers {
		if part.Error == "" && len(part.Missing) == 0 {
			complete++
		}
	}
	fmt.Fprintf(w, "Saved %s (%s). Complete peers: %d of %d.\n", show.Name(saved.File), humanize.IBytes(uint64(saved.Bytes)), complete, len(saved.Peers))
	for _, part := range append(saved.Peers, saved.Cluster) {
		name := show.Name(cmp.Or(part.PeerName, part.Directory))
		if part.Error != "" {
			fmt.Fprintf(w, "%s is incomplete: %s\n", name, show.Sentence(part.Error))
		}
		for _, file := range slices.Sorted(maps.Keys(part.Missing)) {
			fmt.Fprintf(w, "%s lacks %s: %s\n", name, show.Name(file), show.Sentence(part.Missing[file]))
		}
	}
}
