package filetree

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Form is the body of an add. The fields beside Options and Incomplete are those of client.Files.
type Form struct {
	Options
	Paths             []string
	Recursive, Follow bool
	Stdin             io.Reader
	Progress          func(bytes int64)
	// Incomplete, if set, gets the warnings of Report.Incomplete, if there are any, before the form ends.
	Incomplete func(warnings []string)
	// Again, if set, is called before a request is repeated.
	Again func()
}

const (
	maxReads = 3 // of files that keep changing
	// maxReadForGrowth is the most bytes that are read again because a file grew, in case its writer is about to finish.
	maxReadForGrowth = 256 << 20
)

// Send calls request with the form, which ends with an error if a file cannot be read. If a file changed meanwhile, it
// calls request again, and in the end fails with ErrChanged.
func (f Form) Send(ctx context.Context, request func(body io.Reader, contentType string) error) (warnings []string, _ error) {
	for reads := 1; ; reads++ {
		roots, err := f.roots()
		if err != nil {
			return nil, err
		}
		last := reads == maxReads || slices.ContainsFunc(roots, root.isStream)
		warnings, err = f.sendOnce(ctx, roots, reads == 1 && !last, request)
		if last || !errors.Is(err, ErrChanged) {
			return warnings, err
		}
		if f.Again != nil {
			f.Again()
		}
		if !backoff.Sleep(ctx, time.Duration(4*reads)*f.Settle) { // lets the writer finish
			return nil, context.Cause(ctx)
		}
	}
}

func (f Form) sendOnce(ctx context.Context, roots []root, refuseGrowth bool, request func(io.Reader, string) error) (warnings []string, err error) {
	reading, stop := context.WithCancelCause(ctx)
	r, w := io.Pipe()
	parts := newFormWriter(f, w)
	parts.refuseGrowth = refuseGrowth
	done := make(chan error, 1)
	go func() {
		err := parts.writeRoots(reading, roots)
		w.CloseWithError(err) // nil becomes io.EOF
		done <- err
	}()
	err = request(r, parts.form.FormDataContentType())
	r.CloseWithError(ErrRequestEnded)
	stop(ErrRequestEnded)
	if err != nil && slices.ContainsFunc(roots, root.isStream) {
		// A read from a terminal or pipe cannot be interrupted, so do not wait for the writer.
		select {
		case read := <-done:
			return nil, cmp.Or(readFailure(read), err)
		default:
			return nil, err
		}
	}
	err = cmp.Or(readFailure(<-done), err)
	return parts.warnings, err
}

// readFailure returns the writer's error if it caused the request to fail, and nil if the writer
// merely stopped because the request ended.
func readFailure(read error) error {
	if errors.Is(read, ErrRequestEnded) || errors.Is(read, io.ErrClosedPipe) {
		return nil
	}
	return read
}

// ErrRequestEnded stops the form writer when the request has ended.
var ErrRequestEnded = errors.New("the request has ended")

// Check returns the errors of Send that can be detected without reading file contents.
func (f Form) Check() error { return f.walk(func(fs.DirEntry) {}) }

// Size returns the total bytes of file content that Send would read, not counting Stdin and URLs.
func (f Form) Size() (total int64, err error) {
	err = f.walk(func(entry fs.DirEntry) {
		if info, err := entry.Info(); err == nil && info.Mode().IsRegular() {
			total += info.Size()
		}
	})
	return total, err
}

// walk calls visit for every local entry that would be added.
func (f Form) walk(visit func(fs.DirEntry)) error {
	roots, err := f.roots()
	if err != nil {
		return err
	}
	for _, root := range roots {
		if root.path == "" {
			continue
		}
		err := filepath.WalkDir(root.path, func(at string, entry fs.DirEntry, err error) error {
			if at != root.path && (errors.Is(err, fs.ErrNotExist) || isLostAndFound(at, err)) {
				return nil // Walk reports it
			}
			if err != nil {
				return err
			}
			if at != root.path && (f.ignores(root.path, filepath.Dir(at), entry) || f.hides(root.path, filepath.Dir(at), entry)) {
				if entry.IsDir() {
					return filepath.SkipDir
				}
				return nil
			}
			if err := f.checkSecret(root.path, filepath.Dir(at), entry); err != nil && at != root.path {
				return err
			}
			if entry.IsDir() && depth(root.path, at) > api.MaxAddDepth {
				return api.ErrTooDeep
			}
			visit(entry)
			return nil
		})
		if errors.Is(err, api.ErrTooDeep) {
			return err
		}
		if err != nil {
			return ReadError(err)
		}
	}
	return nil
}

// depth returns the nesting level of a path under root, which has level 1.
func depth(root, at string) int {
	if at == root {
		return 1
	}
	return 2 + strings.Count(strings.TrimPrefix(at, root+string(filepath.Separator)), string(filepath.Separator))
}

// root is one of Form.Paths and its name in the upload.
type root struct {
	path, name string
	stdin      bool     // if set, path is empty
	pipe       bool     // path is a pipe, or a link to one
	web        *url.URL // if set, path is empty
	link       string   // the target, if path is a symbolic link
}

func (r root) isStream() bool { return r.stdin || r.pipe }

// roots validates the paths before anything is sent.
func (f Form) roots() ([]root, error) {
	var out []root
	seen := map[string]string{}
	for _, given := range f.Paths {
		if given == "-" {
			out = append(out, root{stdin: true})
			continue
		}
		r, err := f.root(given)
		if err != nil {
			return nil, err
		}
		if first, twice := seen[r.name]; twice {
			return nil, api.Errorf(api.CodeInvalid, "%s and %s have the same name; add them separately, or rename one", first, given)
		}
		seen[r.name] = given
		out = append(out, r)
	}
	if len(out) == 0 {
		return nil, api.Errorf(api.CodeInvalid, "nothing to add; name at least one file")
	}
	for _, r := range out {
		if info, err := os.Lstat(r.path); err == nil && len(out) > 1 { // a shell may have expanded a pattern to it
			if err := f.checkSecret(filepath.Dir(r.path), filepath.Dir(r.path), fs.FileInfoToDirEntry(info)); err != nil {
				return nil, ReadError(err)
			}
		}
		if r.link != "" && !r.leadsInto(out) {
			return nil, api.Errorf(api.CodeInvalid, "%s is a symbolic link, which would be stored without its target; use --dereference-args to add %q", seen[r.name], r.link)
		}
	}
	return out, nil
}

// leadsInto reports whether a link leads to or into one of the roots, beside which it is stored.
func (r root) leadsInto(roots []root) bool {
	top, _, _ := strings.Cut(filepath.ToSlash(filepath.Clean(r.link)), "/")
	return filepath.IsLocal(r.link) && slices.ContainsFunc(roots, func(other root) bool {
		return other.name == top && other.path == filepath.Join(filepath.Dir(r.path), top)
	})
}

func (f Form) root(given string) (root, error) {
	if r, ok := webRoot(given); ok {
		return r, nil
	}
	if info, err := os.Stat(given); err == nil && info.Mode().Type() == fs.ModeNamedPipe {
		return root{path: given, name: filepath.Base(given), pipe: true}, nil
	}
	at, name, err := f.resolve(given)
	if err != nil {
		return root{}, ReadError(err)
	}
	info, err := os.Lstat(at)
	if err != nil {
		return root{}, ReadError(err)
	}
	if info.IsDir() && !f.Recursive {
		return root{}, api.Errorf(api.CodeInvalid, "%s is a directory; use -r to add it recursively", given)
	}
	r := root{path: at, name: name}
	if info.Mode().Type() == fs.ModeSymlink {
		if r.link, err = os.Readlink(at); err != nil {
			return root{}, ReadError(err)
		}
	}
	return r, nil
}

// resolve returns the path that given leads to, and its name in the upload. filepath.Abs would lead
// elsewhere: it removes ".." as text, and takes the working directory from $PWD, which can be a link.
func (f Form) resolve(given string) (at, name string, err error) {
	if _, err := os.Lstat(given); err != nil {
		return "", "", err
	}
	dir, last := filepath.Split(given)
	if f.Follow {
		dir, last = given, ""
	}
	if dir, err = filepath.EvalSymlinks(cmp.Or(dir, ".")); err != nil {
		return "", "", err
	}
	at, name = filepath.Join(dir, last), filepath.Base(given)
	if f.Follow || name == "." || name == ".." {
		name = filepath.Base(at)
	}
	if name != "." && name != ".." {
		return at, name, nil
	}
	working, err := os.Getwd()
	if err == nil {
		working, err = filepath.EvalSymlinks(working)
	}
	return at, filepath.Base(filepath.Join(working, at)), err
}

// chunkSize is the size of file reads and of the buffer that batches small files.
const chunkSize = 128 << 10

// formWriter writes files as multipart form data.
type formWriter struct {
	files      Form
	out        *bufio.Writer // batches writes, since each write to the pipe is costly
	form       *multipart.Writer
	buf        []byte // read buffer
	read       int64
	warnings   []string
	incomplete []string  // some of warnings
	lastFlush  time.Time // time of the last periodic flush

	refuseGrowth bool // up to maxReadForGrowth
}

func newFormWriter(files Form, to io.Writer) *formWriter {
	out := bufio.NewWriterSize(to, chunkSize)
	return &formWriter{files: files, out: out, form: multipart.NewWriter(out), buf: make([]byte, chunkSize)}
}

func (f *formWriter) writeRoots(ctx context.Context, roots []root) error {
	for _, r := range roots {
		if r.stdin {
			if err := f.stdin(); err != nil {
				return err
			}
			continue
		}
		if r.web != nil {
			if err := f.download(ctx, r); err != nil {
				return err
			}
			continue
		}
		if r.pipe {
			if err := f.pipe(r); err != nil {
				return err
			}
			continue
		}
		report, err := Walk(ctx, r.path, r.name, f.files.Options, f)
		if err != nil {
			return err
		}
		if report.Changed && f.refuseGrowth && f.read <= maxReadForGrowth {
			return changed(r.path)
		}
		f.note(report)
	}
	if f.files.Incomplete != nil && len(f.incomplete) > 0 {
		f.files.Incomplete(f.incomplete)
	}
	if err := f.form.Close(); err != nil {
		return err
	}
	return f.out.Flush()
}

func (f *formWriter) note(report Report) {
	f.warnings, f.incomplete = append(f.warnings, report.Warnings...), append(f.incomplete, report.Incomplete...)
	if report.DotFiles != "" {
		f.warnings = append(f.warnings, report.DotFiles)
	}
}

func (f *formWriter) stdin() error {
	in := f.files.Stdin
	if in == nil {
		in = os.Stdin
	}
	file, ok := in.(*os.File)
	if !ok {
		return f.content("", flushingReader{in, f.out})
	}
	got, err := watchRead(file, func(source *File) error { return f.content("", flushingReader{source, f.out}) })
	if got.grew {
		var r reporter
		r.warnIncomplete(file.Name(), grewWarning)
		f.note(r.report())
	}
	return err
}

// pipe writes the content of a pipe as it arrives, because a peer aborts an upload that stalls.
func (f *formWriter) pipe(r root) error {
	file, err := os.Open(r.path)
	if err != nil {
		return ReadError(err)
	}
	defer file.Close()
	return f.content(r.name, flushingReader{file, f.out})
}

// File implements Visitor.
func (f *formWriter) File(name string, file *File) error { return f.content(name, file) }

// Symlink implements Visitor.
func (f *formWriter) Symlink(name, target string) error {
	w, err := f.part(name, "application/symlink")
	if err == nil {
		_, err = io.WriteString(w, target)
	}
	return err
}

// Directory implements Visitor.
func (f *formWriter) Directory(name string, _ int, visitEntries func() error) error {
	if _, err := f.part(name, "application/x-directory"); err != nil {
		return err
	}
	return visitEntries()
}

func (f *formWriter) content(name string, r io.Reader) error {
	w, err := f.part(name, "application/octet-stream")
	if err != nil {
		return err
	}
	for {
		n, err := r.Read(f.buf)
		if n > 0 {
			if _, err := w.Write(f.buf[:n]); err != nil {
				return err
			}
			f.read += int64(n)
			if f.files.Progress != nil {
				f.files.Progress(f.read)
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return ReadError(err)
		}
	}
}

// flushingReader flushes out before each read from a source that may block.
type flushingReader struct {
	in  io.Reader
	out *bufio.Writer
}

func (a flushingReader) Read(p []byte) (int, error) {
	if err := a.out.Flush(); err != nil {
		return 0, err
	}
	return a.in.Read(p)
}

// maxFlushDelay bounds how long small files are buffered, because a peer aborts an upload that stalls.
const maxFlushDelay = time.Second

// part starts a form part, escaping its name as Kubo's clients do.
func (f *formWriter) part(name, contentType string) (io.Writer, error) {
	if now := time.Now(); now.Sub(f.lastFlush) > maxFlushDelay {
		if err := f.out.Flush(); err != nil {
			return nil, err
		}
		f.lastFlush = now
	}
	header := textproto.MIMEHeader{}
	header.Set("Content-Disposition", fmt.Sprintf(`form-data; name="file"; filename="%s"`, url.QueryEscape(name)))
	header.Set("Content-Type", contentType)
	return f.form.CreatePart(header)
}

// webRoot returns the root for an http or https URL, named after its last path segment or its host.
// ok is false for other input.
func webRoot(given string) (r root, ok bool) {
	u, err := url.Parse(given)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return root{}, false
	}
	name := path.Base(u.Path)
	if name == "." || name == "/" {
		name = u.Hostname()
	}
	return root{web: u, name: name}, true
}

// download streams a URL into a form part.
func (f *formWriter) download(ctx context.Context, r root) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, r.web.String(), nil)
	if err != nil {
		return ReadError(err)
	}
	// Without this header Go unpacks a response with a Content-Encoding, as many servers label a .gz file.
	request.Header.Set("Accept-Encoding", "identity")
	if err := f.out.Flush(); err != nil { // the request may take long
		return err
	}
	response, err := new(http.Client).Do(request)
	if err != nil {
		return api.Errorf(api.CodeUnavailable, "cannot add: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		// Wrap a cause, because an *api.Error without one is taken for a peer's error response.
		return api.Errorf(api.CodeNotFound, "cannot add %s: %w", r.web.Redacted(), errors.New("the server responded with "+response.Status))
	}
	err = f.content(r.name, flushingReader{response.Body, f.out})
	if cause := context.Cause(ctx); err != nil && cause != nil {
		return cause
	}
	return err
}
