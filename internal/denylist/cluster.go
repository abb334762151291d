package denylist

import (
	"net/http"
	"strings"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

// ClusterRules are the replicated rules. No line of a file can allow what they deny.
type ClusterRules interface {
	HasRules() bool
	Denies(multihash.Multihash) (bool, error)
}

// StripeRules are ClusterRules that know the erasure-coded shards.
type StripeRules interface {
	ClusterRules
	// IsStripeHead reports whether a hash is that of the root block of such a shard.
	IsStripeHead(multihash.Multihash) (bool, error)
}

// With adds the cluster's rules to l, which may be nil and must not be in use yet.
func (l *Lists) With(cluster ClusterRules) *Lists {
	if l == nil {
		l = &Lists{}
		l.rules.Store(newRules())
	}
	l.cluster = cluster
	return l
}

// Active reports whether l may deny anything now.
func (l *Lists) Active() bool {
	return l != nil && (len(l.paths) > 0 || l.cluster != nil && l.cluster.HasRules())
}

// IsEmpty reports whether c is one of the empty blocks that are never denied.
func IsEmpty(c cid.Cid) bool { return newRules().empty[string(c.Hash())] }

// clusterDenial applies the cluster's rules. If they cannot be read, nothing is served.
func (l *Lists) clusterDenial(s subject, what func() string) error {
	if l.cluster == nil {
		return nil
	}
	if s.hash == nil { // a key has a hash, and one written as Qm... cannot be told from a CID
		s.hash = reported.RuleCid("/ipns/" + s.name).Hash()
	}
	if err := l.ruleDenial(s.hash, what); err != nil {
		return err
	}
	return l.stripeDenial(s.hash, what)
}

// directoryDenial applies the cluster's rules for the directories of a name. path is clean, and relative to s.
func (l *Lists) directoryDenial(s subject, path, what string) error {
	if l.cluster == nil || s.space != "ipns" || path == "" || !l.cluster.HasRules() {
		return nil
	}
	if s.hash != nil {
		s.name = cid.NewCidV1(cid.Libp2pKey, s.hash).String()
	}
	dir, err := reported.ParseRuleName(s.name)
	if err != nil {
		return nil // no rule has an invalid name
	}
	segments := strings.SplitN(path, "/", reported.MaxRuleDepth+1)
	for _, segment := range segments[:min(len(segments), reported.MaxRuleDepth)] {
		dir += "/" + segment
		if err := l.ruleDenial(reported.RuleCid(dir).Hash(), func() string { return what }); err != nil {
			return err
		}
	}
	return nil
}

func (l *Lists) ruleDenial(hash multihash.Multihash, what func() string) error {
	switch denied, err := l.cluster.Denies(hash); {
	case err != nil:
		return &Denial{Status: http.StatusServiceUnavailable, What: what(), why: "the cluster's deny rules cannot be read; try another peer"}
	case denied:
		return &Denial{Status: http.StatusGone, What: what(), why: "it is on the cluster's denylist"}
	}
	return nil
}

// stripeDenial withholds the heads of stripes, for Lists that are Active. A head leads to the parity, from which a
// denied block can be computed. It covers every stripe, because most peers do not know which one has a block.
func (l *Lists) stripeDenial(hash multihash.Multihash, what func() string) error {
	stripes, known := l.cluster.(StripeRules)
	if !known {
		return nil
	}
	switch head, err := stripes.IsStripeHead(hash); {
	case err != nil:
		return &Denial{Status: http.StatusServiceUnavailable, What: what(), why: "the pinset cannot be read; try another peer"}
	case head:
		return &Denial{Status: http.StatusGone, What: what(),
			why: "it is a shard whose parity could reveal a block that is on a denylist; use the CID of its pin"}
	}
	return nil
}

// Offline returns the Denial for a site of a suspended namespace. It names neither the namespace nor the reason.
func Offline(name string) *Denial {
	return &Denial{Status: http.StatusGone, What: name, why: "the operator has taken this site offline"}
}
