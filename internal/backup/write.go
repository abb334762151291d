package backup

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// Writer writes pins as one JSON object per line, the format of IPFS Cluster's "state export" and
// "state import". The first and last pin carry marker fields, which other readers ignore, so that
// any truncation can be detected.
type Writer struct {
	out  io.Writer
	last []byte // the latest pin, buffered in case it needs the end marker
	Pins uint64 // number of pins written
}

// NewWriter returns a Writer to out. Call End after the last pin.
func NewWriter(out io.Writer) *Writer { return &Writer{out: out} }

// Write writes one pin, without its revision, which is meaningless in another cluster.
func (w *Writer) Write(pin api.Pin) error {
	if err := w.flush(""); err != nil {
		return err
	}
	pin.Revision = 0
	if pin.Allocations == nil {
		pin.Allocations = []peer.ID{}
	}
	var line bytes.Buffer
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(pin); err != nil {
		return fmt.Errorf("write pin %s: %w", pin.Cid, err)
	}
	w.Pins++
	if w.last = bytes.TrimSuffix(bytes.TrimSpace(line.Bytes()), []byte("}")); w.Pins == 1 {
		w.last = fmt.Appendf(w.last, ",%q:true", pinlist.KeyExportBegins)
	}
	return nil
}

// End writes the last pin with the end marker.
func (w *Writer) End() error { return w.flush(fmt.Sprintf(",%q:%d", pinlist.KeyExportEnds, w.Pins)) }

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
