package importer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

// listedByRestore returns the changes in the plan of a restore.
func listedByRestore(t *testing.T, saved, has []backup.Record, options Options) []Change {
	t.Helper()
	var file bytes.Buffer
	var err error
	w := backup.NewWriter(&file)
	for _, record := range saved {
		err = errors.Join(err, w.WriteRecord(record))
	}
	err = errors.Join(err, w.End())
	options.Log, options.Snapshot, options.Trusted = io.Discard, true, true
	i := New(bytes.NewReader(file.Bytes()), options)
	if err := errors.Join(err, i.Check(), i.Plan(t.Context(), &liveCluster{has: has})); err != nil {
		t.Fatal(err)
	}
	return i.Changes()
}

// INV-RESTORE
func TestRestoreListsChangedPins(t *testing.T) {
	rename := func(c *api.Claim) { c.Options.Name = "new" }
	extend := func(c *api.Claim) { c.Options.ExpireAt = savedAt.Add(2 * time.Hour) }
	direct := func(c *api.Claim) { c.Options.Mode = api.ModeDirect }
	late := backup.Rules{Now: savedAt.Add(time.Hour)}
	three, _ := Override(3, 3, nil)
	for name, test := range map[string]struct {
		key     string
		change  func(*api.Claim)
		options Options
		want    string
	}{
		"pinned again":       {"", func(c *api.Claim) { c.Created = late.Now }, Options{}, ""},
		"renamed":            {"", rename, Options{}, "keep name"},
		"with --revert":      {"", rename, Options{Choices: Choices{Revert: ChangeKinds()}}, "keep name"},
		"a request":          {"0123456789abcdef", rename, Options{}, "keep name"},
		"a follow's version": {"follow1", rename, Options{}, ""},
		"not selected":       {"", rename, Options{Only: func(api.Cid) bool { return false }}, ""},
		"another namespace":  {"", func(c *api.Claim) { rename(c); c.Namespace = "default" }, Options{}, ""},
		"a copy":             {"", func(c *api.Claim) { rename(c); c.Namespace = "default" }, Options{From: "acme", Into: "default"}, "keep name"},
		"converted":          {"", func(c *api.Claim) { c.Options.Protect, c.Form = true, "2+1" }, Options{}, "keep protect, form"},
		"less depth":         {"", direct, Options{}, "revert mode"},
		"expired as saved":   {"", func(c *api.Claim) { direct(c); extend(c) }, Options{Rules: late}, "keep mode, expire_at"},
		"extended by a run":  {"", extend, Options{Rules: backup.Rules{MinExpiry: savedAt.Add(3 * time.Hour)}}, ""},
		"an override":        {"", func(*api.Claim) {}, Options{Rules: backup.Rules{Change: three}}, ""},
		"overridden by a run": {"", func(c *api.Claim) { c.Options.ReplicationFactorMin, c.Options.ReplicationFactorMax = 3, 3 },
			Options{Rules: backup.Rules{Change: three}}, ""},
	} {
		saved, now := claimIn(test.key, nil), claimIn(test.key, nil)
		saved.Claims[0].Options.ExpireAt, now.Claims[0].Options.ExpireAt = savedAt.Add(time.Minute), savedAt.Add(time.Minute)
		test.change(&now.Claims[0])
		got := ""
		for _, c := range listedByRestore(t, []backup.Record{acme(5), saved}, []backup.Record{acme(5), now}, test.options) {
			_, keys, _ := strings.Cut(strings.TrimSuffix(c.Detail, ")"), "(")
			got += string(c.Outcome) + " " + keys
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestRestoreCountsTheChangedPinsBeyondItsLimit(t *testing.T) {
	every := func(step int, name string) (pins []backup.Record) {
		for n := 0; n < 6*(maxListedPins+7); n += step {
			c := api.NewCid(cid.NewCidV1(cid.Raw, []byte{0, 2, byte(n >> 8), byte(n)}))
			pins = append(pins, backup.Record{Pin: api.Pin{Cid: c, Type: api.TypeData, PinOptions: api.PinOptions{Name: name, Mode: api.ModeDirect}}})
		}
		return pins
	}
	for _, steps := range [][2]int{{2, 3}, {3, 2}} { // either side ends first
		got := listedByRestore(t, every(steps[0], "old"), every(steps[1], "new"), Options{})
		if len(got) != maxListedPins+1 || got[maxListedPins].Detail != "7 more with changed options" {
			t.Errorf("got %d changes: %v", len(got), got)
		}
	}
}

type unreadablePinset struct{ *liveCluster }

func (unreadablePinset) Dump(context.Context, string, func(uint64) error, func(backup.Record) error) ([]string, error) {
	return nil, errors.New("connection reset")
}

func TestRestoreDoesNotDependOnTheListOfChangedPins(t *testing.T) {
	var file bytes.Buffer
	w := backup.NewWriter(&file)
	if err := errors.Join(w.WriteRecord(acme(5)), w.WriteRecord(claimIn("", nil)), w.End()); err != nil {
		t.Fatal(err)
	}
	for _, nonePinned := range []bool{false, true} {
		var log strings.Builder
		i := New(bytes.NewReader(file.Bytes()), Options{Log: &log, Snapshot: true, Trusted: true, NonePinned: nonePinned})
		err := errors.Join(i.Check(), i.Plan(t.Context(), unreadablePinset{&liveCluster{has: []backup.Record{acme(5)}}}))
		if err != nil || strings.Contains(log.String(), "may be incomplete: connection reset") == nonePinned {
			t.Errorf("with NonePinned %t: %v\n%s", nonePinned, err, &log)
		}
	}
}
