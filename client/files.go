package client

import (
	"cmp"
	"context"
	"io"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/filetree"
)

// Files describes local files to add. Symbolic links inside directories are added as links. One in Paths needs
// Follow, unless its target is in Paths too. A path such as "link/" or "." names the directory, and a link to a CAR is followed.
// A pipe in Paths, such as /dev/stdin, is read as a file.
type Files struct {
	Paths     []string  // files, directories or URLs; "-" is Stdin, and "." is named after the current directory
	Recursive bool      // required to add directories
	Hidden    bool      // include dot files inside directories; likely secrets, such as .env and .git, then fail the add
	Include   []string  // names of dot files to include in any case, such as ".well-known"
	Follow    bool      // follow symbolic links that are listed in Paths
	Stdin     io.Reader // defaults to os.Stdin
	// Progress, if set, is called from one goroutine with the total bytes of file content read so far.
	Progress func(bytes int64)
}

// AddPaths uploads local files and calls emit for every output, like Add. If a file cannot be read,
// nothing is pinned. If one changes meanwhile, the upload and its outputs begin again, and the third
// attempt fails. A file that keeps growing is stored as far as it was read, and the Warning of the
// last output names it. Temporary files that vanish and an unreadable lost+found are left out.
func (c *Client) AddPaths(ctx context.Context, files Files, params api.AddParams, emit func(api.AddedOutput) error) error {
	files.Follow = files.Follow || params.Format == "car"
	form, outputs := files.form(), &warnedOutputs{emit: emit}
	if emit != nil {
		form.Incomplete, emit = outputs.warn, outputs.add
	}
	_, err := form.Send(ctx, func(body io.Reader, contentType string) error { return c.Add(ctx, body, contentType, params, emit) })
	return cmp.Or(err, outputs.end())
}

// warnedOutputs adds warnings to the last output. To find that, it delays the outputs by one once there are warnings.
type warnedOutputs struct {
	emit     func(api.AddedOutput) error
	warnings atomic.Pointer[[]string] // set by the goroutine that writes the form
	held     *api.AddedOutput
}

func (w *warnedOutputs) warn(warnings []string) { w.warnings.Store(&warnings) }

func (w *warnedOutputs) add(out api.AddedOutput) error {
	if w.warnings.Load() == nil {
		return w.emit(out)
	}
	if w.held != nil {
		if err := w.emit(*w.held); err != nil {
			w.held = nil
			return err
		}
	}
	w.held = &out
	return nil
}

func (w *warnedOutputs) end() error {
	if w.held == nil {
		return nil
	}
	w.held.Warning = strings.TrimPrefix(w.held.Warning+"; "+strings.Join(*w.warnings.Load(), "; "), "; ")
	return w.emit(*w.held)
}

// Check returns the errors of AddPaths that can be detected without reading file contents.
func (f Files) Check() error { return f.form().Check() }

// Size returns the total bytes of file content that AddPaths would read, not counting Stdin and URLs.
func (f Files) Size() (total int64, err error) { return f.form().Size() }

// settle is how long a file that has just been written must rest. It delays programs that write a file and add it.
const settle = 20 * time.Millisecond

func (f Files) form() filetree.Form {
	include := func(_, below string, _ bool) bool { return slices.Contains(f.Include, path.Base(below)) }
	return filetree.Form{Options: filetree.Options{Hidden: f.Hidden, Include: include, Settle: settle}, Paths: f.Paths, Recursive: f.Recursive, Follow: f.Follow,
		Stdin: f.Stdin, Progress: f.Progress}
}

// errRequestEnded stops the source of a body when its request has ended.
var errRequestEnded = filetree.ErrRequestEnded
