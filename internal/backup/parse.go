package backup

import (
	"encoding/json"
	"fmt"
	"iter"
	"runtime"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// What is parsed by one goroutine at a time; the first that is reached ends it.
const (
	partEntries = 256
	partBytes   = 256 << 10
)

// entry is an object of an export, or what stands in its place.
type entry struct {
	text   []byte
	number int
	line   int
	err    error // why it cannot be read
	end    error // in the last entry, which has nothing else: io.EOF, or why the input ends

	listed   bool // it is not written as JSON
	known    bool // it was plain the last time, and is not parsed again
	plain    bool // it is a pin that has nothing unusual, and given is empty
	given    map[string]json.RawMessage
	givenErr error // it is no object
	pin      api.Pin
	pinErr   error // it cannot be a pin
}

func (e *entry) parse(pins *api.PinReader) {
	if e.err != nil || e.end != nil {
		return
	}
	if e.plain = pins.ReadPlain(e.text, &e.pin); e.plain {
		return
	}
	if e.givenErr = json.Unmarshal(e.text, &e.given); e.givenErr != nil {
		return
	}
	e.pinErr = e.pin.UnmarshalJSON(e.text)
	if key, _, twice := syntax.DuplicateKey(e.text); twice {
		e.pinErr = fmt.Errorf("the key %q occurs twice", key)
	}
}

// entries yields the entries in order, parsed on all processors: that is nearly all of
// the work. Each is valid until the next. Nobody reads the input any more when it returns.
func entries(list *pinlist.Reader, memory *Memory) iter.Seq[*entry] {
	again := memory != nil && memory.whole
	return func(yield func(*entry) bool) {
		parts := make(chan chan []entry, runtime.GOMAXPROCS(0))
		spare := make(chan []entry, cap(parts)) // those that were yielded: their memory is used again
		stop := make(chan struct{})
		var running sync.WaitGroup
		defer running.Wait()
		defer close(stop)
		running.Go(func() {
			defer close(parts)
			for ended, number := false, 0; !ended; {
				var part []entry
				select {
				case part = <-spare:
				default:
					part = make([]entry, 0, partEntries)
				}
				part, ended = readPart(list, part, number)
				number += len(part)
				parsed := make(chan []entry, 1)
				select {
				case parts <- parsed:
				case <-stop:
					return
				}
				running.Go(func() {
					var pins api.PinReader
					for i := range part {
						e := &part[i]
						if e.known = again && e.text != nil && !e.listed && memory.has(e.number, e.text, true); !e.known {
							e.parse(&pins)
						}
					}
					parsed <- part
				})
			}
		})
		for parsed := range parts {
			part := <-parsed
			for i := range part {
				if !yield(&part[i]) {
					return
				}
			}
			select {
			case spare <- part[:0]:
			default:
			}
		}
	}
}

// readPart appends the next entries, numbered from first, until there are enough.
func readPart(list *pinlist.Reader, part []entry, first int) (_ []entry, ended bool) {
	for size := 0; len(part) < partEntries && size < partBytes && !ended; {
		record, end := list.Next()
		e := entry{number: first + len(part), line: record.Line, end: end}
		if ended = end != nil; !ended {
			e.text, e.err = record.Object()
			e.listed = record.JSON == nil
		}
		part, size = append(part, e), size+len(e.text)
	}
	return part, ended
}
