package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"
	"unicode/utf8"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// Limits of bulk writes.
const (
	// MaxBulkLine is the maximum length of a line in bytes. It fits the longest name, metadata and
	// origins, including escapes.
	MaxBulkLine = 128 << 10
	// MaxBulkChunk is the maximum number of lines processed as one batch.
	MaxBulkChunk = 1024
)

// BulkLine is one line of a bulk write: it pins or unpins a CID or a path. Its JSON form is
// {"cid":…, options…}, {"path":…, options…} or {"unpin": CID or path}. "force": true
// overrides the protection of a pin, and "confirm": TOKEN confirms an unpin that was refused as a
// possible mass unpin. The "name" of an unpin is the one under which the CID was listed; see docs/reference/bulk.md.
//
// Between peers, encoding costs about the same for every field, so the codec tags here and in the
// nested types omit empty fields.
type BulkLine struct {
	Line    int        // line number in the input, starting at 1
	Cid     Cid        `codec:",omitempty"` // undefined if Path is set
	Path    Path       `codec:",omitempty"`
	Unpin   bool       `codec:",omitempty"`
	Force   bool       `codec:",omitempty"` // apply the line even if the pin is protected
	Options PinOptions `codec:",omitempty"`
	Reset   Reset      `codec:",omitempty"` // in JSON, "clear" and "replace_options"
	// Separate, "separate" in JSON, is as in PinRequest.
	Separate bool `codec:",omitempty"`
	// Claim, if set, restricts an unpin to one Pinning Service API request; see RequestKey.
	Claim *string `codec:",omitempty"`
	// Import is set if the pin comes from an export. It is not part of the JSON form.
	Import *Import `codec:",omitempty"`
	// Revision, if not 0, restricts an unpin to this revision of the pin. It is not part of the JSON form.
	Revision uint64 `codec:",omitempty"`
	// RequestID makes the line idempotent; see PinRequest.
	RequestID string `codec:",omitempty"`
	// Confirm is the token from an error with CodeUnconfirmed, set when retrying that unpin.
	Confirm string `codec:",omitempty"`
	// By identifies the caller. It is set only on the first line of a batch and applies to all of them.
	By *Caller `codec:",omitempty"`
	// TraceParent is the W3C trace context of a forwarded batch, on its first line. Only peers set it.
	TraceParent string `json:"-" codec:",omitempty"`
	// Err, if set, is why the line is invalid. The line is not executed, and Err is returned as its result.
	Err *Error `codec:",omitempty"`
}

// Import holds what an export records about a pin besides its options. For an imported pin, the
// PinUpdate option is stored but not acted on.
type Import struct {
	Timestamp   time.Time // the pin's creation time; zero means now
	Allocations []peer.ID `codec:",omitempty"` // holders in the export; only those that are members of this cluster are kept
	// Claim, if set, makes the line restore a claim (one namespace's request to keep the CID) without a
	// quota check. Its CID and options are taken from the line. Only administrators may set it.
	Claim *Claim `codec:",omitempty"`
	// KeepExisting leaves a pin or claim that exists as it is, unless the line needs more of its DAG.
	KeepExisting bool `codec:",omitempty"`
	// Sharding, ShardOf and Stripe are those of the exported Pin. Only administrators may set them.
	Sharding *Sharding `codec:",omitempty"`
	ShardOf  string    `codec:",omitempty"`
	Stripe   *Stripe   `codec:",omitempty"`
}

// bulkJSON is the JSON form of a BulkLine. It also accepts a pin as listings print it, ignoring the
// fields that the cluster assigns.
type bulkJSON struct {
	Unpin   string `json:"unpin"`
	Force   bool   `json:"force"`
	Confirm string `json:"confirm"`
	Path    string `json:"path"`
	Cid     string `json:"cid"`
	PinOptions
	Reset
	Separate bool               `json:"separate"`
	Type     PinType            `json:"type"`
	MaxDepth syntax.JSONInteger `json:"max_depth"`
	Sharding *Sharding          `json:"sharding"`

	Allocations any `json:"allocations"`
	Reference   any `json:"reference"`
	Timestamp   any `json:"timestamp"`
	Revision    any `json:"revision"`
	Namespace   any `json:"namespace"` // a line always acts in the caller's namespace
	Warning     any `json:"warning"`
	Blocks      any `json:"blocks"`
	Bytes       any `json:"bytes"`
	// Set on the first and last pin of an export.
	ExportBegins any `json:"export_begins"`
	ExportEnds   any `json:"export_ends"`

	// These shadow the fields of PinOptions to accept more formats.
	ReplicationFactorMin syntax.JSONInteger `json:"replication_factor_min"`
	ReplicationFactorMax syntax.JSONInteger `json:"replication_factor_max"`
	ExpireAt             syntax.JSONTime    `json:"expire_at"`
	Metadata             syntax.JSONStrings `json:"metadata"`
	MaxSize              syntax.JSONSize    `json:"max_size"`
	ShardSize            syntax.JSONSize    `json:"shard_size"`

	// Origins shadows the field of PinOptions because multiaddrs need explicit parsing.
	Origins []string `json:"origins"`
	// Protect is a pointer so that an explicit false can be detected.
	Protect *bool `json:"protect"`
	// UnmarshalJSON shadows the method of PinOptions, which would otherwise decode the entire line.
	UnmarshalJSON struct{} `json:"-"`
}

// UnmarshalJSON parses a line and validates its options. Unknown keys are rejected so that a
// misspelt option is not silently ignored. Errors have code invalid.
func (l *BulkLine) UnmarshalJSON(data []byte) error {
	if text, ok := cidOnlyLine(data); ok {
		*l = BulkLine{Line: l.Line, RequestID: l.RequestID}
		return l.setTarget(text)
	}
	if l.decodeFast(data) {
		return nil
	}
	in := bulkJSON{MaxDepth: -1}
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
		return Errorf(CodeInvalid, `a line must have exactly one of "cid", "path" and "unpin"`)
	}
	if in.Type != "" && in.Type != TypeData {
		return Errorf(CodeInvalid, "unsupported pin type %q; only pins of type %q can be created", in.Type, TypeData)
	}
	if in.Protect != nil && !*in.Protect && !in.Force {
		return errUnprotectNeedsForce()
	}
	*l = BulkLine{Line: l.Line, RequestID: l.RequestID, Unpin: in.Unpin != "", Force: in.Force, Confirm: in.Confirm}
	if err := l.setTarget(in.Unpin + in.Path + in.Cid); err != nil {
		return err
	}
	if l.Unpin {
		l.Options.Name = in.Name
		return nil
	}
	l.Options = in.PinOptions
	l.Options.ShardSize = uint64(in.ShardSize)
	l.Options.ReplicationFactorMin, l.Options.ReplicationFactorMax = int(in.ReplicationFactorMin), int(in.ReplicationFactorMax)
	l.Options.Protect = in.Protect != nil && *in.Protect
	l.Options.ExpireAt, l.Options.Metadata, l.Options.MaxSize = time.Time(in.ExpireAt), in.Metadata, Bytes(in.MaxSize)
	if l.Reset, l.Separate = in.Reset, in.Separate; in.Protect != nil && !*in.Protect {
		l.Reset.Clear = append(l.Reset.Clear, "protect")
	}
	var err error
	if depth := int(in.MaxDepth); depth != -1 && (depth != 0 || l.Options.Mode == "") {
		if l.Options.Mode, err = l.Options.Mode.withDepth(depth); err != nil {
			return Errorf(CodeInvalid, `"max_depth": %w`, err)
		}
	}
	l.Options = in.Sharding.Request(l.Options)
	if l.Options.Origins, err = ParseOrigins(in.Origins); err != nil {
		return err
	}
	return cmp.Or(l.Options.Validate(), l.Reset.Validate())
}

// decode parses data, rejecting input that encoding/json would silently change or drop.
func (in *bulkJSON) decode(data []byte) error {
	if !utf8.Valid(data) {
		return Errorf(CodeInvalid, "the line is not UTF-8, perhaps Windows-1252; convert it to UTF-8")
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(in); err != nil {
		return Errorf(CodeInvalid, "the line is not a valid JSON pin object: %w", describeJSONError(err))
	}
	if len(bytes.TrimSpace(data[decoder.InputOffset():])) > 0 {
		return Errorf(CodeInvalid, "unexpected data after the JSON object; put one object on each line")
	}
	if key, _, duplicate := syntax.DuplicateKey(data); duplicate {
		return Errorf(CodeInvalid, "duplicate key %s", quoteShort(key))
	}
	return nil
}

// decodeFast is the fast path for a valid line in the format that listings print. It returns false
// for any other line.
func (l *BulkLine) decodeFast(data []byte) bool {
	var pin Pin
	seen, plain := (&PinReader{}).readPlain(data, &pin)
	if !plain || !pin.Cid.Defined() || pin.Type != TypeData || pin.PinOptions.Validate() != nil {
		return false
	}
	if seen&(1<<modeField) == 0 && pin.Mode == ModeRecursive {
		pin.Mode = "" // the line did not specify a mode
	}
	*l = BulkLine{Line: l.Line, RequestID: l.RequestID, Cid: pin.Cid, Options: pin.PinOptions}
	return true
}

// cidOnlyLine returns the CID of a line of the form {"cid":"…"}, the common case in large writes,
// without a JSON decoder.
func cidOnlyLine(data []byte) (text string, ok bool) {
	data, begins := bytes.CutPrefix(data, []byte(`{"cid":"`))
	data, ends := bytes.CutSuffix(data, []byte(`"}`))
	for _, c := range data {
		if (c < '0' || c > '9') && (c < 'A' || c > 'Z') && (c < 'a' || c > 'z') {
			return "", false
		}
	}
	return string(data), begins && ends && len(data) > 0
}

func describeJSONError(err error) error {
	var kind *json.UnmarshalTypeError
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("unexpected end of input")
	case errors.As(err, &kind) && kind.Field == "":
		return fmt.Errorf("got a JSON %s", kind.Value)
	case errors.As(err, &kind):
		return fmt.Errorf("%q cannot be a JSON %s", kind.Field, kind.Value)
	}
	return err
}

// ParseBulkText parses a plain-text line, which is a CID or a path.
func ParseBulkText(text string, unpin bool, options PinOptions) (BulkLine, error) {
	line := BulkLine{Unpin: unpin}
	if !unpin {
		line.Options = options
	}
	return line, line.setTarget(text)
}

// setTarget sets Cid and Claim, or Path, from text.
func (l *BulkLine) setTarget(text string) (err error) {
	l.Cid, l.Path, err = ParsePath(text)
	l.Claim = RequestKey(text)
	return err
}

// MarshalJSON encodes the line, omitting options that have their default value.
func (l BulkLine) MarshalJSON() ([]byte, error) { return l.AppendJSON(nil) }

// AppendJSON appends the result of MarshalJSON to a buffer.
func (l *BulkLine) AppendJSON(to []byte) ([]byte, error) {
	w := objectWriter{buf: append(to, '{')}
	switch subject := l.Path; {
	case l.Unpin && l.Claim != nil:
		w.put("unpin", ClaimID{Cid: l.Cid, Key: *l.Claim}.String(), true)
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
	w.put("name", l.Options.Name, l.Unpin && l.Options.Name != "")
	if !l.Unpin {
		w.put("clear", l.Reset.Clear, len(l.Reset.Clear) > 0)
		w.put("replace_options", true, l.Reset.All)
		w.put("separate", true, l.Separate)
		for _, option := range Options {
			if option.Given(&l.Options) {
				w.put(option.Key, option.Value(&l.Options), true)
			}
		}
	}
	return append(w.buf, '}'), w.err
}

// objectWriter appends members to a JSON object and keeps the first error.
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
	if id, ok := value.(Cid); ok { // a CID needs no escaping
		w.buf = append(append(append(w.buf, '"'), id.Cid.String()...), '"')
		return
	}
	data, err := json.Marshal(value)
	w.buf, w.err = append(w.buf, data...), err
}

// BulkResult is the outcome of a BulkLine: either Err, or the pin and a log index that a later read
// can wait for. Pin is the stored pin, the removed pin for an unpin, and empty for an import.
type BulkResult struct {
	Line  int
	Cid   Cid
	Pin   Pin `codec:",omitempty"`
	Index uint64
	Err   *Error `codec:",omitempty"`
	// Warning is as in PinResult.
	Warning string `json:",omitempty" codec:",omitempty"`
}
