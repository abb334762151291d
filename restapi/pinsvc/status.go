package pinsvc

import (
	"cmp"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/netconf"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

const (
	maxName      = 255 // longest pin name, in characters
	maxDelegates = 20
)

// pinBody is the Pin object of the Pinning Service API specification.
type pinBody struct {
	Cid     api.Cid           `json:"cid"`
	Name    string            `json:"name,omitempty"`
	Origins []string          `json:"origins,omitempty"`
	Meta    map[string]string `json:"meta,omitempty"`
}

// metaPrefix marks meta keys that set a cluster pin option, for which the specification has no
// field. The rest of the key is the name of the REST API parameter.
const metaPrefix = "holdfast-"

// options validates the body and converts it to pin options.
func (b pinBody) options() (api.PinOptions, error) {
	if !b.Cid.Defined() {
		return api.PinOptions{}, api.Errorf(api.CodeInvalid, "the cid is missing")
	}
	if utf8.RuneCountInString(b.Name) > maxName {
		return api.PinOptions{}, api.Errorf(api.CodeInvalid, "the name is longer than %d characters", maxName)
	}
	o := api.PinOptions{Name: b.Name, Mode: api.ModeRecursive, Metadata: b.Meta, Origins: selectOrigins(b.Origins)}
	for _, option := range api.Options {
		for _, param := range option.Params {
			text, given := b.Meta[metaPrefix+param.Name]
			if !option.InMeta || !given {
				continue
			}
			if err := param.Read(&o, api.Given{Text: text}); err != nil {
				return o, api.Errorf(api.CodeInvalid, "invalid value of the meta key %s%s: %w", metaPrefix, param.Name, err)
			}
		}
	}
	return o, o.Validate()
}

// pinStatus is the PinStatus object of the Pinning Service API specification.
type pinStatus struct {
	RequestID string            `json:"requestid"`
	Status    api.ServiceStatus `json:"status"`
	Created   fixedTime         `json:"created"`
	Pin       pinBody           `json:"pin"`
	Delegates []string          `json:"delegates"`
	Info      map[string]string `json:"info,omitempty"`
}

// fixedTime is encoded with exactly six fractional digits, so that the strings sort chronologically
// and strict parsers accept them.
type fixedTime time.Time

func (i fixedTime) MarshalJSON() ([]byte, error) {
	return []byte(time.Time(i).UTC().Format(`"2006-01-02T15:04:05.000000Z"`)), nil
}

func newStatus(found api.FoundPin) pinStatus {
	pin, info, id := found.Pin, found.Status, api.ClaimID{Cid: found.Pin.Cid, Key: found.Claim}
	s := pinStatus{RequestID: id.String(), Status: api.ServiceStatusOf(pin, info), Created: fixedTime(pin.Requested()),
		Pin: pinBody{Cid: pin.Cid, Name: pin.Name, Meta: pin.Metadata}, Delegates: delegates(info)}
	for _, origin := range pin.Origins {
		s.Pin.Origins = append(s.Pin.Origins, origin.String())
	}
	if s.Status != api.ServicePinned {
		if problem := copies.In(info).Problem(); problem != "" {
			s.Info = map[string]string{"status_details": problem}
		}
	}
	return s
}

// prependDetails puts text before the existing status details.
func (s *pinStatus) prependDetails(text string) {
	if fault := s.Info["status_details"]; fault != "" {
		text += "; " + fault
	}
	s.Info = map[string]string{"status_details": text}
}

// delegates returns addresses of the holders' IPFS nodes, to which a client connects to provide the
// blocks. Those with the widest scope come first. Within a scope the nodes' addresses are interleaved,
// so that truncation keeps some of each. A node with an address on the internet gives no container name.
func delegates(info api.GlobalPinInfo) []string {
	type delegate struct {
		scope, position int
		addr            string
	}
	var all []delegate
	for _, p := range delegateHolders(info) {
		var counts [scopeMachine + 1]int
		public := slices.ContainsFunc(p.IPFSAddresses, func(addr multiaddr.Multiaddr) bool { return scopeOf(addr) <= scopeRelay })
		for _, addr := range p.IPFSAddresses {
			if public && netconf.LocalName(addr) {
				continue
			}
			if _, err := addr.ValueForProtocol(multiaddr.P_P2P); err != nil && p.IPFS != "" {
				addr = multiaddr.Join(addr, multiaddr.StringCast("/p2p/"+p.IPFS.String()))
			}
			scope := scopeOf(addr)
			all = append(all, delegate{scope, counts[scope], addr.String()})
			counts[scope]++
		}
	}
	slices.SortFunc(all, func(a, b delegate) int {
		return cmp.Or(a.scope-b.scope, a.position-b.position, cmp.Compare(a.addr, b.addr))
	})
	out := []string{}
	for _, d := range all {
		if len(out) < maxDelegates && !slices.Contains(out, d.addr) {
			out = append(out, d.addr)
		}
	}
	return out
}

// delegateHolders returns the holders that answered and have an address. If there is none it returns all holders,
// because the specification requires a delegate.
func delegateHolders(info api.GlobalPinInfo) []copies.Holder {
	all := copies.In(info).Holders()
	up := slices.DeleteFunc(slices.Clone(all), func(h copies.Holder) bool {
		return copies.StateOf(h.PinInfoShort) == copies.Unreachable || len(h.IPFSAddresses) == 0
	})
	if len(up) == 0 {
		return all
	}
	return up
}

// From where an address can be reached, widest first.
const (
	scopeInternet = iota
	scopeRelay
	scopeNetwork
	scopeMachine
)

func scopeOf(addr multiaddr.Multiaddr) int {
	switch {
	case manet.IsIPLoopback(addr):
		return scopeMachine
	case manet.IsPrivateAddr(addr), netconf.LocalName(addr):
		return scopeNetwork
	case slices.ContainsFunc(addr, func(c multiaddr.Component) bool { return c.Code() == multiaddr.P_CIRCUIT }):
		return scopeRelay
	}
	return scopeInternet
}
