package main

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"iter"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

const (
	storedCid = "bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"
	// hostileText clears a terminal, and starts a line of its own.
	hostileText = "a\x1b[2J\nb"
	storedBytes = 1 << 20
)

// storedContent is a peer with one file, whose name and health are hostileText.
type storedContent struct {
	restapi.Content
	halfway func(context.Context) error // called in the middle of an archive; may be nil
}

func (storedContent) Stat(context.Context, api.Path) (api.Entry, error) {
	id, err := api.DecodeCid(storedCid)
	return api.Entry{Name: hostileText, Cid: id, Type: api.EntrySymlink, Size: storedBytes, Target: hostileText}, err
}

func (s storedContent) List(ctx context.Context, path api.Path, _ api.Page) iter.Seq2[api.Entry, error] {
	return func(yield func(api.Entry, error) bool) { yield(s.Stat(ctx, path)) }
}

func (s storedContent) WriteArchive(ctx context.Context, _ api.Path, _ api.ArchiveFormat, w io.Writer) error {
	// An error of out repeats in Close.
	out := tar.NewWriter(w)
	_ = out.WriteHeader(&tar.Header{Name: "../ignored", Size: storedBytes, Mode: 0o644})
	_, _ = out.Write(make([]byte, storedBytes/2))
	if s.halfway != nil {
		if err := s.halfway(ctx); err != nil {
			return err
		}
	}
	_, _ = out.Write(make([]byte, storedBytes/2))
	return out.Close()
}

func (storedContent) Overview(context.Context, api.HistoryRange) (api.Overview, error) {
	return api.Overview{}, nil
}

func (storedContent) CheckHealth(context.Context) (api.Verdict, error) {
	return api.Verdict{Status: api.HealthDegraded, Summary: hostileText,
		Public:     []api.PublicPeer{{PeerName: hostileText, Reachability: api.Reachability(hostileText), Detail: hostileText, Remedy: hostileText}},
		Zones:      []api.ZoneLoss{{Zone: hostileText, Remedy: hostileText}, {Zone: "zone=b", WritesContinue: true, UnreadablePins: new(uint64(3))}},
		Problems:   []api.HealthProblem{{Status: api.HealthDegraded, Summary: hostileText, Message: hostileText, Remedy: hostileText}},
		Activities: []api.Activity{{Summary: hostileText, Waiting: []string{hostileText}}}}, nil
}

func (s storedContent) run(ctx context.Context, screen show.Screen, args ...string) (code int, stdout, stderr string) {
	cluster := newFakeCluster()
	server := httptest.NewServer(restapi.New(cluster, cluster, restapi.Config{Content: s, Overview: s}))
	defer server.Close()
	var out, problems bytes.Buffer
	screen.Out, screen.Err = &out, &problems
	p := &program{in: strings.NewReader(""), Screen: screen}
	code = p.run(ctx, append([]string{"cluster-ctl", "--host", server.URL}, args...))
	return code, out.String(), problems.String()
}

func TestGetDrawsProgressAndKeepsExistingFiles(t *testing.T) {
	dir := t.TempDir()
	code, out, progress := storedContent{}.run(t.Context(), show.Screen{Terminal: true}, "get", "-o", dir, storedCid+"/name")
	if info, err := os.Stat(dir + "/name"); err != nil || info.Size() != storedBytes || code != exitOK ||
		out != "saved "+dir+"/name (1 file, 1.0 MiB)\n" || !strings.Contains(progress, "downloaded") {
		t.Errorf("exit code %d, %q, %q, %v", code, out, progress, err)
	}
	if code, _, problem := (storedContent{}).run(t.Context(), show.Screen{}, "get", "-o", dir, storedCid+"/name"); code != exitLocalError ||
		!strings.Contains(problem, "--force") {
		t.Errorf("again: exit code %d, %q", code, problem)
	}
}

func TestFailedGetLeavesNothing(t *testing.T) {
	interrupted, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	for _, test := range []struct {
		halfway func(context.Context) error
		code    int
		message string
	}{
		{func(context.Context) error { return api.Errorf(api.CodeNotFound, "no peer has the block") }, exitPeerError, "no peer has the block"},
		{func(ctx context.Context) error { interrupt(); <-ctx.Done(); return ctx.Err() }, exitCanceled, ""},
	} {
		dir := t.TempDir()
		code, _, problem := storedContent{halfway: test.halfway}.run(interrupted, show.Screen{}, "get", "-o", dir+"/file", storedCid)
		if left, err := os.ReadDir(dir); code != test.code || !strings.Contains(problem, test.message) || len(left) > 0 || err != nil {
			t.Errorf("exit code %d, %q; left %v, %v", code, problem, left, err)
		}
	}
}

func TestStoredNamesAndVerdictsStayText(t *testing.T) {
	for _, columns := range []int{0, 80} {
		for want, args := range map[int][]string{exitOK: {"ls", storedCid}, exitPeerError: {"health", "check"}} {
			code, out, problem := storedContent{}.run(t.Context(), show.Screen{Columns: func() int { return columns }}, args...)
			if code != want || problem != "" || strings.Contains(out, "\x1b") || strings.Contains(out, "\nb") || !strings.Contains(out, `a\x1b[2J\nb`) {
				t.Errorf("%v in %d columns: exit code %d, %q, %q", args, columns, code, out, problem)
			}
		}
	}
}

func TestBadContentArguments(t *testing.T) {
	for _, line := range []string{"get", "get CID CID", "get nonsense", "get --format zip CID", "get -o - CID", "get --output= CID",
		"cat /ipld/CID/a", "cat --offset -1 CID", "cat --length 0 CID", "cat --length x CID", "ls --limit -1 CID"} {
		args := strings.Fields(strings.ReplaceAll(line, "CID", storedCid))
		if code, out, problem := (storedContent{}).run(t.Context(), show.Screen{}, args...); code != exitLocalError || out != "" || problem == "" {
			t.Errorf("%s: exit code %d, %q, %q", line, code, out, problem)
		}
	}
}
