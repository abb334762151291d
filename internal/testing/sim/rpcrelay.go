package sim

import (
	"context"
	"reflect"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// rpc.Memory runs a handler in its caller's goroutine, and does not delay the messages of a stream. The
// functions here let a caller leave a handler that waits for a frozen disk, and send streams over the wan.

// streamWindow is the number of a stream's messages that can be in transit in each direction.
const streamWindow = 8

// detach runs a call and waits for it, or for ctx.
func detach(ctx context.Context, to peer.ID, call func() error) error {
	done := make(chan error, 1)
	go func() { done <- call() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return abandoned(ctx, to)
	}
}

func abandoned(ctx context.Context, to peer.ID) error {
	return api.Errorf(api.CodeUnavailable, "peer %s did not answer in time: %w", to, ctx.Err())
}

// callDetached is Transport.Call, but does not wait for the handler once ctx is done.
func (l rpcLink) callDetached(ctx context.Context, to peer.ID, service, method string, in, out any) error {
	reply := reflect.New(reflect.TypeOf(out).Elem())
	err := detach(ctx, to, func() error { return l.Transport.Call(ctx, to, service, method, in, reply.Interface()) })
	if err == nil {
		reflect.ValueOf(out).Elem().Set(reply.Elem())
	}
	return err
}

// streamDetached is callDetached for Transport.Stream. It also delays each message.
func (l rpcLink) streamDetached(ctx context.Context, to peer.ID, service, method string, in, out any) error {
	channelLike := func(c any) reflect.Value {
		return reflect.MakeChan(reflect.ChanOf(reflect.BothDir, reflect.TypeOf(c).Elem()), 0)
	}
	self, requests, replies := l.proc.peer.ID, channelLike(in), channelLike(out)
	sending, stopSending := context.WithCancel(ctx)
	var relays sync.WaitGroup
	var replied bool
	relays.Go(func() {
		if l.net.relay(sending, link{self, to}, reflect.ValueOf(in), requests) {
			requests.Close()
		}
	})
	relays.Go(func() { replied = l.net.relay(ctx, link{to, self}, replies, reflect.ValueOf(out)) })
	err := detach(ctx, to, func() error {
		return l.Transport.Stream(ctx, to, service, method, requests.Interface(), replies.Interface())
	})
	stopSending()
	relays.Wait()
	if reflect.ValueOf(out).Close(); err == nil && !replied {
		return abandoned(ctx, to)
	}
	return err
}

// relay passes messages over a link in order. It reports whether from was closed before ctx was done.
func (n *network) relay(ctx context.Context, l link, from, to reflect.Value) bool {
	type sent struct {
		message reflect.Value
		arrives time.Time
	}
	inTransit, done := make(chan sent, streamWindow), reflect.SelectCase{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(ctx.Done())}
	go func() {
		defer close(inTransit)
		for {
			_, message, ok := reflect.Select([]reflect.SelectCase{done, {Dir: reflect.SelectRecv, Chan: from}})
			if !ok {
				return
			}
			busy, latency := n.transit(l, payloadBytes(message))
			if !pause(ctx, busy) {
				return
			}
			inTransit <- sent{message, time.Now().Add(latency)}
		}
	}()
	for s := range inTransit {
		for n.stalls && n.isCut(l) && pause(ctx, retransmitTimeout) {
		}
		if ctx.Err() == nil && pause(ctx, time.Until(s.arrives)) {
			reflect.Select([]reflect.SelectCase{done, {Dir: reflect.SelectSend, Chan: to, Send: s.message}})
		}
	}
	return ctx.Err() == nil
}

// payloadBytes returns the size of the blocks in a message.
func payloadBytes(message reflect.Value) (total int) {
	var carried []api.Block
	switch m := message.Interface().(type) {
	case api.BlockBatch:
		carried = m.Blocks
	case rpc.Frame[api.Block]:
		carried = m.Items
	}
	for _, b := range carried {
		total += len(b.Data)
	}
	return total
}
