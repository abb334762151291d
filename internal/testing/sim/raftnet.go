package sim

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"
)

// raftLink is the Raft transport of one process. Unlike raft.InmemTransport it drops and delays
// requests and responses independently, and a crashed process does not respond even to earlier requests.
type raftLink struct {
	net      *network
	proc     *process
	consumer chan raft.RPC
	allowed  atomic.Pointer[func(peer.ID) bool] // nil until the peer is listening
	names    map[raft.ServerAddress]peer.ID     // cache of decoded addresses; guarded by namesMu
	namesMu  sync.Mutex
	closed   chan struct{} // closed by Raft or by a crash
	close    sync.Once
}

// raftTimeout matches the production transport.
const raftTimeout = 2 * time.Second

// pipelineDepth is the number of messages that a pipeline buffers, as in Raft's network transport.
const pipelineDepth = 128

var (
	errTimeout = errors.New("timed out")
	errClosed  = errors.New("transport closed")
	errRefused = errors.New("connection refused")
	errReset   = errors.New("connection reset")
)

func newRaftLink(net *network, proc *process) *raftLink {
	return &raftLink{net: net, proc: proc, consumer: make(chan raft.RPC), names: map[raft.ServerAddress]peer.ID{},
		closed: make(chan struct{})}
}

func (l *raftLink) id() peer.ID { return l.proc.peer.ID }

// decode returns the peer ID of an address.
func (l *raftLink) decode(address raft.ServerAddress) (peer.ID, error) {
	l.namesMu.Lock()
	defer l.namesMu.Unlock()
	if id, known := l.names[address]; known {
		return id, nil
	}
	id, err := peer.Decode(string(address))
	if err != nil {
		return "", fmt.Errorf("address %q: %w", address, err)
	}
	l.names[address] = id
	return id, nil
}

// Close aborts all pending calls.
func (l *raftLink) Close() error {
	l.close.Do(func() { close(l.closed) })
	return nil
}

func (l *raftLink) Consumer() <-chan raft.RPC          { return l.consumer }
func (l *raftLink) LocalAddr() raft.ServerAddress      { return l.proc.peer.address }
func (l *raftLink) SetHeartbeatHandler(func(raft.RPC)) {}

func (l *raftLink) EncodePeer(_ raft.ServerID, addr raft.ServerAddress) []byte { return []byte(addr) }
func (l *raftLink) DecodePeer(data []byte) raft.ServerAddress                  { return raft.ServerAddress(data) }

// message is a request in transit. Messages dominate the cost of a simulation, so each reuses one
// timer for all its waits.
type message struct {
	to       peer.ID
	command  any
	reader   io.Reader
	answer   chan raft.RPCResponse
	queued   time.Time // when it was created, or delivered
	deadline time.Time
	timer    *time.Timer
	cancel   <-chan struct{} // may be nil
	target   *raftLink
}

func (l *raftLink) message(target raft.ServerAddress, command any, reader io.Reader, timeout time.Duration) (*message, error) {
	to, err := l.decode(target)
	if err != nil {
		return nil, err
	}
	return &message{to: to, command: command, reader: reader, answer: make(chan raft.RPCResponse, 1),
		queued: time.Now(), deadline: time.Now().Add(timeout)}, nil
}

// after resets the message's timer and returns its channel.
func (m *message) after(d time.Duration) <-chan time.Time {
	if m.timer == nil {
		m.timer = time.NewTimer(d)
	} else {
		m.timer.Reset(d)
	}
	return m.timer.C
}

// end stops the message's timer.
func (m *message) end() {
	if m.timer != nil {
		m.timer.Stop()
	}
}

// wait sleeps for the message's delay, or until its deadline if it is lost.
func (l *raftLink) wait(m *message, delay time.Duration, lost bool) error {
	left := time.Until(m.deadline)
	lost = lost || delay > left
	if lost {
		delay = left
	}
	select {
	case <-m.after(delay):
		if lost {
			return errTimeout
		}
		return nil
	case <-m.cancel:
		return errClosed
	case <-l.closed:
		return errClosed
	}
}

// send delivers a message to the target's consumer.
func (l *raftLink) send(m *message) error {
	delay, lost := l.net.fateAfter(link{l.id(), m.to}, time.Since(m.queued))
	if err := l.wait(m, delay, lost); err != nil {
		return err
	}
	target := l.net.find(m.to)
	if target == nil || target.raft == nil {
		return errRefused
	}
	m.target, m.queued = target.raft, time.Now()
	if allowed := m.target.allowed.Load(); allowed == nil || !(*allowed)(l.id()) {
		return errRefused
	}
	request := raft.RPC{Command: m.command, Reader: m.reader, RespChan: m.answer}
	select {
	case m.target.consumer <- request: // fast path that avoids the timer
		return nil
	default:
	}
	select {
	case m.target.consumer <- request:
		return nil
	case <-m.after(time.Until(m.deadline)):
		return errTimeout
	case <-m.target.closed:
		return errReset
	case <-m.cancel:
		return errClosed
	case <-l.closed:
		return errClosed
	}
}

// receive waits for the response to a sent message.
func (l *raftLink) receive(m *message) (any, error) {
	var response raft.RPCResponse
	waited := time.Since(m.queued)
	select {
	case response = <-m.answer:
	case <-m.after(time.Until(m.deadline)):
		return nil, errTimeout
	case <-m.target.closed:
		return nil, errReset
	case <-m.cancel:
		return nil, errClosed
	case <-l.closed:
		return nil, errClosed
	}
	delay, lost := l.net.fateAfter(link{m.to, l.id()}, waited)
	if m.target.proc.crashed() {
		return nil, errReset
	}
	if err := l.wait(m, delay, lost); err != nil {
		return nil, err
	}
	return response.Response, response.Error
}

func (l *raftLink) call(target raft.ServerAddress, command any, reader io.Reader, timeout time.Duration) (any, error) {
	m, err := l.message(target, command, reader, timeout)
	if err != nil {
		return nil, err
	}
	defer m.end()
	if err := l.send(m); err != nil {
		return nil, err
	}
	return l.receive(m)
}

func (l *raftLink) AppendEntries(_ raft.ServerID, target raft.ServerAddress,
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	l.net.noteLeader(args.Term, l.id())
	return into(resp)(l.call(target, args, nil, raftTimeout))
}

func (l *raftLink) RequestVote(_ raft.ServerID, target raft.ServerAddress,
	args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return into(resp)(l.call(target, args, nil, raftTimeout))
}

func (l *raftLink) RequestPreVote(_ raft.ServerID, target raft.ServerAddress,
	args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return into(resp)(l.call(target, args, nil, raftTimeout))
}

func (l *raftLink) TimeoutNow(_ raft.ServerID, target raft.ServerAddress,
	args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return into(resp)(l.call(target, args, nil, raftTimeout))
}

func (l *raftLink) InstallSnapshot(_ raft.ServerID, target raft.ServerAddress,
	args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	to, err := l.decode(target)
	if err != nil {
		return err
	}
	l.net.noteLeader(args.Term, l.id())
	l.net.snapshots.Add(1)
	return into(resp)(l.call(target, args, &snapshotStream{Reader: data, link: l, to: to}, 10*raftTimeout))
}

// snapshotStream is a snapshot transfer that fails when its link does.
type snapshotStream struct {
	io.Reader
	link *raftLink
	to   peer.ID
}

func (s *snapshotStream) Read(p []byte) (int, error) {
	if len(p) > 4096 {
		p = p[:4096]
	}
	if _, lost := s.link.net.fate(s.link.id(), s.to); lost || s.link.proc.crashed() {
		return 0, errTimeout
	}
	return s.Reader.Read(p)
}

// into returns a function that copies a call's response into resp.
func into[T any](resp *T) func(any, error) error {
	return func(answer any, err error) error {
		if err != nil {
			return err
		}
		got, ok := answer.(*T)
		if !ok {
			return fmt.Errorf("answer of type %T", answer)
		}
		*resp = *got
		return nil
	}
}

// AppendEntriesPipeline opens a pipeline that sends entries in order without waiting for responses.
func (l *raftLink) AppendEntriesPipeline(_ raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	p := &pipeline{link: l, target: target, outgoing: make(chan *appendFuture, pipelineDepth),
		sent: make(chan *appendFuture, pipelineDepth),
		done: make(chan raft.AppendFuture, pipelineDepth), stop: make(chan struct{})}
	p.running.Go(p.send)
	p.running.Go(p.receive)
	return p, nil
}

type pipeline struct {
	link     *raftLink
	target   raft.ServerAddress
	outgoing chan *appendFuture
	sent     chan *appendFuture
	done     chan raft.AppendFuture
	stop     chan struct{}
	once     sync.Once
	running  sync.WaitGroup
}

type appendFuture struct {
	start   time.Time
	args    *raft.AppendEntriesRequest
	resp    *raft.AppendEntriesResponse
	message *message
	err     error
	ready   chan struct{}
}

func (f *appendFuture) Error() error                          { <-f.ready; return f.err }
func (f *appendFuture) Start() time.Time                      { return f.start }
func (f *appendFuture) Request() *raft.AppendEntriesRequest   { return f.args }
func (f *appendFuture) Response() *raft.AppendEntriesResponse { return f.resp }

func (p *pipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.link.net.noteLeader(args.Term, p.link.id())
	m, err := p.link.message(p.target, args, nil, raftTimeout)
	if err != nil {
		return nil, err
	}
	m.cancel = p.stop
	f := &appendFuture{start: time.Now(), args: args, resp: resp, message: m, ready: make(chan struct{})}
	select {
	case p.outgoing <- f:
		return f, nil
	case <-p.stop:
		return nil, raft.ErrPipelineShutdown
	case <-p.link.closed:
		return nil, errClosed
	}
}

func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.done }

func (p *pipeline) Close() error {
	p.once.Do(func() { close(p.stop) })
	p.running.Wait()
	return nil
}

func (p *pipeline) send() {
	for {
		select {
		case f := <-p.outgoing:
			f.err = p.link.send(f.message)
			select {
			case p.sent <- f:
			case <-p.stop:
				return
			}
		case <-p.stop:
			return
		}
	}
}

func (p *pipeline) receive() {
	for {
		select {
		case f := <-p.sent:
			if f.err == nil {
				f.err = into(f.resp)(p.link.receive(f.message))
			}
			f.message.end()
			close(f.ready)
			select {
			case p.done <- f:
			case <-p.stop:
				return
			}
		case <-p.stop:
			return
		}
	}
}
