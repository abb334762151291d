package peerfetch

import (
	"bufio"
	"context"
	"errors"
	"io"
	"math"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	car "github.com/ipld/go-car/v2"
	"golang.org/x/sync/semaphore"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

const (
	// A CAR is read and verified this far ahead of the traversal.
	aheadBytes  = 4 << 20
	aheadBlocks = 512
	// passedBlocks is how many of its latest blocks a CAR is known not to repeat.
	passedBlocks = 16 << 10
	// framingBytes is ample for the header of a CAR, and for the CID of a section.
	framingBytes = 4 << 10
)

// carStream is a CAR response in progress.
type carStream struct {
	from   *gateway
	entire bool // it is the first CAR of the entire pin
	cancel context.CancelFunc
	blocks chan blocks.Block // they match their CIDs, but may belong to any DAG; closed at the end
	room   *semaphore.Weighted
	passed dag.Recent // the blocks taken from the channel, under raw CIDs
}

func newCARStream(from *gateway, cancel context.CancelFunc) *carStream {
	return &carStream{from: from, cancel: cancel, blocks: make(chan blocks.Block, aheadBlocks),
		room: semaphore.NewWeighted(aheadBytes), passed: dag.Recent{Limit: passedBlocks}}
}

// download requests the DAG below root. It returns the number of blocks that it has queued.
func (s *carStream) download(ctx context.Context, namespace string, root cid.Cid) (int, error) {
	body, err := s.from.get(ctx, namespace, root, formatCAR)
	if err != nil {
		return 0, err
	}
	defer body.close()
	count, err := s.decode(ctx, body)
	if err != nil && !errors.Is(err, errSilent) {
		err = errBadCAR
	}
	return count, err
}

func (s *carStream) decode(ctx context.Context, body io.Reader) (count int, err error) {
	limited := &io.LimitedReader{R: body, N: aheadBytes} // the header of a CARv2 can announce endless padding
	sections, err := car.NewBlockReader(bufio.NewReaderSize(limited, 64<<10), car.WithTrustedCAR(false),
		car.MaxAllowedHeaderSize(framingBytes), car.MaxAllowedSectionSize(MaxGatewayBlock+framingBytes))
	if err != nil {
		return 0, err
	}
	limited.N = math.MaxInt64
	for ; ; count++ {
		b, err := sections.Next()
		switch {
		case err == io.EOF:
			return count, nil
		case err != nil:
			return count, err
		case len(b.RawData()) > MaxGatewayBlock || b.Cid().ByteLen() > framingBytes:
			return count, errLargeBlock
		}
		if err := s.room.Acquire(ctx, int64(len(b.RawData()))); err != nil {
			return count, err
		}
		select {
		case s.blocks <- b:
		case <-ctx.Done():
			return count, ctx.Err()
		}
	}
}

// took must follow each receive from s.blocks.
func (s *carStream) took(b blocks.Block) {
	s.room.Release(int64(len(b.RawData())))
	s.passed.Visit(cid.NewCidV1(cid.Raw, b.Cid().Hash()))
}

// mayBring reports whether a block can still come. s may be nil.
func (s *carStream) mayBring(c cid.Cid) bool {
	return s != nil && !s.passed.Has(cid.NewCidV1(cid.Raw, c.Hash()))
}
