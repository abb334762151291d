package admin

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

// HTTP headers and trailers of a pinset dump. trailerPins is the number of records, and is sent
// only if the dump is complete.
const (
	trailerPins  = "X-Pins"
	trailerError = "X-Error"
	headerIndex  = "X-Index"
	headerNote   = "X-Note"
)

const paramLocalRead = "local-read"

const (
	// barrierTimeout is how long a read waits for this peer to catch up with the leader. After that, a
	// dump fails, and a hash uses the local state.
	barrierTimeout = 5 * time.Second
	maxImportBytes = 64 << 20
)

// runningPinset accesses the pinset through the admin socket.
type runningPinset struct {
	dir          string
	dial         func(context.Context) (net.Conn, error) // replaces the socket; may be nil
	restrictions api.Restrictions                        // of the data directory and this shell

	local bool // Dump does not ask the leader
}

// DialPinset returns the pinset of a peer that ServeOn serves.
func DialPinset(dir string, dial func(context.Context) (net.Conn, error)) Pinset {
	return runningPinset{dir: dir, dial: dial}
}

func (p runningPinset) send(ctx context.Context, method, path string, body io.Reader) (*http.Response, error) {
	if p.dial != nil {
		return exchange(ctx, p.dir, method, path, body, p.dial)
	}
	return send(ctx, p.dir, method, path, body)
}

func (p runningPinset) get(ctx context.Context, path string, into any) error {
	response, err := p.send(ctx, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	return decodeResponse(response, into)
}

func (runningPinset) Running() bool { return true }
func (runningPinset) Close() error  { return nil }

// LocalRead returns a view of a pinset whose Dump needs no leader. That of a stopped peer never does.
func LocalRead(of Pinset) Pinset {
	if running, ok := of.(runningPinset); ok {
		running.local = true
		return running
	}
	return of
}

func (p runningPinset) Closed(ctx context.Context) (closure managed.Closure, err error) {
	if err = p.get(ctx, "/pinset/closed", &closure); api.CodeOf(err) == api.CodeUnsupported { // the peer runs release 0.6
		return managed.ClosureOf(p.restrictions), nil
	}
	return closure, err
}

func (p runningPinset) Dump(ctx context.Context, namespace string, begin func(uint64) error, each func(backup.Record) error) ([]string, error) {
	path := "/pinset"
	if namespace != "" {
		path += "/namespaces/" + url.PathEscape(namespace)
	}
	if p.local {
		path += "?" + paramLocalRead
	}
	response, err := p.send(ctx, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	index, err := strconv.ParseUint(response.Header.Get(headerIndex), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("the peer's response has no log index: %w", err)
	}
	if err := begin(index); err != nil {
		return nil, err
	}
	pins := 0
	for record, err := range importer.ReadRecords(response.Body) {
		if err != nil {
			return nil, fmt.Errorf("the peer's response was cut off: %w", err)
		}
		if err := each(record); err != nil {
			return nil, err
		}
		pins++
	}
	if response.Trailer.Get(trailerPins) != strconv.Itoa(pins) {
		return nil, fmt.Errorf("the peer's response was cut off after %d pins: %s", pins, response.Trailer.Get(trailerError))
	}
	return response.Header.Values(headerNote), nil
}

func (p runningPinset) Import(ctx context.Context, pins *importer.Lines) (importer.ImportResult, error) {
	return p.change(ctx, "/pinset/import", pins)
}

func (p runningPinset) Remove(ctx context.Context, pins *importer.Lines) (importer.ImportResult, error) {
	return p.change(ctx, "/pinset/remove", pins)
}

func (p runningPinset) Tenants(ctx context.Context) (importer.TenantsResult, error) {
	var out importer.TenantsResult
	return out, p.get(ctx, "/pinset/tenants", &out)
}

func (p runningPinset) ImportTenants(ctx context.Context, records *importer.Lines) (importer.ImportResult, error) {
	return p.change(ctx, "/pinset/tenants", records)
}

func (p runningPinset) change(ctx context.Context, path string, pins *importer.Lines) (importer.ImportResult, error) {
	var out importer.ImportResult
	response, err := p.send(ctx, http.MethodPost, path, bytes.NewReader(pins.Text()))
	if err != nil {
		return out, err
	}
	return out, decodeResponse(response, &out)
}

func (p runningPinset) Hash(ctx context.Context) (HashResult, error) {
	var out HashResult
	return out, p.get(ctx, "/pinset/hash", &out)
}

func (p runningPinset) Check(ctx context.Context) (CheckResult, error) {
	var out CheckResult
	return out, p.get(ctx, "/pinset/check", &out)
}
