package consensus

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"sync"

	"github.com/cockroachdb/errors/oserror"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/consensus/internal/seal"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

const (
	stableVersion = 1
	// Raft's keys in the stable store. A vote consists of the first two.
	keyVoteTerm      = "LastVoteTerm"
	keyVoteCandidate = "LastVoteCand"
	keyCurrentTerm   = "CurrentTerm"
)

// Stable stores Raft's term and vote in one small file that is replaced atomically.
//
// Raft writes a vote in two steps, the term and then the candidate. A crash in between would pair
// the new term with the old candidate, and the peer could vote twice (hashicorp/raft#661). Stable
// buffers the term and writes both together.
type Stable struct {
	fs   vfs.FS
	path string

	mu       sync.Mutex
	state    stableState
	voteTerm *uint64 // buffered until the candidate is set
}

// rejoinAdvice is appended to errors to tell the operator what to do if the log or vote may be lost.
const rejoinAdvice = "restart the peer in case the read error was temporary; if that does not help, " +
	"run 'cluster-ctl peers rm' on another peer to remove this one, and join again with a new data directory"

type stableState struct {
	Version int               `json:"version"`
	Numbers map[string]uint64 `json:"numbers"`
	Bytes   map[string][]byte `json:"bytes"`
}

var _ raft.StableStore = (*Stable)(nil)

// NewStable opens the file at path, or returns an empty store if it does not exist. The parent
// directory must exist.
func NewStable(fs vfs.FS, path string) (*Stable, error) {
	s := &Stable{fs: fs, path: path, state: stableState{
		Version: stableVersion, Numbers: map[string]uint64{}, Bytes: map[string][]byte{}}}
	data, err := atomicfile.Read(fs, path)
	if oserror.IsNotExist(err) {
		return s, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read term and vote: %w", err)
	}
	// A corrupt file must never be mistaken for a peer that has not voted (INV-TERM).
	if err := seal.Check(data); err != nil {
		return nil, fmt.Errorf("read term and vote in %s: %w; %s", path, err, rejoinAdvice)
	}
	s.state = stableState{}
	if err := json.Unmarshal(data, &s.state); err != nil {
		return nil, fmt.Errorf("read term and vote in %s: corrupt file: %w; %s", path, err, rejoinAdvice)
	}
	if s.state.Version != stableVersion {
		return nil, fmt.Errorf("read term and vote in %s: the file has version %d, but this release supports version %d",
			path, s.state.Version, stableVersion)
	}
	if s.state.Numbers == nil || s.state.Bytes == nil {
		return nil, fmt.Errorf("read term and vote in %s: corrupt file: fields are missing; %s", path, rejoinAdvice)
	}
	return s, nil
}

// Set durably stores a value. A vote's candidate is written together with its term (INV-TERM).
func (s *Stable) Set(key, value []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.state.clone()
	next.Bytes[string(key)] = bytes.Clone(value)
	if string(key) == keyVoteCandidate && s.voteTerm != nil {
		next.Numbers[keyVoteTerm] = *s.voteTerm
		s.voteTerm = nil // after a failure Raft sets the term again
	}
	return s.replace(next)
}

// SetUint64 durably stores a number. The term of a vote is only buffered until Set stores the candidate.
func (s *Stable) SetUint64(key []byte, value uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if string(key) == keyVoteTerm {
		s.voteTerm = &value
		return nil
	}
	if old, ok := s.state.Numbers[string(key)]; ok && old == value {
		return nil // Raft rewrites the term at every start
	}
	next := s.state.clone()
	next.Numbers[string(key)] = value
	return s.replace(next)
}

// Get returns the value of a key, or nil if it is not set.
func (s *Stable) Get(key []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return bytes.Clone(s.state.Bytes[string(key)]), nil
}

// GetUint64 returns the value of a key, or 0 if it is not set. It does not see a buffered vote term.
func (s *Stable) GetUint64(key []byte) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.Numbers[string(key)], nil
}

func (s stableState) clone() stableState {
	return stableState{Version: stableVersion, Numbers: maps.Clone(s.Numbers), Bytes: maps.Clone(s.Bytes)}
}

func (s *Stable) replace(next stableState) error {
	data, err := json.Marshal(next)
	if err != nil {
		return fmt.Errorf("encode term and vote: %w", err)
	}
	if err := atomicfile.Replace(s.fs, s.path, seal.Add(data)); err != nil {
		return fmt.Errorf("write term and vote: %w", err)
	}
	s.state = next
	return nil
}
