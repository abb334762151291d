//go:build e2e

package e2e

import (
	"context"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A single peer is killed at random times while adding large files. Every acknowledged file is
// intact (INV-ACK, INV-BYTES).
func TestKillMinusNineLargeFiles(t *testing.T) {
	t.Parallel()
	random := seeded(t)
	p := newCluster(t, 1, nil).peers[0]
	acked := map[string]stream{}
	for round := range sized(3, 8) {
		ctx, cancel := context.WithCancel(t.Context())
		added, firstEnded := make(chan map[string]stream), make(chan struct{})
		endFirst := sync.OnceFunc(func() { close(firstEnded) })
		go func(dice *rand.Rand) {
			files := map[string]stream{}
			for ctx.Err() == nil {
				file := stream{seed: dice.Uint64(), size: 20<<20 + dice.Int64N(30<<20)}
				c, err := p.addFrom(ctx, file.reader(), api.NewAddParams())
				if endFirst(); err != nil {
					break // killed
				}
				files[c.String()] = file
			}
			added <- files
		}(rand.New(rand.NewPCG(random.Uint64(), 0)))
		<-firstEnded
		pause(ctx, time.Duration(random.IntN(sized(300, 2500)))*time.Millisecond)
		p.kill()
		cancel()
		files := <-added
		if len(files) == 0 {
			t.Fatalf("round %d: the add before the kill failed", round)
		}
		p.startReady()
		for c, file := range files {
			acked[c] = file
			file.check(p, round, c)
		}
	}
	for c, file := range acked { // also after the later crashes
		file.check(p, -1, c)
	}
	t.Logf("%d files acknowledged", len(acked))
}

// stream is a file generated from a seed, so that it need not be stored.
type stream struct {
	seed uint64
	size int64
}

func (s stream) reader() io.Reader {
	var key [32]byte
	binary.BigEndian.PutUint64(key[:], s.seed)
	return io.LimitReader(rand.NewChaCha8(key), s.size)
}

// check reads a file back from the peer's own store.
func (s stream) check(p *testPeer, round int, c string) {
	p.t.Helper()
	got, err := p.cat(p.t.Context(), c)
	if err != nil {
		p.t.Fatalf("round %d: the file %s was acknowledged: %v", round, c, err)
	}
	want, err := io.ReadAll(s.reader())
	if err != nil {
		p.t.Fatal(err)
	}
	if string(got) != string(want) {
		p.t.Fatalf("round %d: the file %s of %d bytes came back as %d others", round, c, len(want), len(got))
	}
}
