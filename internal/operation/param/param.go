package param

import (
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// Source is a request as the server received it.
type Source struct {
	Query url.Values
	Path  func(name string) string // returns an unescaped path variable
	Now   time.Time                // relative times count from here
	Body  io.Reader

	// BaseURL returns the URL of the API as the client sees it. It may be nil.
	BaseURL func() string
}

// Target receives the unescaped parameters of a request that a client is building.
type Target struct {
	Query url.Values
	Path  map[string]string
}

// Param is a parameter, or a group of them, of the request type In. Query and Path build the usual ones.
type Param[In any] struct {
	Docs  []route.Param           // the query parameters
	Sets  []route.Set             // those that the reference describes once for several routes
	Read  func(*In, Source) error // nil if the router reads the parameter
	Write func(*In, Target) error // nil if clients do not send it

	check     func(In) error
	ignorable []string
}

// Check returns the query parameter p with a check of the entire request, whose error names p.
func (p Param[In]) Check(check func(In) error) Param[In] {
	p.check = func(in In) error { return Invalid(p.Docs[0].Name, check(in)) }
	return p
}

// Ignorable marks a query parameter that an older peer may ignore without harm. Clients send no other to such a peer.
func (p Param[In]) Ignorable() Param[In] {
	p.ignorable = []string{p.Docs[0].Name}
	return p
}

// Unused sets route.Param.Unused for the query parameter p.
func (p Param[In]) Unused(condition func(query url.Values, value string) string) Param[In] {
	doc := p.Docs[0]
	doc.Unused = condition
	p.Docs = []route.Param{doc}
	return p
}

// Given reports whether a request has the query parameter p.
func (p Param[In]) Given(from Source) bool { return from.Query.Get(p.Docs[0].Name) != "" }

// Query declares a query parameter that is stored in a field. If it is absent or empty, the field is left as it is.
func Query[In, T any](name string, t Type[T], field func(*In) *T, doc string) Param[In] {
	return Param[In]{
		Docs: []route.Param{{Name: name, Kind: t.Kind, Description: doc, Repeatable: t.repeatable}},
		Read: func(in *In, from Source) (err error) {
			if text := t.text(from.Query[name]); text != "" {
				*field(in), err = t.Parse(text)
			}
			return Invalid(name, err)
		},
		Write: func(in *In, to Target) error {
			if text := t.Format(*field(in)); text != "" {
				to.Query.Set(name, text)
			}
			return nil
		},
	}
}

// Path declares the path variable {name}. The client checks its value too, because a bad one could select
// another route.
func Path[In, T any](name string, t Type[T], field func(*In) *T) Param[In] {
	return Param[In]{
		Read: func(in *In, from Source) (err error) {
			*field(in), err = t.Parse(from.Path(name))
			if err != nil && api.CodeOf(err) != api.CodeInvalid {
				return Invalid(name, err)
			}
			return err
		},
		Write: func(in *In, to Target) error {
			value, err := t.Parse(t.Format(*field(in)))
			if err != nil {
				return err
			}
			if to.Path[name] = t.Format(value); to.Path[name] == "" {
				return api.Errorf(api.CodeInvalid, "the %s is empty; give one", name)
			}
			return nil
		},
	}
}

// Prefixed declares one query parameter for each key of a map.
func Prefixed[In any](prefix string, field func(*In) *map[string]string, doc string) Param[In] {
	return Param[In]{
		Docs: []route.Param{{Name: prefix + "KEY", Kind: route.Text, Description: doc}},
		Read: func(in *In, from Source) error {
			entries := field(in)
			for name, values := range from.Query {
				key, matches := strings.CutPrefix(name, prefix)
				switch {
				case !matches:
					continue
				case key == "":
					return Invalid(name, fmt.Errorf("missing key; use %sKEY=VALUE", prefix))
				case len(values) > 1:
					return Invalid(name, fmt.Errorf("given %d times; a key can have only one value", len(values)))
				case *entries == nil:
					*entries = map[string]string{}
				}
				(*entries)[key] = values[0]
			}
			return nil
		},
		Write: func(in *In, to Target) error {
			for key, value := range *field(in) {
				to.Query.Set(prefix+key, value)
			}
			return nil
		},
	}
}

// Whole is the field of a request that is a single value.
func Whole[T any](in *T) *T { return in }

// Namespace sends a field as the parameter that selects the namespace to act in. The router reads and documents it.
func Namespace[In any](field func(*In) *string) Param[In] {
	return Param[In]{Write: Query(route.NamespaceParam, Text, field, "").Write}
}

// Invalid returns err, if it is not nil, as the error of a parameter.
func Invalid(name string, err error) error {
	if err == nil {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "parameter %s invalid: %w", name, err)
}

// List holds the parameters of a route, in the order in which they are read and documented.
type List[In any] []Param[In]

// Read parses a request into in, and stops at the first error.
func (l List[In]) Read(in *In, from Source) error {
	for _, p := range l {
		if p.Read == nil {
			continue
		}
		if err := p.Read(in, from); err != nil {
			return err
		}
	}
	for _, p := range l {
		if p.check == nil {
			continue
		}
		if err := p.check(*in); err != nil {
			return err
		}
	}
	return nil
}

// Ignorable returns the names of the parameters that an older peer may ignore.
func (l List[In]) Ignorable() (names []string) {
	for _, p := range l {
		names = append(names, p.ignorable...)
	}
	return names
}

// Write encodes in. Only path variables can fail.
func (l List[In]) Write(in *In, to Target) error {
	for _, p := range l {
		if p.Write == nil {
			continue
		}
		if err := p.Write(in, to); err != nil {
			return err
		}
	}
	return nil
}

// Values encodes in. The list must have no path variables.
func (l List[In]) Values(in In) url.Values {
	query := url.Values{}
	_ = l.Write(&in, Target{Query: query})
	return query
}

// Docs describes the query parameters that are not Shared.
func (l List[In]) Docs() (docs []route.Param) {
	for _, p := range l {
		docs = append(docs, p.Docs...)
	}
	return docs
}

// Sets describes the Shared parameters.
func (l List[In]) Sets() (sets []route.Set) {
	for _, p := range l {
		sets = append(sets, p.Sets...)
	}
	return sets
}

// Within applies the parameters of the type Part to a field of that type.
func Within[In, Part any](field func(*In) *Part, params ...Param[Part]) Param[In] {
	list := List[Part](params)
	return Param[In]{Docs: list.Docs(), Sets: list.Sets(), ignorable: list.Ignorable(),
		Read:  func(in *In, from Source) error { return list.Read(field(in), from) },
		Write: func(in *In, to Target) error { return list.Write(field(in), to) },
	}
}

// Shared groups parameters that the reference describes once, under the heading name.
func Shared[In any](name string, params ...Param[In]) Param[In] {
	p := Within(Whole[In], params...)
	p.Docs, p.Sets = nil, []route.Set{{Name: name, Params: p.Docs}}
	return p
}
