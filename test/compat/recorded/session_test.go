package recorded

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"os"
	"regexp"
	"strconv"
	"strings"
)

// A session is what one client sends, in a file of lines:
//
//	# title of the step
//	> POST /api/v0/add?pin=false       the request line, then its headers
//	> Accept: */*
//	+ form-data; name="file" | Content-Type: text/plain | "text"
//	                                   a part of its form: disposition, headers, content
//	= {"cid": "$file"}                 or its body
//	< 200 application/json             the response status and type, then its headers
//	< {"Hash": "$file", "Size": "*"}   the next JSON value, with the fields that the client reads
//	<? {"Name": "a"}                   or any one of the remaining values
//	< "text"                           or the entire body
//
// In JSON, "*" matches any non-empty value, and "?" also matches null. A $name is bound at its first
// use and may appear in later requests. "< $name" binds the entire body.
type session struct{ steps []step }

type step struct {
	line   int
	title  string
	method string
	target string
	header http.Header
	parts  []part
	body   string
	want   []string // expected response lines
}

var headerLine = regexp.MustCompile(`^[\w-]+:`)

type part struct {
	header textproto.MIMEHeader
	body   string
}

// readSession reads a file.
func readSession(name string) (session, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return session{}, err
	}
	var s session
	title := ""
	for i, line := range strings.Split(string(data), "\n") {
		mark, rest, _ := strings.Cut(line, " ")
		last := &step{}
		if len(s.steps) > 0 {
			last = &s.steps[len(s.steps)-1]
		}
		switch {
		case mark == "#":
			title = rest
		case mark == ">" && !headerLine.MatchString(rest):
			method, target, _ := strings.Cut(rest, " ")
			s.steps = append(s.steps, step{line: i + 1, title: title, method: method, target: target, header: http.Header{}})
		case mark == ">":
			key, value, _ := strings.Cut(rest, ": ")
			last.header.Add(key, value)
		case mark == "+":
			p, err := readPart(rest)
			if err != nil {
				return s, fmt.Errorf("%s:%d: %w", name, i+1, err)
			}
			last.parts = append(last.parts, p)
		case mark == "=":
			last.body = rest
		case mark == "<" || mark == "<?":
			last.want = append(last.want, line)
		case line != "":
			return s, fmt.Errorf("%s:%d: %q has no mark", name, i+1, line)
		}
	}
	return s, nil
}

func readPart(text string) (part, error) {
	fields := strings.Split(text, " | ")
	p := part{header: textproto.MIMEHeader{"Content-Disposition": {fields[0]}}}
	for _, field := range fields[1 : len(fields)-1] {
		key, value, _ := strings.Cut(field, ": ")
		p.header.Set(key, value)
	}
	var err error
	if p.body = fields[len(fields)-1]; !strings.HasPrefix(p.body, "$") {
		p.body, err = strconv.Unquote(p.body)
	}
	return p, err
}

// player sends the requests of a session to a server.
type player struct {
	base string
	vars map[string]string
}

var variable = regexp.MustCompile(`\$[a-z]+`)

// fill substitutes the known variables.
func (p *player) fill(text string) string { return fill(text, p.vars) }

func fill(text string, vars map[string]string) string {
	return variable.ReplaceAllStringFunc(text, func(name string) string {
		if value, known := vars[name]; known {
			return value
		}
		return name
	})
}

// warned is the title suffix of steps that may get a warning, because they lose an input or an option.
const warned = "(warned)"

// play runs a step. The error describes what a client would not have understood.
func (p *player) play(s step) error {
	var body io.Reader = strings.NewReader(p.fill(s.body))
	header := http.Header{}
	for key, values := range s.header {
		header.Set(key, p.fill(values[0]))
	}
	if len(s.parts) > 0 {
		form := &bytes.Buffer{}
		w := multipart.NewWriter(form)
		for _, part := range s.parts {
			to, err := w.CreatePart(part.header)
			if err != nil {
				return err
			}
			if _, err := io.WriteString(to, p.fill(part.body)); err != nil {
				return err
			}
		}
		if err := w.Close(); err != nil {
			return err
		}
		body = form
		kind := header.Get("Content-Type")
		if kind == "" {
			kind = "multipart/form-data; boundary=BOUNDARY"
		}
		header.Set("Content-Type", strings.ReplaceAll(kind, "BOUNDARY", w.Boundary()))
	}
	request, err := http.NewRequest(s.method, p.base+p.fill(s.target), body)
	if err != nil {
		return err
	}
	request.Header = header
	response, err := http.DefaultTransport.RoundTrip(request) // clients follow no redirects here
	if err != nil {
		return err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err == nil && response.Trailer.Get("X-Stream-Error") != "" {
		err = errors.New(response.Trailer.Get("X-Stream-Error"))
	}
	if err != nil {
		return fmt.Errorf("after %q: %w", data, err)
	}
	if warning := response.Header.Get("X-Cluster-Warning"); warning != "" && !strings.HasSuffix(s.title, warned) {
		return fmt.Errorf("a needless warning: %s", warning)
	}
	if err := p.check(s, response, data); err != nil {
		return fmt.Errorf("%w\n%s %v\n%.500s", err, response.Status, response.Header, data)
	}
	return nil
}

// check compares a response with the step's expectations.
func (p *player) check(s step, response *http.Response, body []byte) error {
	var values []any // the body's values that are not compared yet
	for _, line := range s.want {
		mark, want, _ := strings.Cut(line, " ")
		var err error
		switch {
		case strings.HasPrefix(want, "{") || strings.HasPrefix(want, "["):
			if values == nil {
				values, err = valuesOf(body)
			}
			if err == nil && mark == "<?" {
				err = p.some(want, values)
			} else if err == nil && len(values) > 0 {
				err = p.match(want, values[0])
				values = values[1:]
			} else if err == nil {
				err = fmt.Errorf("the answer has no more values, want %s", want)
			}
		case strings.HasPrefix(want, "$"):
			p.vars[want] = string(body)
		case strings.HasPrefix(want, `"`):
			if text, wrong := strconv.Unquote(want); wrong != nil || string(body) != p.fill(text) {
				err = fmt.Errorf("want the body %s", p.fill(want))
			}
		default:
			err = p.checkHead(want, response)
		}
		if err != nil {
			return err
		}
	}
	if last := s.want[len(s.want)-1]; strings.HasPrefix(last, "< {") && len(values) > 0 {
		return fmt.Errorf("the answer has %d values more than the client reads", len(values))
	}
	return nil
}

// checkHead compares the status and type, or a header.
func (p *player) checkHead(want string, response *http.Response) error {
	got := ""
	if key, value, header := strings.Cut(want, ": "); header {
		if got = response.Header.Get(key); value == "*" && got != "" || got == p.fill(value) {
			return nil
		}
	} else {
		kind, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
		if got = strconv.Itoa(response.StatusCode) + " " + kind; got == want || strings.HasPrefix(got, want+" ") {
			return nil
		}
	}
	return fmt.Errorf("got %q, want %s", got, p.fill(want))
}

func valuesOf(body []byte) ([]any, error) {
	values := []any{}
	decoder := json.NewDecoder(bytes.NewReader(body))
	for {
		var value any
		if err := decoder.Decode(&value); errors.Is(err, io.EOF) {
			return values, nil
		} else if err != nil {
			return nil, fmt.Errorf("the answer is not JSON: %w", err)
		}
		values = append(values, value)
	}
}

// some checks that one of the values matches want.
func (p *player) some(want string, values []any) error {
	for _, value := range values {
		if p.match(want, value) == nil {
			return nil
		}
	}
	return fmt.Errorf("nothing is %s", p.fill(want))
}

// match compares a value with a JSON pattern, and binds its variables on success.
func (p *player) match(text string, got any) error {
	var want any
	if err := json.Unmarshal([]byte(text), &want); err != nil {
		return fmt.Errorf("%s: %w", text, err)
	}
	vars := maps.Clone(p.vars)
	if err := matches(want, got, vars); err != nil {
		return fmt.Errorf("%w; want %s", err, p.fill(text))
	}
	p.vars = vars
	return nil
}

// matches checks every field that want names. got may have others, which the client ignores.
func matches(want, got any, vars map[string]string) error {
	switch want := want.(type) {
	case map[string]any:
		has, ok := got.(map[string]any)
		for key, value := range want {
			key = fill(key, vars)
			field, there := has[key]
			if !ok || !there {
				return fmt.Errorf("there is no %s", key)
			}
			if err := matches(value, field, vars); err != nil {
				return fmt.Errorf("%s: %w", key, err)
			}
		}
		return nil
	case []any:
		has, ok := got.([]any)
		if !ok || len(has) != len(want) {
			return fmt.Errorf("%v has not %d items", got, len(want))
		}
		for i := range want {
			if err := matches(want[i], has[i], vars); err != nil {
				return err
			}
		}
		return nil
	case string:
		text, ok := got.(string)
		filled := fill(want, vars)
		switch {
		case want == "?", want == "*" && got != nil && got != "", ok && text == filled:
			return nil
		case ok && text != "" && filled == want && variable.FindString(want) == want: // first use of the variable
			vars[want] = text
			return nil
		}
	}
	if want != got {
		return fmt.Errorf("%v is not %v", got, want)
	}
	return nil
}
