package denylist

import "github.com/multiformats/go-multihash"

// ListedRules are ClusterRules whose changes can be followed.
type ListedRules interface {
	ClusterRules
	// Revision returns a number that changes with the rules, and is 0 before the first.
	Revision() (uint64, error)
	Hashes() ([]multihash.Multihash, error)
}

// Changes follows the cluster's rules, for users that cannot look them up each time. The zero value has
// seen no rule. It is not safe for concurrent use.
type Changes struct {
	revision uint64
	denied   map[string]bool // by multihash
}

// Next returns the hashes that the cluster has denied, and those that it has allowed again, since the last
// successful call.
func (c *Changes) Next(l *Lists) (denied, allowed []multihash.Multihash, _ error) {
	if l == nil {
		return nil, nil, nil
	}
	rules, listed := l.cluster.(ListedRules)
	if !listed {
		return nil, nil, nil
	}
	revision, err := rules.Revision()
	if err != nil || revision == c.revision {
		return nil, nil, err
	}
	hashes, err := rules.Hashes()
	if err != nil {
		return nil, nil, err
	}
	now := make(map[string]bool, len(hashes))
	for _, hash := range hashes {
		if now[string(hash)] = true; !c.denied[string(hash)] {
			denied = append(denied, hash)
		}
	}
	for hash := range c.denied {
		if !now[hash] {
			allowed = append(allowed, multihash.Multihash(hash))
		}
	}
	c.revision, c.denied = revision, now
	return denied, allowed, nil
}

// Denied returns all hashes that were denied at the last call of Next.
func (c *Changes) Denied() (all []multihash.Multihash) {
	for hash := range c.denied {
		all = append(all, multihash.Multihash(hash))
	}
	return all
}
