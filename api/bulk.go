package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// Limits of bulk writes.
const (
	// MaxBulkLine is the most bytes that one line may have: the longest name,
	// metadata and origins fit, escapes included.
	MaxBulkLine = 128 << 10
	// MaxBulkChunk is the most lines that are decided together.
	MaxBulkChunk = 1024
)

// BulkLine is one line of a bulk write: keep a CID, or what a path leads to,
// or let go of it. Its JSON is {"cid":…, options…}, {"path":…, options…} or
// {"unpin": CID or path}. With "force": true it does to a protected pin what it says, and with "confirm": TOKEN
// it unpins though many pins have gone.
//
// Between peers each field that is sent costs about the same, so empty ones are left out
// (the codec tags, here and in what a line and its result are made of).
type BulkLine struct {
	Line    int        // number in the input, from 1
	Cid     Cid        `codec:",omitempty"` // undefined: Path says what it is about
	Path    Path       `codec:",omitempty"`
	Unpin   bool       `codec:",omitempty"`
	Force   bool       `codec:",omitempty"` // also if the pin is protected
	Options PinOptions `codec:",omitempty"`
	// Import, when set, says that the pin comes from an export. It has no JSON.
	Import *Import `codec:",omitempty"`
	// Revision, when set, is that of the pin that is to go: an unpin leaves any
	// other as it is. It has no JSON.
	Revision uint64 `codec:",omitempty"`
	// RequestID makes a repeat of the line safe, as that of PinRequest does.
	RequestID string `codec:",omitempty"`
	// Confirm is the token of an unconfirmed unpin that is repeated.
	Confirm string `codec:",omitempty"`
	// By is who asks, for all lines that are decided with this one: only the first
	// has it.
	By *Asker `codec:",omitempty"`
	// Err, when set, is what is wrong with the line: it is answered, in its
	// place, and not carried out.
	Err *Error `codec:",omitempty"`
}

// Import is what an export says of a pin besides its options, of which
// PinUpdate is no wish here but a note that is kept.
type Import struct {
	Timestamp   time.Time // zero: now
	Allocations []peer.ID `codec:",omitempty"` // they hold as far as they are members
}

// bulkJSON are the keys of a line. A pin as the listings show it is a line too:
// what the cluster decides is read and left aside.
type bulkJSON struct {
	Unpin   string `json:"unpin"`
	Force   bool   `json:"force"`
	Confirm string `json:"confirm"`
	Path    string `json:"path"`
	Cid     string `json:"cid"`
	PinOptions
	Type     PinType `json:"type"`
	MaxDepth *int    `json:"max_depth"`

	Allocations any `json:"allocations"`
	Reference   any `json:"reference"`
	Timestamp   any `json:"timestamp"`
	Revision    any `json:"revision"`
	Blocks      any `json:"blocks"`
	Bytes       any `json:"bytes"`
	// The first and the last pin of an export have these.
	ExportBegins any `json:"export_begins"`
	ExportEnds   any `json:"export_ends"`

	// These hide the fields of PinOptions to accept more spellings.
	ExpireAt syntax.JSONTime    `json:"expire_at"`
	Metadata syntax.JSONStrings `json:"metadata"`
	MaxSize  syntax.JSONSize    `json:"max_size"`

	// Origins hides the field of PinOptions, which does not read itself.
	Origins []string `json:"origins"`
	// Protect does so because "false" is a wish, too.
	Protect *bool `json:"protect"`
	// UnmarshalJSON hides that of PinOptions, which would read the whole line.
	UnmarshalJSON struct{} `json:"-"`
}

// UnmarshalJSON reads a line; the options are checked. All errors have code
// invalid. Unknown keys are refused: a misspelt one would be a wish that nobody
// heard.
func (l *BulkLine) UnmarshalJSON(data []byte) error {
	if text, ok := cidAlone(data); ok {
		*l = BulkLine{Line: l.Line, RequestID: l.RequestID}
		return l.name(text)
	}
	if l.readPlain(data) {
		return nil
	}
	var in bulkJSON
	if err := in.decode(data); err != nil {
		return err
	}
	named := 0
	for _, text := range []string{in.Unpin, in.Path, in.Cid} {
		if text != "" {
			named++
		}
	}
	if named != 1 {
		return Errorf(CodeInvalid, `a line has one of "cid", "path" and "unpin"`)
	}
	if in.Type != "" && in.Type != TypeData {
		return Errorf(CodeInvalid, "the type is %q; only pins of type %q can be made", in.Type, TypeData)
	}
	if in.Protect != nil && !*in.Protect && !in.Force {
		return errStaysProtected()
	}
	*l = BulkLine{Line: l.Line, RequestID: l.RequestID, Unpin: in.Unpin != "", Force: in.Force, Confirm: in.Confirm}
	if err := l.name(in.Unpin + in.Path + in.Cid); err != nil {
		return err
	}
	if l.Unpin {
		return nil
	}
	l.Options = in.PinOptions
	l.Options.Protect = in.Protect != nil && *in.Protect
	l.Options.ExpireAt, l.Options.Metadata, l.Options.MaxSize = time.Time(in.ExpireAt), in.Metadata, Bytes(in.MaxSize)
	var err error
	if depth := in.MaxDepth; depth != nil && (*depth != -1 && *depth != 0 || *depth == 0 && l.Options.Mode == "") {
		if l.Options.Mode, err = l.Options.Mode.within(*depth); err != nil {
			return Errorf(CodeInvalid, `"max_depth": %w`, err)
		}
	}
	if l.Options.Origins, err = ParseOrigins(in.Origins); err != nil {
		return err
	}
	return l.Options.Validate()
}

// decode also refuses what encoding/json would change or drop without an error.
func (in *bulkJSON) decode(data []byte) error {
	if !utf8.Valid(data) {
		return Errorf(CodeInvalid, "the line is not UTF-8, perhaps Windows-1252; convert it to UTF-8")
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(in); err != nil {
		return Errorf(CodeInvalid, "the line is not a JSON object of a pin: %w", jsonReason(err))
	}
	if len(bytes.TrimSpace(data[decoder.InputOffset():])) > 0 {
		return Errorf(CodeInvalid, "something follows the JSON object; one line holds one object")
	}
	if key, _, twice := syntax.DuplicateKey(data); twice {
		return Errorf(CodeInvalid, "the key %s occurs twice", quoted(key))
	}
	return nil
}

// readPlain reads a line that is written as listings write pins, and has nothing wrong.
func (l *BulkLine) readPlain(data []byte) bool {
	var pin Pin
	seen, plain := (&PinReader{}).readPlain(data, &pin)
	if !plain || !pin.Cid.Defined() || pin.Type != TypeData || pin.PinOptions.Validate() != nil {
		return false
	}
	if seen&(1<<plainMode) == 0 && pin.Mode == ModeRecursive {
		pin.Mode = "" // nobody asked for it
	}
	*l = BulkLine{Line: l.Line, RequestID: l.RequestID, Cid: pin.Cid, Options: pin.PinOptions}
	return true
}

// cidAlone returns the CID's text of a line that has nothing else, as most of a
// large write have, and that needs no JSON to be read. It is false for any other.
func cidAlone(data []byte) (text string, ok bool) {
	data, begins := bytes.CutPrefix(data, []byte(`{"cid":"`))
	data, ends := bytes.CutSuffix(data, []byte(`"}`))
	for _, c := range data {
		if (c < '0' || c > '9') && (c < 'A' || c > 'Z') && (c < 'a' || c > 'z') {
			return "", false
		}
	}
	return string(data), begins && ends && len(data) > 0
}

func jsonReason(err error) error {
	var kind *json.UnmarshalTypeError
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("it ends in the middle of the object")
	case errors.As(err, &kind) && kind.Field == "":
		return fmt.Errorf("it is a JSON %s", kind.Value)
	case errors.As(err, &kind):
		return fmt.Errorf("%q cannot be a JSON %s", strings.TrimPrefix(kind.Field, "PinOptions."), kind.Value)
	}
	return err
}

// ParseBulkText reads a line that is only a CID or a path.
func ParseBulkText(text string, unpin bool, options PinOptions) (BulkLine, error) {
	line := BulkLine{Unpin: unpin}
	if !unpin {
		line.Options = options
	}
	return line, line.name(text)
}

// name sets what the line is about.
func (l *BulkLine) name(text string) (err error) {
	l.Cid, l.Path, err = ParsePath(text)
	return err
}

// MarshalJSON writes the line as UnmarshalJSON reads it. Options that have
// their default are left out.
func (l BulkLine) MarshalJSON() ([]byte, error) { return l.AppendJSON(nil) }

// AppendJSON appends what MarshalJSON returns.
func (l *BulkLine) AppendJSON(to []byte) ([]byte, error) {
	w := objectWriter{buf: append(to, '{')}
	switch subject := l.Path; {
	case l.Unpin && l.Cid.Defined():
		w.put("unpin", l.Cid, true)
	case l.Unpin:
		w.put("unpin", subject, true)
	case l.Cid.Defined():
		w.put("cid", l.Cid, true)
	default:
		w.put("path", subject, true)
	}
	w.put("force", l.Force, l.Force)
	w.put("confirm", l.Confirm, l.Confirm != "")
	if !l.Unpin {
		for _, option := range Options {
			if option.Given(&l.Options) {
				w.put(option.Key, option.Value(&l.Options), true)
			}
		}
	}
	return append(w.buf, '}'), w.err
}

// objectWriter writes the keys of a JSON object.
type objectWriter struct {
	buf []byte
	err error
}

func (w *objectWriter) put(key string, value any, present bool) {
	if !present || w.err != nil {
		return
	}
	if w.buf[len(w.buf)-1] != '{' {
		w.buf = append(w.buf, ',')
	}
	w.buf = append(append(append(w.buf, '"'), key...), '"', ':')
	if id, ok := value.(Cid); ok { // its text needs no escapes
		w.buf = append(append(append(w.buf, '"'), id.Cid.String()...), '"')
		return
	}
	data, err := json.Marshal(value)
	w.buf, w.err = append(w.buf, data...), err
}

// BulkResult is what became of a line: the stored pin (of an unpin: the pin as
// it was; of an import: none) and the log index that a reader can wait for, or an error.
type BulkResult struct {
	Line  int
	Cid   Cid
	Pin   Pin `codec:",omitempty"`
	Index uint64
	Err   *Error `codec:",omitempty"`
}
