package main

import (
	"context"
	"fmt"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

// withReadings calls try with each CID or path that a pasted link can mean, until one exists. If none does, it
// returns the error for the first.
func (p *program) withReadings(link string, try func(path string) error) error {
	readings, err := reported.Readings(link)
	if err != nil {
		return usagef("%v", err)
	}
	if err = try(readings[0]); api.CodeOf(err) != api.CodeNotFound {
		return err
	}
	for _, path := range readings[1:] {
		if later := try(path); api.CodeOf(later) != api.CodeNotFound {
			p.warn(fmt.Sprintf("%q was not found, so the link is read as %q", readings[0], path))
			return later
		}
	}
	return err
}

// storedPath returns the CID or path that a pasted link means. It asks the cluster only if there are several. Text
// that is no link is returned for the caller to refuse.
func (p *program) storedPath(ctx context.Context, link string) string {
	readings, err := reported.Readings(link)
	if err != nil {
		return link
	}
	found := readings[0]
	if len(readings) > 1 {
		_ = p.withReadings(link, func(path string) error { // the caller's own request reports any error
			_, err := p.cluster.Stat(ctx, path)
			if api.CodeOf(err) != api.CodeNotFound {
				found = path
			}
			return err
		})
	}
	return found
}

// pinLink pins what a pasted link means.
func (p *program) pinLink(ctx context.Context, link string, options api.PinOptions, reset api.Reset, force bool) (result api.PinResult, _ error) {
	err := p.withReadings(link, func(path string) (err error) {
		result, err = p.cluster.Repin(ctx, path, options, reset, force)
		return err
	})
	return result, err
}
