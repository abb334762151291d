package operation

import (
	"cmp"
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// Op declares an operation with the request type In and the response type Out. It has a REST route, runs on
// the leader, or both.
type Op[In, Out any] struct {
	Summary string      // for the references
	Scope   api.Scope   // what a caller needs; if empty, all are denied
	Reach   route.Reach // whether it acts in the caller's namespace; the zero value is cluster-wide
	// Validate, if set, checks a request in the client, in the REST API and on the leader.
	Validate func(In) error

	// Name, such as "Cluster.Drain", makes the operation run on the leader. It identifies the operation between
	// peers and in metrics and traces. It is permanent, as are the field names of In and Out.
	Name     string
	Roles    Roles      // the peers that may forward it; if empty, none
	Since    uint32     // minimum command version
	Certain  []api.Code // errors that are definite even after a retry, because the log remembers the request ID
	ReadOnly bool       // it writes nothing to the log; implied for GET
	ReadBack bool       // the caller then reads this peer's pinset, so Call fails if that still lacks the write
	AnyPeer  bool       // it runs on the member that CallAt names, which need not lead

	Method, Path string // the REST route, with path variables in braces
	Params       param.List[In]
	Body         *Body[In] // nil if the request has none
	Variants     []Variant[In]
	Errors       []api.Code // besides those common to all routes
	Example      string     // query string of the example in the reference
	Sample       Out        // response in that example, if the wiring binds the operation
	Freshness    Freshness
	Retry        Retry
	Strict       bool // refuse an undeclared body, and parameters that are unknown, empty or repeated
	NoStore      bool // caches must not keep the response
	Audited      bool // the handler's writes add their own audit records, so the router need not
	// Warning, if set, returns the warning for a successful REST response, or "". It is for an Out that cannot be Warned.
	Warning func(In, Out) string
}

// List declares an operation that the receiving peer answers with a stream of items.
type List[In, Item any] Op[In, Item]

// None is an empty request, or the response 204 No Content.
type None struct{}

// Variant is a further route of an operation, for the requests that have a flag set.
type Variant[In any] struct {
	Flag                  func(*In) *bool
	Method, Path, Summary string
	Params                param.List[In] // besides those of the operation
	Errors                []api.Code
	Example               string // default: that of the operation
}

// Roles is a set of roles in the cluster.
type Roles uint8

// The roles.
const (
	Learners Roles = 1 << iota
	Voters
	Members = Learners | Voters
)

// Freshness says how a route brings the receiving peer's pinset up to date before the handler runs.
type Freshness uint8

// The values of Freshness.
const (
	AsIs Freshness = iota
	// Refreshed catches up if it can. Otherwise the response has a warning, and not_found becomes no_leader.
	Refreshed
	// ReadPoint catches up or fails, unless the consistency parameters ask for something else. Lists need it.
	ReadPoint
	// Lookup is Refreshed with the consistency parameters, for what an operator needs without a quorum.
	Lookup
)

// Retry says whether a client may repeat a request that a peer may have executed.
type Retry uint8

// The values of Retry.
const (
	Idempotent Retry = iota
	Removal          // it may, and not_found then means that the first attempt succeeded
	Never
)

// routeOf returns the operation reduced to the one route that serves in.
func (o Op[In, Out]) routeOf(in In) Op[In, Out] {
	for _, v := range o.Variants {
		if *v.Flag(&in) {
			return o.variant(v)
		}
	}
	return o
}

func (o Op[In, Out]) variant(v Variant[In]) Op[In, Out] {
	set := param.Param[In]{Read: func(in *In, _ param.Source) error {
		*v.Flag(in) = true
		return nil
	}}
	o.Method, o.Path, o.Summary, o.Errors = v.Method, v.Path, v.Summary, v.Errors
	o.Example = cmp.Or(v.Example, o.Example)
	o.Params, o.Variants = slices.Concat(param.List[In]{set}, o.Params, v.Params), nil
	return o
}

func (o Op[In, Out]) validate(in In) error {
	if o.Validate == nil {
		return nil
	}
	return o.Validate(in)
}

// Handler executes an operation for the caller in ctx.
type Handler[In, Out any] = func(ctx context.Context, in In) (Out, error)

// NoRequest adapts a function that takes no request.
func NoRequest[Out any](f func(context.Context) (Out, error)) Handler[None, Out] {
	return func(ctx context.Context, _ None) (Out, error) { return f(ctx) }
}

// NoResponse adapts a function that returns only an error.
func NoResponse[In any](f func(context.Context, In) error) Handler[In, None] {
	return func(ctx context.Context, in In) (None, error) { return None{}, f(ctx, in) }
}

// Binding is an operation with its handler.
type Binding interface {
	// Endpoints returns REST routes that call the handler on the receiving peer. For routes that go to the
	// leader, see Registry.Register.
	Endpoints() []Endpoint
	register(*Registry) []Endpoint
}

// Bound is the Binding of an Op.
type Bound[In, Out any] struct {
	op       Op[In, Out]
	handle   Handler[In, Out]
	fallback Fallback[In, Out]
}

// Bind attaches the handler. That of a leader operation runs again if its response is lost, so it must be
// idempotent or give RequestID to the log.
func (o Op[In, Out]) Bind(handle Handler[In, Out]) Bound[In, Out] {
	return Bound[In, Out]{op: o, handle: handle}
}
