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
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

const (
	reloadInterval   = time.Minute // how often the files are checked for changes
	extension        = ".deny"     // file name extension of the denylists read from a directory
	maxReportedLines = 3           // faulty lines that are logged per file, and named in the alert
)

// Lists is a set of denylist files, and the cluster's rules. If changed files cannot be read, the
// previous rules stay in use. A nil Lists denies nothing.
type Lists struct {
	paths   []string
	logger  *slog.Logger
	rules   atomic.Pointer[rules]
	cluster ClusterRules // may be nil

	mu        sync.Mutex // held during a reload
	seen      []string   // name, time and size of the files at the last load
	lastCheck time.Time
	reloadErr error // error of the last reload
}

// Denial is the error for denied content.
type Denial struct {
	Status int    // HTTP status from the list; 410 by default
	What   string // path or CID
	why    string // empty for a rule in a file
}

func (d *Denial) Error() string {
	if d.why != "" {
		return d.What + " is not served here: " + d.why
	}
	if d.Status == http.StatusUnavailableForLegalReasons {
		return fmt.Sprintf("%s is not served here, for legal reasons: it is on a denylist of this peer", d.What)
	}
	return fmt.Sprintf("%s is not served here: it is on a denylist of this peer", d.What)
}

// Open loads the given files, and the *.deny files in the given directories in alphabetical order.
// Invalid lines, and other files that may be meant as lists, are ignored and raise an alert.
func Open(paths []string, logger *slog.Logger) (*Lists, error) {
	l := &Lists{paths: paths, logger: logger}
	if err := l.load(); err != nil {
		return nil, err
	}
	l.lastCheck = time.Now()
	return l, nil
}

// Path returns a Denial if a path such as /ipfs/CID/a or /ipns/NAME is denied. The blocks of an
// allowed path may still be denied.
func (l *Lists) Path(p string) error { return l.check(p, false) }

// Tree is like Path for a response that contains everything below p, such as an archive. It also
// returns a Denial if a rule names a path below p.
func (l *Lists) Tree(p string) error { return l.check(p, true) }

func (l *Lists) check(p string, tree bool) error {
	if !l.Active() {
		return nil
	}
	parts := strings.SplitN(path.Clean(p), "/", 4)
	if len(parts) < 3 || !slices.Contains([]string{"ipfs", "ipld", "ipns"}, parts[1]) {
		return nil
	}
	s, err := subjectOf(parts[1], parts[2])
	if err != nil {
		return nil // an invalid CID names no content
	}
	rest := strings.Join(parts[3:], "/")
	if err := l.directoryDenial(s, rest, p); err != nil {
		return err
	}
	if err := l.deny(s, rest, func() string { return p }); err != nil || !tree {
		return err
	}
	if below, v := l.rules.Load().findBelow(s, rest); v.line != 0 {
		return &Denial{Status: int(v.status), What: strings.Join(parts[:3], "/") + "/" + below}
	}
	return nil
}

// Block returns a Denial if the block is denied.
func (l *Lists) Block(c cid.Cid) error {
	if !l.Active() {
		return nil
	}
	return l.deny(subject{space: "ipfs", hash: c.Hash(), codec: c.Prefix().Codec}, "", func() string { return "/ipfs/" + c.String() })
}

func (l *Lists) deny(s subject, path string, what func() string) error {
	if err := l.clusterDenial(s, what); err != nil || len(l.paths) == 0 {
		return err
	}
	l.maybeReload()
	rules := l.rules.Load()
	v := rules.find(s, path)
	if v.line == 0 || v.allow {
		return nil
	}
	l.logger.Debug("denied", "what", what(), "by", rules.where(v))
	return &Denial{Status: int(v.status), What: what()}
}

// maybeReload reloads the files if reloadInterval has passed and they have changed. Concurrent
// callers use the previous rules.
func (l *Lists) maybeReload() {
	if !l.mu.TryLock() {
		return
	}
	defer l.mu.Unlock()
	now := time.Now()
	if now.Sub(l.lastCheck) < reloadInterval {
		return
	}
	l.lastCheck = now
	if found, err := list(l.paths); err == nil && l.reloadErr == nil && slices.Equal(found.state, l.seen) {
		return
	}
	before := l.reloadErr
	if l.reloadErr = l.load(); l.reloadErr != nil && before == nil {
		l.logger.Error("cannot read the denylists; the previous rules stay in use", "err", l.reloadErr)
	}
}

func (l *Lists) load() error {
	found, err := list(l.paths)
	if err != nil {
		return err
	}
	rules := newRules()
	for _, name := range found.lists {
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		data, err = io.ReadAll(textfile.NewUncheckedReader(bytes.NewReader(data)))
		if errors.Is(err, textfile.ErrNotText) && !slices.Contains(l.paths, name) {
			found.addUnusable(name, err)
			continue
		} else if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		problems, err := rules.add(name, data)
		if err != nil {
			return err
		}
		rules.faulty += len(problems)
		rules.problems = append(rules.problems, problems[:min(len(problems), maxReportedLines-len(rules.problems))]...)
		for _, problem := range problems[:min(len(problems), maxReportedLines)] {
			l.logger.Warn("invalid denylist line", "err", problem, "such_lines", len(problems))
		}
	}
	if err := found.checkNoneLost(l.rules.Load()); err != nil {
		return err
	}
	rules.unread = found.unread()
	for _, problem := range rules.unread[:min(len(rules.unread), maxReportedLines)] {
		l.logger.Warn("file not read as a denylist", "err", problem, "such_files", len(rules.unread))
	}
	l.logger.Info("denylists read", "files", len(rules.files), "lines", rules.lines)
	l.seen = found.state
	l.rules.Store(rules)
	return nil
}

// Conditions returns an alert if the last reload failed, or else if lines are faulty or files are not read.
func (l *Lists) Conditions() []api.Condition {
	if l == nil {
		return nil
	}
	l.maybeReload() // also on a peer that gets no requests
	l.mu.Lock()
	defer l.mu.Unlock()
	var message string
	switch rules := l.rules.Load(); {
	case l.reloadErr != nil:
		message = fmt.Sprintf("the denylists cannot be read, so the previous rules stay in use: %v", l.reloadErr)
	case rules.faulty+len(rules.unread) > 0:
		message = strings.Join(slices.Concat(
			describe("the denylists have lines that may not deny what they should", rules.faulty, rules.problems),
			describe("the denylist directories have files that are not read", len(rules.unread), rules.unread)), ". ")
	default:
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertSettings, Subject: "ipfs.gateway_denylists", Detail: message,
		Remedy: "Correct the files; they are read again automatically."})
}

// describe returns the sentences of an alert about count problems of one kind.
func describe(kind string, count int, problems []error) []string {
	if count == 0 {
		return nil
	}
	sentences := []string{fmt.Sprintf("%s (%d in all)", kind, count)}
	for _, problem := range problems[:min(len(problems), maxReportedLines)] {
		sentences = append(sentences, fmt.Sprintf("%.500s", problem))
	}
	return sentences
}
