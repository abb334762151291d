package ipfsproxy

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/uploadform"
)

// optionType is Kubo's name for the type of an option.
type optionType string

const (
	boolOpt   optionType = "bool"
	intOpt    optionType = "int"
	uintOpt   optionType = "uint"
	int64Opt  optionType = "int64"
	stringOpt optionType = "string"
)

// option describes a Kubo option and its short alias.
type option struct {
	name, short string
	kind        optionType
}

// globalOptions apply to every command. Command-line-only options are accepted and ignored, as in Kubo.
var globalOptions = []option{
	{"encoding", "enc", stringOpt}, {"timeout", "", stringOpt}, {"stream-channels", "", boolOpt},
	{"cid-base", "", stringOpt}, {"upgrade-cidv0-in-output", "", boolOpt},
}

// Limits on arguments sent in the body, one per line.
const (
	maxLine     = 64 << 10
	maxBodyArgs = 1_000_000 // number of arguments; their total size is bounded by the command's body limit
)

// call is a parsed request.
type call struct {
	request *http.Request
	values  url.Values
	options map[string]string // by full name; known options are type-checked
	args    []string
	upload  *multipart.Reader // nil unless the body is a multipart form

	doubled      []string         // options that have different values under their two names
	form         *uploadform.Form // the fields of upload
	readsOneFile bool             // the command has read the first part of upload, and reads no other
}

// parse reads options and arguments as Kubo does, with Kubo's error texts.
func parse(r *http.Request, route route) (*call, error) {
	values, err := url.ParseQuery(r.URL.RawQuery) // can fail here: adding the path argument may push the query over the parameter limit
	if err != nil {
		return nil, fmt.Errorf("invalid query string: %w", err)
	}
	c := &call{request: r, values: values, options: make(map[string]string), form: uploadform.Watch(r)}
	known := make(map[string]option)
	for _, o := range slices.Concat(globalOptions, route.options) {
		known[o.name] = o
		if o.short != "" {
			known[o.short] = o
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.values)) {
		if err := c.setOption(name, known); err != nil {
			return nil, err
		}
	}
	if text := c.text("timeout"); text != "" {
		if _, err := time.ParseDuration(text); err != nil {
			return nil, fmt.Errorf("option \"timeout\": %w", err)
		}
	}
	c.args = c.values["arg"]
	return c, c.readBody(route)
}

// setOption records a query parameter, checking its type if it is a known option.
func (c *call) setOption(name string, known map[string]option) error {
	values := c.values[name]
	o, ok := known[name]
	if !ok {
		c.options[name] = values[0]
		return nil
	}
	if len(values) > 1 {
		return fmt.Errorf("expected key %s to have only a single value, received %v", o.name, values)
	}
	if !o.accepts(values[0]) {
		shown := fmt.Sprintf("value %q", values[0])
		if values[0] == "" {
			shown = "empty value"
		}
		return fmt.Errorf("could not convert %s to type %q (for option %q)", shown, o.kind, "-"+o.name)
	}
	if c.has(o.name) && c.text(o.name) != values[0] {
		c.doubled = append(c.doubled, o.name)
	}
	c.options[o.name] = values[0]
	return nil
}

func (o option) accepts(text string) bool {
	var err error
	switch o.kind {
	case boolOpt:
		_, err = kuborpc.ParseBool(text)
	case intOpt:
		_, err = strconv.ParseInt(text, 0, 32)
	case uintOpt:
		_, err = strconv.ParseUint(text, 0, 32)
	case int64Opt:
		_, err = strconv.ParseInt(text, 0, 64)
	}
	return err == nil
}

// readBody opens the multipart body, reads arguments from it if the command allows that, and checks
// that the required arguments are present.
func (c *call) readBody(route route) error {
	media, params, _ := mime.ParseMediaType(c.request.Header.Get("Content-Type"))
	if media == "multipart/form-data" {
		if params["boundary"] == "" {
			return http.ErrMissingBoundary
		}
		c.upload = multipart.NewReader(c.request.Body, params["boundary"])
	}
	if route.file != "" && c.upload == nil {
		return fmt.Errorf("file argument '%s' is required", route.file)
	}
	if route.stdin && c.upload != nil {
		if err := c.readArgs(); err != nil {
			return err
		}
	}
	if len(c.args) < len(route.args) {
		return fmt.Errorf("argument %q is required", route.args[len(c.args)])
	}
	return nil
}

// readArgs appends each line of the body's first file to the arguments.
func (c *call) readArgs() error {
	part, err := c.upload.NextPart()
	if errors.Is(err, io.EOF) {
		return nil
	}
	if err != nil {
		return err
	}
	lines := bufio.NewScanner(part)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		if line := strings.TrimSuffix(lines.Text(), "\r"); line != "" {
			c.args = append(c.args, line)
		}
		if len(c.args) > maxBodyArgs {
			return fmt.Errorf("the body has over %d arguments; send them in several requests", maxBodyArgs)
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("a line of the body is over %d bytes; send one argument per line", maxLine)
	}
	return lines.Err()
}

// withTimeout applies the timeout option to ctx.
func (c *call) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if timeout, err := time.ParseDuration(c.text("timeout")); err == nil {
		return context.WithTimeout(ctx, timeout)
	}
	return context.WithCancel(ctx)
}

// explainTimeout annotates err if the request's timeout caused it. The text includes "context
// deadline exceeded", which Kubo's clients match.
func (c *call) explainTimeout(ctx context.Context, err error) error {
	switch {
	case !c.has("timeout"):
		return err
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%w (timed out after %s)", err, c.text("timeout"))
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return fmt.Errorf("%w (timed out after %s): %w", ctx.Err(), c.text("timeout"), err)
	}
	return err
}

func (c *call) has(name string) bool { _, ok := c.options[name]; return ok }

func (c *call) text(name string) string { return c.options[name] }

// flag returns a boolean option, or fallback if it is not set. parse has validated it.
func (c *call) flag(name string, fallback bool) bool {
	if !c.has(name) {
		return fallback
	}
	value, err := kuborpc.ParseBool(c.text(name))
	return err == nil && value
}

// integer returns a numeric option, or fallback if it is not set. parse has validated it.
func (c *call) integer(name string, fallback int) int {
	value, err := strconv.ParseInt(c.text(name), 0, 64)
	if err != nil {
		return fallback
	}
	return int(value)
}

// unsupported returns the error for an option that a cluster cannot honour.
func unsupported(name, instead string) error {
	return api.Errorf(api.CodeUnsupported, "option %q is not supported by a cluster: %s", name, instead)
}

// kuboOverrides are cluster pin options that are ignored here because Kubo's commands express them
// differently.
var kuboOverrides = []string{"mode", "pin-update"}

// pinOptions parses the cluster's pin options, which clients of IPFS Cluster's proxy may send along
// with Kubo's. All errors have api.CodeInvalid.
func (c *call) pinOptions(now time.Time) (api.PinOptions, error) {
	values := url.Values{}
	for name, text := range c.options {
		if !slices.Contains(kuboOverrides, name) {
			values.Set(name, text)
		}
	}
	if c.flag("shard", false) {
		values.Set("shard", "true")
	} else if values.Get("erasure") == "" {
		values.Del("shard-size") // clients of IPFS Cluster always send one
	}
	return api.ReadPinOptions(values, now)
}
