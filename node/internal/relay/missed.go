package relay

import (
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

const (
	// Reminders repeat, because bitswap ignores one while it is still sending its first answer.
	remindInterval = 50 * time.Millisecond
	remindFor      = 2 * time.Second
	// retryDelay follows a failed read.
	retryDelay = time.Second
	// Beyond maxMissed, a block waits until the client repeats its want.
	maxMissed       = 4096
	maxArrivedBytes = maxReadBytes
)

// missed holds the blocks that bitswap has asked for in vain. The zero value is empty.
type missed struct {
	wants   map[cid.Cid]want
	arrived map[cid.Cid]blocks.Block
	order   []cid.Cid // of arrived, oldest first
	bytes   int       // of arrived
	zeros   []byte    // the content of every reminder
}

type want struct {
	size int
	from time.Time // start of the reminders
}

func (m *missed) add(c cid.Cid, size int, from time.Time) {
	if m.wants == nil {
		m.wants, m.zeros = map[cid.Cid]want{}, make([]byte, maxBlockSize)
	}
	if _, known := m.wants[c]; known || len(m.wants) < maxMissed {
		m.wants[c] = want{size, from}
	}
}

// keep holds a late block until newer ones displace it, or until the reminders end.
func (m *missed) keep(b blocks.Block) {
	if m.arrived == nil {
		m.arrived = map[cid.Cid]blocks.Block{}
	}
	if m.arrived[b.Cid()] != nil {
		return
	}
	m.arrived[b.Cid()], m.order, m.bytes = b, append(m.order, b.Cid()), m.bytes+len(b.RawData())
	for ; m.bytes > maxArrivedBytes || len(m.order) > maxMissed; m.order = m.order[1:] {
		m.bytes -= len(m.arrived[m.order[0]].RawData())
		delete(m.arrived, m.order[0])
	}
}

// due returns the reminders to give now, and whether more may follow.
func (m *missed) due() (reminders []blocks.Block, more bool) {
	for c, w := range m.wants {
		age := time.Since(w.from)
		if age > remindFor {
			delete(m.wants, c)
		}
		if b, err := blocks.NewBlockWithCid(m.zeros[:w.size], c); err == nil && age >= 0 {
			reminders = append(reminders, b)
		}
	}
	if len(m.wants) == 0 {
		*m = missed{}
	}
	return reminders, len(m.wants) > 0
}
