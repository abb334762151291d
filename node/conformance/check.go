package conformance

import (
	"bytes"
	"context"
	"errors"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

func check(e *env) {
	a := e.start(Options{})
	root, all := tree("checked", 12)
	pin, absent := recursive(root), raw("absent")
	missing := func(want cid.Cid) {
		e.Helper()
		if got, err := a.Check(e.Context(), pin, 0, nil); err != nil || got != want {
			e.Fatalf("Check = %v, %v; want %v", got, err, want)
		}
	}
	kept := func(want ...bool) {
		e.Helper()
		got, err := a.Kept(e.Context(), []cid.Cid{absent.Cid(), root})
		if err != nil || !slices.Equal(got, want) {
			e.Fatalf("Kept = %v, %v; want %v", got, err, want)
		}
	}
	missing(root)
	kept(false, false)
	e.ok(a.PutBlocks(e.Context(), all[:len(all)-1]))
	missing(all[len(all)-1].Cid())
	e.ok(a.PutBlocks(e.Context(), all))
	missing(cid.Undef)
	for _, b := range all {
		for _, read := range []func(context.Context, cid.Cid) ([]byte, error){a.Block, a.LocalBlock} {
			if data, err := read(e.Context(), b.Cid()); err != nil || !bytes.Equal(data, b.RawData()) {
				e.Fatalf("reading block %s returned %d bytes, %v", b.Cid(), len(data), err)
			}
		}
		data, _ := a.LocalBlock(e.Context(), b.Cid())
		clear(data) // checkLentBlocks fails if this changed the stored block
	}
	if data, err := a.LocalBlock(e.Context(), absent.Cid()); api.CodeOf(err) != api.CodeNotFound {
		e.Fatalf("reading a missing block returned %d bytes, %v", len(data), err)
	}
	checkLentBlocks(e, a, absent, all)
	e.ok(a.Pin(e.Context(), []api.Pin{pin}))
	kept(false, true)
	checkProgress(e, a, pin, all)
	ended := make(chan error, 1)
	waits := make(chan struct{})
	go func() {
		_, err := a.Check(e.Context(), pin, 0, func(ctx context.Context, _ int, _ uint64) error {
			close(waits)
			<-ctx.Done()
			return ctx.Err()
		})
		ended <- err
	}()
	<-waits
	a.stop() // a blocked Check must not keep the node from closing
	e.code(<-ended, api.CodeUnavailable)
	if _, err := a.Kept(e.Context(), []cid.Cid{root}); api.CodeOf(err) != api.CodeUnavailable {
		e.Errorf("Kept on a closed node returned %v", err)
	}
}

// checkProgress tests what Check reports to its pace callback.
func checkProgress(e *env, a *instance, pin api.Pin, all []blocks.Block) {
	e.Helper()
	steps, counted, read, size := 0, 0, uint64(0), totalSize(all)
	_, err := a.Check(e.Context(), pin, 0, func(_ context.Context, blocks int, bytes uint64) error {
		steps, counted, read = steps+1, counted+blocks, read+bytes
		return nil
	})
	if err != nil || steps < 2 || counted < len(all) || counted > len(all)+1 {
		e.Errorf("Check reported %d blocks in %d calls, %v; the pin has %d", counted, steps, err, len(all))
	}
	if read != size {
		e.Errorf("Check reported %d bytes; want %d", read, size)
	}
	// A resumed Check reports only the remaining blocks.
	rest := 0
	_, err = a.Check(e.Context(), pin, uint64(len(all)-2), func(_ context.Context, blocks int, _ uint64) error {
		rest += blocks
		return nil
	})
	if err != nil || rest != 2 {
		e.Errorf("resumed Check reported %d blocks, %v; want 2", rest, err)
	}
	errStop := errors.New("enough")
	if _, err := a.Check(e.Context(), pin, 0, func(context.Context, int, uint64) error { return errStop }); !errors.Is(err, errStop) {
		e.Errorf("Check returned %v; want the error of pace", err)
	}
}

// checkLentBlocks calls LentBlocks twice, overwriting the returned bytes in between.
func checkLentBlocks(e *env, a *instance, absent blocks.Block, all []blocks.Block) {
	wanted := []api.Cid{api.NewCid(absent.Cid())}
	for _, b := range all {
		wanted = append(wanted, api.NewCid(b.Cid()))
	}
	for range 2 {
		left := all
		for b, err := range a.LentBlocks(e.Context(), wanted) {
			if err != nil || len(left) == 0 || b.Cid.Cid != left[0].Cid() || !bytes.Equal(b.Data, left[0].RawData()) {
				e.Fatalf("with %d blocks to come, LentBlocks yielded %s with %d bytes, %v", len(left), b.Cid, len(b.Data), err)
			}
			clear(b.Data)
			left = left[1:]
		}
		if len(left) > 0 {
			e.Fatalf("LentBlocks omitted %d blocks", len(left))
		}
	}
}
