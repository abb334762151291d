package route

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Route is an operation of an API as its documents tell of it.
type Route struct {
	Method  string
	Path    string     // a template of gorilla/mux
	Does    string     // one sentence
	Params  []Param    // its own
	Sets    []Set      // those that it shares with others
	Body    *Body      // nil: none
	Answers []any      // a value of each type that it can answer with; none: 204
	Many    bool       // any number of answers, each a line; 204 if there are none
	Media   string     // of the answer; "": application/json
	Fails   []api.Code // how it can fail, besides what every route can
	Example string     // the query of an example
}

// Set is a group of parameters that several routes have.
type Set struct {
	Name   string // as in "the options of a pin"
	Params []Param
}

// All are the route's own parameters and the shared ones.
func (r Route) All() []Param {
	out := slices.Clone(r.Params)
	for _, set := range r.Sets {
		out = append(out, set.Params...)
	}
	return out
}

// Param is a parameter of a query. The handlers see no others.
type Param struct {
	Name  string // one that ends in "-KEY" stands for all that begin like it
	Kind  Kind
	Means string
}

// Kind is what a parameter's text can be.
type Kind string

// The kinds, as documents call them.
const (
	Text      Kind = "text"
	Bool      Kind = "true or false"
	Integer   Kind = "whole number"
	Count     Kind = "number from 0"
	Cid       Kind = "CID"
	Cids      Kind = "CIDs"
	Peer      Kind = "peer ID"
	Peers     Kind = "peer IDs"
	Names     Kind = "names"
	Addresses Kind = "multiaddrs"
	Time      Kind = "time"
	Duration  Kind = "duration"
	Object    Kind = "JSON object"
)

// Body is what a request carries.
type Body struct {
	Media   string
	Means   string
	Shape   any    // a value of the type of the body, or of each line of it; nil: bytes
	Example string // what curl is given
}
