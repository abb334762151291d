package operation

import (
	"context"
	"iter"
	"net/url"
	"reflect"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// Endpoint is a REST route with its handler.
type Endpoint struct {
	route.Route
	Freshness       Freshness
	Strict, NoStore bool
	// Serve executes a request that the router has admitted. It yields the values to encode as JSON: none if the
	// route has no response type, any number if it is a stream, and otherwise one, which may be a File.
	Serve func(context.Context, Request) iter.Seq2[any, error]
}

// Request is a REST request.
type Request struct {
	param.Source
	ID   func() (string, error) // the same for the retries of a request that has an Idempotency-Key
	Warn func(string)           // adds a warning to the response
}

// Warned is a response type with a warning, which the REST API sends in a header.
type Warned interface {
	Split() (body any, warning string)
}

// split returns the body and the warning of a response.
func split[Out any](out Out) (body any, warning string) {
	if warned, ok := any(out).(Warned); ok {
		return warned.Split()
	}
	return out, ""
}

// Endpoint describes the operation's route, without its variants and without a handler.
func (o Op[In, Out]) Endpoint() Endpoint {
	r := route.Route{Method: o.Method, Path: o.Path, Scope: o.Scope, Reach: o.Reach, Audited: o.Audited, Summary: o.Summary,
		Errors: o.Errors, Example: o.Example, Params: o.Params.Docs(), Sets: o.Params.Sets()}
	if _, ok := any(o.Sample).(File); ok {
		r.Responses, r.Media = []any{""}, "application/octet-stream"
	} else if o.responds() {
		body, _ := split(o.Sample)
		r.Responses = []any{body}
	}
	if o.Body != nil {
		r.Body = &route.Body{Media: BodyMedia, Description: o.Body.Description, Example: o.Body.Example}
	}
	return Endpoint{Route: r, Freshness: o.Freshness, Strict: o.Strict, NoStore: o.NoStore}
}

// responds reports whether a successful response has a body.
func (o Op[In, Out]) responds() bool { return reflect.TypeFor[Out]() != reflect.TypeFor[None]() }

// Parse reads and validates a REST request.
func (o Op[In, Out]) Parse(from param.Source) (in In, err error) {
	if err := o.Params.Read(&in, from); err != nil {
		return in, err
	}
	if err := o.Body.read(&in, from.Body); err != nil {
		return in, err
	}
	return in, o.validate(in)
}

// Encoded is a request as a client sends it.
type Encoded struct {
	Method, Path string // the path is escaped
	Query        url.Values
	Ignorable    []string // the parameters that an older peer may ignore
	Retry        Retry
	Body         []byte
}

// Encode validates and encodes a request.
func (o Op[In, Out]) Encode(in In) (Encoded, error) {
	if err := o.validate(in); err != nil {
		return Encoded{}, err
	}
	o = o.routeOf(in)
	to := param.Target{Query: url.Values{}, Path: map[string]string{}}
	if err := o.Params.Write(&in, to); err != nil {
		return Encoded{}, err
	}
	for name, text := range to.Path {
		o.Path = strings.Replace(o.Path, "{"+name+"}", url.PathEscape(text), 1)
	}
	return Encoded{Method: o.Method, Path: o.Path, Query: to.Query, Ignorable: o.Params.Ignorable(), Retry: o.Retry, Body: o.Body.of(in)}, nil
}

// Encode validates and encodes a request.
func (l List[In, Item]) Encode(in In) (Encoded, error) { return Op[In, Item](l).Encode(in) }

// Endpoints implements Binding.
func (b Bound[In, Out]) Endpoints() []Endpoint {
	return b.op.endpoints(func(ctx context.Context, _ Request, in In) (Out, error) { return b.handle(ctx, in) })
}

func (o Op[In, Out]) endpoints(handle func(context.Context, Request, In) (Out, error)) []Endpoint {
	if o.Path == "" {
		return nil
	}
	e := o.Endpoint()
	e.Serve = func(ctx context.Context, req Request) iter.Seq2[any, error] {
		return func(yield func(any, error) bool) {
			var out Out
			in, err := o.Parse(req.Source)
			if err == nil {
				out, err = handle(ctx, req, in)
			}
			if v := reflect.ValueOf(&out).Elem(); v.Kind() == reflect.Slice && v.IsNil() {
				v.Set(reflect.MakeSlice(v.Type(), 0, 0)) // [] instead of null
			}
			body, warning := split(out)
			if err == nil && o.Warning != nil {
				warning = o.Warning(in, out)
			}
			if warning != "" {
				req.Warn(warning)
			}
			if err != nil || o.responds() {
				yield(body, err)
			}
		}
	}
	all := []Endpoint{e}
	for _, v := range o.Variants {
		all = append(all, o.variant(v).endpoints(handle)...)
	}
	return all
}

// Endpoint describes the list's route, without a handler.
func (l List[In, Item]) Endpoint() Endpoint {
	e := Op[In, Item](l).Endpoint()
	e.Stream = true
	return e
}

// Parse reads and validates a REST request.
func (l List[In, Item]) Parse(from param.Source) (In, error) { return Op[In, Item](l).Parse(from) }

// Bind attaches the handler. The response ends at its first error.
func (l List[In, Item]) Bind(handle func(context.Context, In) iter.Seq2[Item, error]) Binding {
	e := l.Endpoint()
	e.Serve = func(ctx context.Context, req Request) iter.Seq2[any, error] {
		return func(yield func(any, error) bool) {
			in, err := l.Parse(req.Source)
			if err != nil {
				yield(nil, err)
				return
			}
			for item, err := range handle(ctx, in) {
				if !yield(item, err) {
					return
				}
			}
		}
	}
	return boundList{e}
}

type boundList []Endpoint

func (b boundList) Endpoints() []Endpoint { return b }

func (b boundList) register(*Registry) []Endpoint { return b }

// Unfiltered adapts a function that lists items and takes no request.
func Unfiltered[Item any](f func(context.Context) iter.Seq2[Item, error]) func(context.Context, None) iter.Seq2[Item, error] {
	return func(ctx context.Context, _ None) iter.Seq2[Item, error] { return f(ctx) }
}

// Items yields err if it is not nil, and otherwise the items.
func Items[Item any](items []Item, err error) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		if err != nil {
			var none Item
			yield(none, err)
			return
		}
		for _, item := range items {
			if !yield(item, nil) {
				return
			}
		}
	}
}
