package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"runtime"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// Limits of a chunk, the unit of parallel parsing.
const (
	chunkEntries = 256
	chunkBytes   = 256 << 10
)

// entry is one record of the input.
type entry struct {
	text   []byte
	number int
	line   int
	err    error // why the record cannot be read
	end    error // set only in a final, otherwise empty entry: io.EOF or the read error

	listed    bool // comes from a non-JSON list
	known     bool // the first read parsed it by the fast path, so it is not parsed again
	plain     bool // parsed by the fast path; fields is empty
	fields    map[string]json.RawMessage
	objectErr error // set if the text is not a JSON object
	pin       api.Pin
	pinErr    error // set if the object is not a valid pin, namespace or token
	tenant    tenantFields
	record    Record // the namespace or token, if the entry is one
}

func (e *entry) parse(pins *api.PinReader) {
	if e.err != nil || e.end != nil {
		return
	}
	if e.plain = pins.ReadPlain(e.text, &e.pin) && e.pin.Namespace == ""; e.plain {
		return
	}
	if e.objectErr = json.Unmarshal(e.text, &e.fields); e.objectErr != nil {
		return
	}
	if e.pinErr = json.Unmarshal(e.text, &e.tenant); e.pinErr != nil {
		e.pinErr = errors.New(`"type" and "namespace" must be strings`)
	} else if e.tenant.Type != pinlist.TypeRecord && string(e.fields["reference"]) == recordReference {
		e.pinErr = fmt.Errorf(`the "type" of a record must be "record", not %.40q`, e.tenant.Type)
	} else if !e.parseTenant() {
		e.pinErr = e.pin.UnmarshalJSON(e.text)
	}
	if key, _, found := syntax.DuplicateKey(e.text); found {
		e.pinErr = fmt.Errorf("duplicate key %q", key)
	}
}

// entries yields the entries in order. It parses them in parallel, because parsing is nearly all of
// the work. Each entry is valid until the next. The input is no longer being read when the
// iteration returns.
func entries(list *pinlist.Reader, memory *Memory) iter.Seq[*entry] {
	secondRead := memory != nil && memory.complete
	return func(yield func(*entry) bool) {
		chunks := make(chan chan []entry, runtime.GOMAXPROCS(0))
		spare := make(chan []entry, cap(chunks)) // yielded chunks, for reuse
		stop := make(chan struct{})
		var running sync.WaitGroup
		defer running.Wait()
		defer close(stop)
		running.Go(func() {
			defer close(chunks)
			for ended, number := false, 0; !ended; {
				var chunk []entry
				select {
				case chunk = <-spare:
				default:
					chunk = make([]entry, 0, chunkEntries)
				}
				chunk, ended = readChunk(list, chunk, number)
				number += len(chunk)
				parsed := make(chan []entry, 1)
				select {
				case chunks <- parsed:
				case <-stop:
					return
				}
				running.Go(func() {
					var pins api.PinReader
					for i := range chunk {
						e := &chunk[i]
						if e.known = secondRead && e.text != nil && !e.listed && memory.has(e.number, e.text, true); !e.known {
							e.parse(&pins)
						}
					}
					parsed <- chunk
				})
			}
		})
		for parsed := range chunks {
			chunk := <-parsed
			for i := range chunk {
				if !yield(&chunk[i]) {
					return
				}
			}
			select {
			case spare <- chunk[:0]:
			default:
			}
		}
	}
}

// readChunk appends entries, numbered from first, until the chunk is full or the input ends.
func readChunk(list *pinlist.Reader, chunk []entry, first int) (_ []entry, ended bool) {
	for size := 0; len(chunk) < chunkEntries && size < chunkBytes && !ended; {
		record, end := list.Next()
		e := entry{number: first + len(chunk), line: record.Line, end: end}
		if ended = end != nil; !ended {
			e.text, e.err = record.Object()
			e.listed = record.JSON == nil
		}
		chunk, size = append(chunk, e), size+len(e.text)
	}
	return chunk, ended
}
