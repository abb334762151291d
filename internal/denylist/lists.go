package denylist

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

const (
	lookAgain = time.Minute // how often the files are looked at
	extension = ".deny"     // of those in a folder
	toldLines = 3           // bad lines that are logged, of each reading
)

// Lists are denylists in use. Their files may change at any time; new ones that cannot
// be read leave the old rules in use. A nil one denies nothing.
type Lists struct {
	paths  []string
	logger *slog.Logger
	rules  atomic.Pointer[rules]

	mu      sync.Mutex // of who looks at the files
	seen    []string   // the files when they were last read
	looked  time.Time
	problem error // why they cannot be used; nil: they are
}

// Denial is why something is not served.
type Denial struct {
	Status int    // of the answer, as the list has it; 410 where it says nothing
	What   string // path or CID
}

func (d *Denial) Error() string {
	if d.Status == http.StatusUnavailableForLegalReasons {
		return fmt.Sprintf("%s is not served here, for legal reasons: it is on a denylist of this peer", d.What)
	}
	return fmt.Sprintf("%s is not served here: it is on a denylist of this peer", d.What)
}

// Open reads files, and those named *.deny in directories, in alphabetical order. Lines
// that are no rules are logged and left out.
func Open(paths []string, logger *slog.Logger) (*Lists, error) {
	l := &Lists{paths: paths, logger: logger}
	if err := l.read(); err != nil {
		return nil, err
	}
	l.looked = time.Now()
	return l, nil
}

// Path returns the Denial of a path such as /ipfs/CID/a or /ipns/NAME; nil: it may be
// served, as far as its blocks may.
func (l *Lists) Path(p string) error {
	if l == nil {
		return nil
	}
	parts := strings.SplitN(path.Clean(p), "/", 4)
	if len(parts) < 3 || !slices.Contains([]string{"ipfs", "ipld", "ipns"}, parts[1]) {
		return nil
	}
	s, err := subjectOf(parts[1], parts[2])
	if err != nil {
		return nil // nothing has that name
	}
	return l.deny(s, strings.Join(parts[3:], "/"), p)
}

// Block returns the Denial of a block.
func (l *Lists) Block(c cid.Cid) error {
	if l == nil {
		return nil
	}
	return l.deny(subject{space: "ipfs", hash: c.Hash(), codec: c.Prefix().Codec}, "", "/ipfs/"+c.String())
}

func (l *Lists) deny(s subject, path, what string) error {
	l.look()
	rules := l.rules.Load()
	v := rules.find(s, path)
	if v.line == 0 || v.allow {
		return nil
	}
	l.logger.Debug("denied", "what", what, "by", rules.where(v))
	return &Denial{Status: int(v.status), What: what}
}

// look reads the files when it is time and they have changed. Others go by the old
// rules meanwhile.
func (l *Lists) look() {
	if !l.mu.TryLock() {
		return
	}
	defer l.mu.Unlock()
	now := time.Now()
	if now.Sub(l.looked) < lookAgain {
		return
	}
	l.looked = now
	if _, state, err := l.files(); err == nil && l.problem == nil && slices.Equal(state, l.seen) {
		return
	}
	before := l.problem
	if l.problem = l.read(); l.problem != nil && before == nil {
		l.logger.Error("the denylists cannot be read, the rules before stay in use", "err", l.problem)
	}
}

// Files returns path if it is a file, or else the *.deny files in it and in its
// subdirectories, in alphabetical order.
func Files(path string) ([]string, error) {
	entries, err := os.ReadDir(path)
	if errors.Is(err, syscall.ENOTDIR) {
		return []string{path}, nil
	}
	if err != nil {
		return nil, err
	}
	var names []string
	for _, entry := range entries {
		name := filepath.Join(path, entry.Name())
		switch {
		case strings.HasPrefix(entry.Name(), ".."), entry.Name() == "lost+found":
			// The first are the originals of the files in a Kubernetes volume.
		case entry.IsDir():
			below, err := Files(name)
			if err != nil {
				return nil, err
			}
			names = append(names, below...)
		case filepath.Ext(name) == extension:
			names = append(names, name)
		}
	}
	return names, nil
}

// files names what there is to read, and how it looks from outside.
func (l *Lists) files() (names, state []string, err error) {
	for _, p := range l.paths {
		found, err := Files(p)
		if err != nil {
			return nil, nil, err
		}
		names = append(names, found...)
	}
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil {
			return nil, nil, err
		}
		state = append(state, fmt.Sprint(name, info.ModTime().UnixNano(), info.Size()))
	}
	return names, state, nil
}

func (l *Lists) read() error {
	names, state, err := l.files()
	if err != nil {
		return err
	}
	rules := newRules()
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if data, err = io.ReadAll(textfile.NewReader(bytes.NewReader(data))); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		problems, err := rules.add(name, data)
		if err != nil {
			return err
		}
		for _, problem := range problems[:min(len(problems), toldLines)] {
			l.logger.Warn("a line of a denylist means nothing", "err", problem, "such_lines", len(problems))
		}
	}
	l.logger.Info("denylists read", "files", len(names), "lines", rules.lines)
	l.seen = state
	l.rules.Store(rules)
	return nil
}

// Conditions tells of files that cannot be used.
func (l *Lists) Conditions() []api.Condition {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.problem == nil {
		return nil
	}
	return []api.Condition{{Name: api.AlertSettings, Subject: "ipfs.gateway_denylists", Message: fmt.Sprintf(
		"the denylists cannot be read, so the earlier rules stay in use: %v", l.problem)}}
}
