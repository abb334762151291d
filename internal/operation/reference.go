package operation

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Declaration is an Op or a List, as the generators of the references see it.
type Declaration interface {
	Describe() Description
	// Sampled binds the operation to a handler that returns err or, if that is nil, the operation's Sample.
	Sampled(err error) Binding
}

// Description holds the fields of a declaration that concern the calls between peers.
type Description struct {
	Name, Summary string
	Scope         api.Scope
	Roles         Roles
	Since         uint32
}

// Describe implements Declaration.
func (o Op[In, Out]) Describe() Description {
	return Description{Name: o.Name, Summary: o.Summary, Scope: o.Scope, Roles: o.Roles, Since: o.Since}
}

// Sampled implements Declaration.
func (o Op[In, Out]) Sampled(err error) Binding {
	return o.Bind(func(context.Context, In) (Out, error) { return o.Sample, err })
}

// Describe implements Declaration.
func (l List[In, Item]) Describe() Description { return Op[In, Item](l).Describe() }

// Sampled implements Declaration.
func (l List[In, Item]) Sampled(err error) Binding {
	return l.Bind(func(context.Context, In) iter.Seq2[Item, error] { return Items([]Item{l.Sample}, err) })
}
