package rpc

import (
	"context"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p-gorpc/stats"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
)

// Events are optional callbacks for metrics; they must not block. A method is a known name such as
// "Cluster.Pin", or "other".
type Events struct {
	Calls   func() // an outgoing call starts
	Called  func(method string, code api.Code, took time.Duration)
	Serves  func() // an incoming call starts
	Served  func(method string, failed bool, took time.Duration)
	Refused func() // a non-member's call was refused, as not allowed or over a rate limit
}

func (e Events) refused() {
	if e.Refused != nil {
		e.Refused()
	}
}

// Observed returns a Transport that reports the calls of t to events.
func Observed(t Transport, events Events) Transport {
	if events.Calls == nil || events.Called == nil {
		return t
	}
	return observed{t, events}
}

type observed struct {
	transport Transport
	events    Events
}

func (o observed) Call(ctx context.Context, to peer.ID, service, method string, in, out any) error {
	o.events.Calls()
	start := time.Now()
	err := o.transport.Call(ctx, to, service, method, in, out)
	label := methodLabel(service + "." + method)
	if request, ok := in.(operation.Envelope); ok {
		label = request.Header.Name
	}
	o.events.Called(label, CodeOfCall(err, out), time.Since(start))
	return err
}

func (o observed) Stream(ctx context.Context, to peer.ID, service, method string, in, out any) error {
	o.events.Calls()
	start := time.Now()
	err := o.transport.Stream(ctx, to, service, method, in, out)
	o.events.Called(methodLabel(service+"."+method), codeOf(err), time.Since(start))
	return err
}

// CodeOfCall returns the error code of a Transport.Call that returned err and stored its reply in
// out, or "" if the call succeeded.
func CodeOfCall(err error, out any) api.Code {
	if reply, ok := out.(interface{ failure() *api.Error }); ok && err == nil && reply.failure() != nil {
		return reply.failure().Code
	}
	return codeOf(err)
}

func codeOf(err error) api.Code {
	if err == nil {
		return ""
	}
	return api.CodeOf(err)
}

func (r *Reply[T]) failure() *api.Error { return r.Err }

// methodLabel maps unknown methods to "other", so that callers cannot create metric labels.
func methodLabel(method string) string {
	if _, known := accessRules[method]; known {
		return method
	}
	return "other"
}

// serving reports a call that is served without gorpc. As there, an error in the reply is no failure.
func (e Events) serving(method string) (ended func()) {
	if e.Serves == nil || e.Served == nil {
		return func() {}
	}
	e.Serves()
	begun := time.Now()
	return func() { e.Served(method, false, time.Since(begun)) }
}

// statsHandler reports the calls that gorpc serves.
type statsHandler struct{ events Events }

type methodKey struct{}

// TagRPC stores the method name for HandleRPC.
func (s statsHandler) TagRPC(ctx context.Context, info *stats.RPCTagInfo) context.Context {
	method := methodLabel(strings.TrimPrefix(info.FullMethodName, "/"))
	return context.WithValue(ctx, methodKey{}, &method)
}

// relabel changes the name under which the call that ctx belongs to is reported.
func relabel(ctx context.Context, name string) {
	if method, ok := ctx.Value(methodKey{}).(*string); ok {
		*method = name
	}
}

func (s statsHandler) HandleRPC(ctx context.Context, event stats.RPCStats) {
	switch what := event.(type) {
	case *stats.Begin:
		s.events.Serves()
	case *stats.End:
		s.events.Served(*ctx.Value(methodKey{}).(*string), what.Error != nil, what.EndTime.Sub(what.BeginTime))
	}
}
