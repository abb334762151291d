package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
)

// pinMany pins CIDs from..to-1 as a user.
func (w *world) pinMany(ctx context.Context, from, to int) {
	w.t.Helper()
	for i := from; i < to; i++ {
		if _, err := w.cluster.Pin(ctx, pinRequest(testCid(i), api.PinOptions{})); err != nil {
			w.t.Fatal(err)
		}
	}
}

// unpinSome unpins CIDs from..to-1, and returns how many succeeded before the first refusal.
func (w *world) unpinSome(ctx context.Context, from, to int, confirm string) (int, *api.Error) {
	w.t.Helper()
	for i := from; i < to; i++ {
		_, err := w.cluster.Unpin(ctx, api.UnpinRequest{Cid: testCid(i), RequestID: agreement.NewRequestID(), Confirm: confirm})
		if errors.Is(err, api.ErrUnconfirmed) {
			return i - from, api.AsError(err)
		}
		if err != nil {
			w.t.Fatal(err)
		}
	}
	return to - from, nil
}

func asUser(t *testing.T, user string) context.Context {
	return api.WithCaller(t.Context(), api.Caller{User: user, From: "10.0.0.7"})
}

// A script that unpins everything is stopped at a quarter, is named in an alert, and continues
// after confirmation. Other users are unaffected.
func TestManyUnpinsAreConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, func(c *Config) { c.Unpins.Free = 10 })
		script, service := asUser(t, "script"), asUser(t, "service")
		w.pinMany(t.Context(), 0, 200)
		time.Sleep(24 * time.Hour)

		gone, refusal := w.unpinSome(script, 0, 200, "")
		if gone != 50 || refusal == nil || refusal.Confirm == "" {
			t.Fatalf("%d of 200 went, then %v", gone, refusal)
		}
		if n, refused := w.unpinSome(service, 190, 200, ""); refused != nil {
			t.Errorf("another user was stopped after %d: %v", n, refused)
		}
		if _, refused := w.unpinSome(script, 50, 51, "wrong"); refused == nil {
			t.Error("any token does")
		}
		alert := w.alert(api.AlertUnpins)
		for _, part := range []string{"user script at 10.0.0.7, through peer0", "50 of 19", "2 further requests", refusal.Confirm} {
			if !strings.Contains(alert.Message, part) {
				t.Errorf("the alert lacks %q: %s", part, alert.Message)
			}
		}

		// A confirmation also covers the earlier unpins.
		if n, refused := w.unpinSome(script, 50, 110, refusal.Confirm); refused != nil {
			t.Errorf("with its token it was stopped after %d: %v", n, refused)
		}
		if _, refused := w.unpinSome(script, 110, 111, ""); refused != nil {
			t.Errorf("after that one more is refused: %v", refused)
		}
		if alert := w.alert(api.AlertUnpins); alert.Name != "" {
			t.Errorf("still: %s", alert.Message)
		}
	})
}

func (w *world) alert(name string) api.Alert {
	for _, alert := range w.cluster.Alerts() {
		if alert.Name == name {
			return alert
		}
	}
	return api.Alert{}
}

// An operator can confirm for a client that cannot send a token. An unconfirmed block expires.
func TestUnpinsAreConfirmedForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, func(c *Config) { c.Unpins.Free = 10 })
		w.pinMany(t.Context(), 0, 100)
		time.Sleep(24 * time.Hour)
		_, refusal := w.unpinSome(t.Context(), 0, 100, "")
		if refusal == nil {
			t.Error("all went")
			return
		}
		if _, err := w.cluster.ConfirmUnpins(t.Context(), "wrong"); !errors.Is(err, api.ErrNotFound) {
			t.Errorf("a wrong token: %v", err)
		}
		confirmed, err := w.cluster.ConfirmUnpins(t.Context(), refusal.Confirm)
		if err != nil || time.Until(confirmed.Until) > time.Hour {
			t.Errorf("%+v, %v", confirmed, err)
		}
		if n, refused := w.unpinSome(t.Context(), 25, 60, ""); refused != nil {
			t.Errorf("stopped after %d: %v", n, refused)
		}
		time.Sleep(2 * time.Hour)
		if n, refused := w.unpinSome(t.Context(), 60, 100, ""); n != 10 || refused == nil {
			t.Errorf("later %d of 40 went, then %v", n, refused)
		}
		time.Sleep(time.Hour)
		if _, refused := w.unpinSome(t.Context(), 70, 71, ""); refused != nil {
			t.Errorf("an hour after: %v", refused)
		}
	})
}

// Services that unpin all day need no confirmation, whether they replace their pins often or remove
// a few at a time.
func TestUnpinningAllDay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, func(c *Config) { c.Unpins.Free = 10 })
		w.pinMany(t.Context(), 0, 100)
		time.Sleep(24 * time.Hour)
		for i := range 300 { // a cache
			w.pinMany(t.Context(), 100+i, 101+i)
			if _, refused := w.unpinSome(t.Context(), i, i+1, ""); refused != nil {
				t.Fatalf("replacing pin %d: %v", i, refused)
			}
		}
		for i := range 60 { // a fifth of the rest per hour, or fewer than the free allowance
			if _, refused := w.unpinSome(t.Context(), 300+i, 301+i, ""); refused != nil {
				t.Fatalf("pin %d of a few: %v", i, refused)
			}
			time.Sleep(7 * time.Minute)
		}
		// A mistaken import can be undone at once.
		w.pinMany(t.Context(), 1000, 1200)
		if n, refused := w.unpinSome(t.Context(), 1000, 1200, ""); refused != nil {
			t.Errorf("undone up to %d: %v", n, refused)
		}
	})
}

// The lines of a bulk write count individually, although they are decided together.
func TestBulkUnpinsAreConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, func(c *Config) { c.Unpins.Free = 10 })
		w.pinMany(t.Context(), 0, 200)
		time.Sleep(24 * time.Hour)
		unpins := func(from int, confirm string) (lines []api.BulkLine) {
			for i := from; i < 200; i++ {
				lines = append(lines, api.BulkLine{Line: i + 1, Cid: testCid(i), Unpin: true, Confirm: confirm})
			}
			return lines
		}
		token, refused := "", map[int]bool{}
		for _, result := range bulkAll(t, w.cluster, unpins(0, "")) {
			if result.Err != nil {
				token = result.Err.Confirm
				refused[result.Line] = true
			}
		}
		if len(refused) != 150 || token == "" {
			t.Fatalf("%d of 200 were refused, with token %q", len(refused), token)
		}
		gone := 0
		for _, result := range bulkAll(t, w.cluster, unpins(0, token)) {
			if result.Err == nil {
				gone++
			}
		}
		if gone != 150 || w.state.Size() != 0 {
			t.Errorf("%d went then, %d are left", gone, w.state.Size())
		}
	})
}

// A new leader continues from the counts that its predecessor reported.
func TestUnpinsOutliveTheirLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2, func(c *Config) { c.Unpins.Free = 10 })
		w.pinMany(t.Context(), 0, 100)
		time.Sleep(24 * time.Hour)
		_, refusal := w.unpinSome(asUser(t, "script"), 0, 100, "")
		report := w.cluster.LocalReport(t.Context())
		if len(report.Unpins) != 1 {
			t.Fatalf("the leader reports %+v", report.Unpins)
		}
		w.restart(func(*Deps) {}) // like another peer, which knows only the reports
		w.change(1, func(view *api.PeerView) { view.Report.Unpins = report.Unpins })
		w.cluster.leader.TakeOver()
		if n, refused := w.unpinSome(asUser(t, "script"), 25, 100, ""); n != 0 || refused == nil || refused.Confirm != refusal.Confirm {
			t.Errorf("with the next leader %d more went, then %v; before %v", n, refused, refusal)
		}
		if _, refused := w.unpinSome(asUser(t, "script"), 25, 100, refusal.Confirm); refused != nil {
			t.Error(refused)
		}
	})
}

// A preview lists what would be unpinned and changes nothing.
func TestPreviewUnpins(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.useVersion2()
	node := &dagNode{links: map[cid.Cid][]cid.Cid{}}
	w.restart(func(d *Deps) { d.Node = node })
	for i, options := range []api.PinOptions{{Name: "folder"}, {Name: "file"}, {Protect: true}} {
		if _, err := w.cluster.Pin(t.Context(), pinRequest(inner(i), options)); err != nil {
			t.Fatal(err)
		}
		node.links[inner(i).Cid] = nil
	}
	node.links[inner(0).Cid] = []cid.Cid{inner(1).Cid}
	broken := api.Errorf(api.CodeInvalid, "no CID")
	lines := []api.BulkLine{{Line: 1, Cid: inner(0)}, {Line: 2, Cid: inner(1)}, {Line: 3, Err: broken}, {Line: 4, Cid: inner(2)}, {Line: 5, Cid: inner(9)}}
	var got []string
	for p := range w.cluster.PreviewUnpins(t.Context(), func(yield func(api.BulkLine) bool) {
		for _, line := range lines {
			if !yield(line) {
				return
			}
		}
	}) {
		last := "unknown"
		if p.LastCopy != nil {
			last = fmt.Sprint(*p.LastCopy)
		}
		got = append(got, fmt.Sprintf("%d %s protected=%t last=%s kept=%t %s", p.Line, p.Pin.Name, p.Protected, last, p.KeptBy != nil, api.CodeOf(errorOf(p.Err))))
	}
	want := []string{"1 folder protected=false last=true kept=false ", "2 file protected=false last=false kept=true ", "3  protected=false last=unknown kept=false invalid",
		"4  protected=true last=true kept=false ", "5  protected=false last=unknown kept=false not_found"}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if w.state.Size() != 3 {
		t.Errorf("%d pins are left", w.state.Size())
	}
}

func errorOf(e *api.Error) error {
	if e == nil {
		return nil
	}
	return e
}
