package backup

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// maxClaimsBytes limits the claims in one line, well below the longest line that readers accept.
const maxClaimsBytes = 512 << 10

// Writer writes an export. For plain pins, that is the format of IPFS Cluster's "state export" and
// "state import". The first and last line carry marker fields, which other readers ignore, so that
// any truncation can be detected.
type Writer struct {
	out   io.Writer
	last  []byte // the latest line without its closing brace, buffered in case it needs the end marker
	lines uint64

	// Closed are the settings that close access to the cluster. Set it before the first record.
	Closed managed.Closure

	// Pins counts the pins without claims and the claims written; the others count their lines.
	Pins, Namespaces, Tokens, Records, Shards uint64
}

// NewWriter returns a Writer to out. Call End after the last record.
func NewWriter(out io.Writer) *Writer { return &Writer{out: out} }

// Write writes the line of a pin that has no claim records.
func (w *Writer) Write(pin api.Pin) error { return w.WriteRecord(Record{Pin: pin}) }

// WriteRecord writes the lines of a record.
func (w *Writer) WriteRecord(record Record) error {
	switch {
	case record.Namespace != nil:
		w.Namespaces++
		return w.writeLine(newNamespaceLine(record.Namespace))
	case record.Token != nil:
		w.Tokens++
		return w.writeLine(newTokenLine(record.Token))
	case record.Stored != nil:
		w.Records++
		return w.writeLine(newRecordLine(record.Stored))
	case record.Pin.IsShard():
		w.Shards++
		record.Pin.Type = shardType(&record.Pin)
		return w.writePin(pinLine{Pin: record.Pin})
	case len(record.Claims) == 0:
		w.Pins++
		line := pinLine{Pin: record.Pin}
		line.Metadata = line.SyncTimes.take("", line.Metadata)
		return w.writePin(line)
	}
	w.Pins += uint64(len(record.Claims))
	own, separate := splitClaims(record.Claims)
	if len(own) > 0 {
		line, err := defaultLine(own, record.Pin)
		if err != nil {
			return err
		}
		if len(line.Claims) > maxClaimsBytes {
			separate = record.Claims
		} else if err := w.writePin(line); err != nil {
			return err
		}
	}
	for _, stored := range separate {
		claim, trashed := splitTrashed(stored)
		fields := newClaimFields(claim, record.Pin.Sharding)
		fields.Trashed = trashed
		line := pinLine{Pin: claimPin(claim, record.Pin), Claim: &fields}
		line.Type, line.Namespace = pinlist.TypeClaim, claim.Namespace
		line.Metadata = line.SyncTimes.take(claim.ID.Key, line.Metadata)
		if err := w.writePin(line); err != nil {
			return err
		}
	}
	return nil
}

// pinLine is the JSON line that describes a pin or a claim in an export.
type pinLine struct {
	api.Pin
	Claim  *claimFields    `json:"claim,omitempty"`
	Claims json.RawMessage `json:"claims,omitempty"`

	SyncTimes syncTimes `json:"sync_times,omitempty"`
}

// defaultLine merges the default namespace's claims on a CID into one pin line that lists them,
// because importers that do not know claims accept each CID only once.
func defaultLine(claims []api.Claim, placed api.Pin) (line pinLine, err error) {
	claims = slices.Clone(claims)
	for i := range claims {
		claims[i].Options.Metadata = line.SyncTimes.take(claims[i].ID.Key, claims[i].Options.Metadata)
	}
	merged := claims[len(claims)-1]
	merged.Options, _ = api.MergeClaims(claims)
	list := make([]claimFields, len(claims))
	for i := range claims {
		if list[i] = newClaimFields(claims[i], placed.Sharding); len(claims) > 1 {
			list[i].Options = (*claimOptions)(&claims[i].Options)
		}
	}
	line.Pin = claimPin(merged, placed)
	line.Claims, err = encode(list)
	return line, err
}

// writePin writes a line without its revision, which is meaningless in another cluster.
func (w *Writer) writePin(line pinLine) error {
	line.Revision = 0
	if line.Allocations == nil {
		line.Allocations = []peer.ID{}
	}
	if err := w.writeLine(line); err != nil {
		return fmt.Errorf("write pin %s: %w", line.Cid, err)
	}
	return nil
}

func (w *Writer) writeLine(object any) error {
	if err := w.flush(""); err != nil {
		return err
	}
	line, err := encode(object)
	if err != nil {
		return err
	}
	w.lines++
	if w.last = bytes.TrimSuffix(line, []byte("}")); w.lines == 1 {
		begins := []byte("true")
		if len(w.Closed) > 0 {
			begins, err = encode(header{ClosedBy: w.Closed})
		}
		w.last = fmt.Appendf(w.last, ",%q:%s", pinlist.KeyExportBegins, begins)
	}
	return err
}

// header describes an export as a whole. It is the value of the first marker, because IPFS Cluster would refuse
// a line of its own. An empty one is written as true.
type header struct {
	ClosedBy managed.Closure `json:"closed_by"`
}

// encode is json.Marshal without HTML escapes.
func encode(value any) ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return bytes.TrimSpace(text.Bytes()), err
}

// End writes the last line with the end marker.
func (w *Writer) End() error { return w.flush(fmt.Sprintf(",%q:%d", pinlist.KeyExportEnds, w.lines)) }

func (w *Writer) flush(more string) error {
	if w.last == nil {
		return nil
	}
	_, err := w.out.Write(append(append(w.last, more...), "}\n"...))
	w.last = nil
	return err
}

// WriteFile atomically creates or replaces a file with the output of write. The content is
// compressed if path ends in .gz.
func WriteFile(fs vfs.FS, path string, write func(io.Writer) error) error {
	err := atomicfile.ReplaceWith(fs, path, func(file io.Writer) error {
		buffered := bufio.NewWriterSize(file, 256<<10)
		if err := writeBody(buffered, path, write); err != nil {
			return err
		}
		return buffered.Flush()
	})
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

func writeBody(out io.Writer, path string, write func(io.Writer) error) error {
	if !strings.HasSuffix(path, ".gz") {
		return write(out)
	}
	packed := gzip.NewWriter(out)
	if err := write(packed); err != nil {
		return err
	}
	return packed.Close()
}
