package state

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// requestKey is the truncated hash of a request ID, as stored in the log.
type requestKey [layout.RequestIDBytes]byte

// outcomeRef locates a request's outcome among the outcomes of a log entry.
type outcomeRef struct {
	index    uint64
	position int
}

// requestTable records the outcomes of recent requests to make retries idempotent.
type requestTable struct {
	g     *generation
	batch *pebble.Batch
	meta  *statepb.Meta
	index uint64 // log index of this entry
	limit uint64 // minimum number of requests kept

	ids      []byte            // concatenated keys of the requests first seen in this entry
	outcomes statepb.Outcomes  // their outcomes, in the same order
	cached   entryOutcomes     // the older entry that was read last
	buf      []statepb.Outcome // backing array of outcomes, with capacity for every command
}

// previousResult returns the original result of a request that was already applied (INV-ONCE).
// Conflicts are not recorded, because the leader retries them under the same ID.
func (t *tx) previousResult(id []byte, s *txPin, unpin bool) (Result, bool, error) {
	c := s.c
	first, index, err := t.requests.outcome(id)
	if first == nil || err != nil {
		return Result{}, false, err
	}
	if string(first.Cid) != c.KeyString() || first.Unpin != unpin {
		return reusedRequestID(), true, nil
	}
	result := notPinned(c)
	if !first.NotFound {
		pin, err := decodeStored(first.Cid, first.Pin)
		if err != nil {
			return Result{}, false, err
		}
		result = t.success(c, pin)
	}
	if len(first.Claim) > 0 {
		if err := t.repeatClaim(&result, s, first.Claim); err != nil {
			return Result{}, false, err
		}
	}
	result.Index, result.Repeat = index, true
	return result, true, nil
}

func reusedRequestID() Result {
	return reject(api.CodeInvalid, "the request ID was already used for a different request; use a new one")
}

// once runs a command that is not about a pin, unless its request has already succeeded (INV-ONCE).
// operation is stored, to detect an ID that is reused for another request.
func once[Op interface{ GetRequest() []byte }](t *tx, op Op, operation string, run func(Op) (Result, error)) (Result, error) {
	id := op.GetRequest()
	first, index, err := t.requests.outcome(id)
	switch {
	case err != nil:
		return Result{}, err
	case first != nil && string(first.Operation) != operation:
		return reusedRequestID(), nil
	case first != nil:
		return Result{Index: index, Repeat: true}, nil
	}
	result, err := run(op)
	if err == nil && result.Err == nil && len(id) > 0 {
		t.requests.add(id).Operation = []byte(operation)
	}
	return result, err
}

// reserve preallocates an outcome for each command.
func (m *requestTable) reserve(commands int) { m.buf = make([]statepb.Outcome, 0, commands) }

// outcome returns the outcome of a request and its log index, or nil if the request is unknown.
func (m *requestTable) outcome(id []byte) (*statepb.Outcome, uint64, error) {
	if len(id) == 0 {
		return nil, 0, nil
	}
	if len(id) != layout.RequestIDBytes {
		return nil, 0, fmt.Errorf("request ID has %d bytes, want %d", len(id), layout.RequestIDBytes)
	}
	at, ok := m.g.requests[requestKey(id)]
	if !ok {
		return nil, 0, nil
	}
	if at.index == m.index {
		return m.outcomes.Outcomes[at.position], m.index, nil
	}
	outcomes, err := m.outcomesOf(at.index)
	if err != nil {
		return nil, 0, err
	}
	if at.position >= len(outcomes.Outcomes) {
		return nil, 0, fmt.Errorf("the recorded result of request %d in log entry %d is missing", at.position, at.index)
	}
	return outcomes.Outcomes[at.position], at.index, nil
}

// entryOutcomes holds the outcomes of one log entry.
type entryOutcomes struct {
	index    uint64 // 0 if unset
	outcomes *statepb.Outcomes
}

// outcomesOf reads the outcomes of a log entry. It caches the last result, because the outcomes of
// a bulk write can take megabytes and a retry looks up all of them.
func (m *requestTable) outcomesOf(index uint64) (*statepb.Outcomes, error) {
	if m.cached.index == index {
		return m.cached.outcomes, nil
	}
	value, _, err := layout.Get(m.g.db, layout.LogKey(layout.PrefixOutcomes, index))
	if err != nil {
		return nil, err
	}
	outcomes := &statepb.Outcomes{}
	if err := outcomes.UnmarshalVTUnsafe(value); err != nil {
		return nil, fmt.Errorf("decode the recorded request results of log entry %d: %w", index, err)
	}
	m.cached = entryOutcomes{index, outcomes}
	return outcomes, nil
}

// record stores the outcome of a request, if it has an ID. pin is the stored or removed value, or
// nil if the CID was not pinned. claim is the subject of a ClaimOp, or nil.
func (m *requestTable) record(id []byte, s *txPin, pin []byte, claim *statepb.Claim, unpin bool) {
	if len(id) == 0 {
		return
	}
	o := m.add(id)
	o.Cid, o.Pin, o.Unpin, o.NotFound = s.cidBytes(), pin, unpin, pin == nil
	if claim != nil {
		o.Claim = marshal(claim)
	}
}

// add registers a new request ID and returns its outcome for the caller to fill in. The ID enters
// the in-memory table before the commit, which is safe because no entry is applied after one fails.
func (m *requestTable) add(id []byte) *statepb.Outcome {
	n := len(m.buf)
	m.g.requests[requestKey(id)] = outcomeRef{index: m.index, position: n}
	m.ids = append(m.ids, id...)
	m.buf = m.buf[:n+1]
	m.outcomes.Outcomes = append(m.outcomes.Outcomes, &m.buf[n])
	return &m.buf[n]
}

// write stores this entry's request IDs under one key and their outcomes under another, and trims
// the oldest entries if the table exceeds its limit.
func (m *requestTable) write() error {
	if len(m.outcomes.Outcomes) == 0 {
		return nil
	}
	if err := m.batch.Set(layout.LogKey(layout.PrefixRequests, m.index), m.ids, nil); err != nil {
		return err
	}
	if err := m.batch.Set(layout.LogKey(layout.PrefixOutcomes, m.index), marshal(&m.outcomes), nil); err != nil {
		return err
	}
	m.meta.Requests += uint64(len(m.outcomes.Outcomes))
	if m.meta.Requests <= m.limit+m.limit/trimSlack {
		return nil
	}
	err := trim(m.g.db, m.batch, layout.PrefixRequests, m.meta.RequestFloor, func(index uint64, value []byte) (bool, error) {
		count := uint64(len(value) / layout.RequestIDBytes)
		if m.meta.Requests-count < m.limit {
			return false, nil // never keep fewer than the limit
		}
		for id := range slices.Chunk(value, layout.RequestIDBytes) {
			delete(m.g.requests, requestKey(id))
		}
		m.meta.Requests -= count
		m.meta.RequestFloor = index
		return true, m.batch.Delete(layout.LogKey(layout.PrefixOutcomes, index), nil)
	})
	return err
}

// loadRequests reads all recorded request IDs. They are kept in memory because every command looks one up.
func loadRequests(r pebble.Reader) (map[requestKey]outcomeRef, error) {
	out := map[requestKey]outcomeRef{}
	err := layout.ScanFixed(r, layout.PrefixRequests, 8, func(key, value []byte) error {
		index := binary.BigEndian.Uint64(key)
		if len(value)%layout.RequestIDBytes != 0 {
			return fmt.Errorf("request IDs of log entry %d have an invalid length of %d bytes", index, len(value))
		}
		position := 0
		for id := range slices.Chunk(value, layout.RequestIDBytes) {
			out[requestKey(id)] = outcomeRef{index: index, position: position}
			position++
		}
		return nil
	})
	return out, err
}
