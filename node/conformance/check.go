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
			e.Fatalf("missing is %v, %v; want %v", got, err, want)
		}
	}
	kept := func(want ...bool) {
		e.Helper()
		got, err := a.Kept(e.Context(), []cid.Cid{absent.Cid(), root})
		if err != nil || !slices.Equal(got, want) {
			e.Fatalf("kept are %v, %v; want %v", got, err, want)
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
				e.Fatalf("block %s is read as %d bytes, %v", b.Cid(), len(data), err)
			}
		}
		data, _ := a.LocalBlock(e.Context(), b.Cid())
		clear(data) // which checkLent would see
	}
	if data, err := a.LocalBlock(e.Context(), absent.Cid()); api.CodeOf(err) != api.CodeNotFound {
		e.Fatalf("a block that is not here is read as %d bytes, %v", len(data), err)
	}
	checkLent(e, a, absent, all)
	e.ok(a.Pin(e.Context(), []api.Pin{pin}))
	kept(false, true)
	checkPaced(e, a, pin, all)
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
	a.stop() // a walk that waits does not keep the node from closing
	e.code(<-ended, api.CodeUnavailable)
	if _, err := a.Kept(e.Context(), []cid.Cid{root}); api.CodeOf(err) != api.CodeUnavailable {
		e.Errorf("a closed node answers %v", err)
	}
}

// checkPaced looks at what a walk tells of itself.
func checkPaced(e *env, a *instance, pin api.Pin, all []blocks.Block) {
	e.Helper()
	steps, looked, read, size := 0, 0, uint64(0), uint64(0)
	for _, b := range all {
		size += uint64(len(b.RawData()))
	}
	_, err := a.Check(e.Context(), pin, 0, func(_ context.Context, blocks int, bytes uint64) error {
		steps, looked, read = steps+1, looked+blocks, read+bytes
		return nil
	})
	if err != nil || steps < 2 || looked < len(all) || looked > len(all)+1 {
		e.Errorf("%d blocks looked at in %d steps, %v; there are %d", looked, steps, err, len(all))
	}
	if read != size {
		e.Errorf("%d bytes were read; there are %d", read, size)
	}
	// Who goes on where a walk ended is told of the rest alone.
	rest := 0
	_, err = a.Check(e.Context(), pin, uint64(len(all)-2), func(_ context.Context, blocks int, _ uint64) error {
		rest += blocks
		return nil
	})
	if err != nil || rest != 2 {
		e.Errorf("%d blocks were looked at behind all but two, %v", rest, err)
	}
	enough := errors.New("enough")
	if _, err := a.Check(e.Context(), pin, 0, func(context.Context, int, uint64) error { return enough }); !errors.Is(err, enough) {
		e.Errorf("a walk that was ended returns %v", err)
	}
}

// checkLent has a node lend what it has, twice: the first bytes are written over.
func checkLent(e *env, a *instance, absent blocks.Block, all []blocks.Block) {
	wanted := []api.Cid{api.NewCid(absent.Cid())}
	for _, b := range all {
		wanted = append(wanted, api.NewCid(b.Cid()))
	}
	for range 2 {
		left := all
		for b, err := range a.LentBlocks(e.Context(), wanted) {
			if err != nil || len(left) == 0 || b.Cid.Cid != left[0].Cid() || !bytes.Equal(b.Data, left[0].RawData()) {
				e.Fatalf("with %d blocks to come, %s is lent as %d bytes, %v", len(left), b.Cid, len(b.Data), err)
			}
			clear(b.Data)
			left = left[1:]
		}
		if len(left) > 0 {
			e.Fatalf("%d blocks are not lent", len(left))
		}
	}
}
