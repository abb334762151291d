package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

func openKubo(ctx context.Context, s server) (Source, error) {
	version, err := get[struct{ Version string }](ctx, s, http.MethodPost, "/api/v0/version", nil)
	if err != nil {
		return Source{}, err
	}
	if version.Version == "" {
		return Source{}, errors.New("the response has no version")
	}
	id, err := get[struct {
		ID        string
		Addresses []string
	}](ctx, s, http.MethodPost, "/api/v0/id", nil)
	if err != nil {
		return Source{}, fmt.Errorf("get node addresses: %w", err)
	}
	k := kubo{s, reachable(id.Addresses, s.local())}
	return Source{Name: fmt.Sprintf("Kubo %s, node %s", version.Version, id.ID), Node: id.ID, Pins: k.pins(ctx)}, nil
}

// kubo is a node whose pins are read.
type kubo struct {
	server
	origins []multiaddr.Multiaddr
}

// kuboPin is one streamed entry of 'pin ls', or the complete listing in Keys.
type kuboPin struct {
	Cid, Type, Name string
	Message         string // set if Type is "error"
	Keys            map[string]struct{ Type, Name string }
}

// pins yields recursive pins, then direct ones.
func (k kubo) pins(ctx context.Context) iter.Seq2[Pin, error] {
	return func(yield func(Pin, error) bool) {
		for _, mode := range []api.PinMode{api.ModeRecursive, api.ModeDirect} {
			more, err := k.list(ctx, mode, func(text, name string) bool {
				pin := newPin(text, name)
				pin.Options.Mode, pin.Options.Origins = mode, k.origins
				return yield(pin, nil)
			})
			if err != nil {
				yield(Pin{}, fmt.Errorf("list %s pins: %w", mode, err))
			}
			if err != nil || !more {
				return
			}
		}
	}
}

func (k kubo) list(ctx context.Context, mode api.PinMode, each func(text, name string) bool) (more bool, err error) {
	// Request one JSON document, not a stream: a stream has no final record, so behind a proxy that
	// drops trailers a failed one would look complete.
	var response *http.Response
	// Kubo answers 500 to every command that fails, which a retry does not change.
	err = k.retry(ctx, func(err error) bool { return transient(err) && statusOf(err) != http.StatusInternalServerError }, func() (err error) {
		response, err = k.do(ctx, http.MethodPost, "/api/v0/pin/ls", url.Values{"type": {string(mode)}, "names": {"true"}})
		return err
	})
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	decoder := json.NewDecoder(response.Body)
	for first := true; ; first = false {
		var line kuboPin
		if err := decoder.Decode(&line); errors.Is(err, io.EOF) && !first {
			break
		} else if err != nil {
			return false, fmt.Errorf("pin listing interrupted: %w", err)
		}
		if line.Type == "error" {
			return false, fmt.Errorf("pin listing interrupted: %s", line.Message)
		}
		if line.Cid != "" && !each(line.Cid, line.Name) {
			return false, nil
		}
		for _, text := range slices.Sorted(maps.Keys(line.Keys)) {
			if !each(text, line.Keys[text].Name) {
				return false, nil
			}
		}
	}
	if text := response.Trailer.Get("X-Stream-Error"); text != "" {
		return false, errors.New(text)
	}
	return true, nil
}
