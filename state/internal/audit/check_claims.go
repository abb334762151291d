package audit

import (
	"bytes"
	"errors"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// checkClaimed verifies that a pin agrees with the claims on it in owner, replication, mode and
// expiry (INV-CLAIM), and adds it to the expected counters of claimed pins.
func (k *checker) checkClaimed(c []byte, pin *statepb.Pin) error {
	if layout.TypeNames[pin.Type] != "" && !slices.ContainsFunc(pin.Holders, func(number uint32) bool { return number > k.peers }) {
		layout.CountClaimed(k.counted, pin, 1)
	}
	if !pin.Claimed {
		if len(pin.Namespace) > 0 {
			k.report("the pin %s has no claims but belongs to namespace %q", cidText(c), pin.Namespace)
		}
		return nil
	}
	var claims []*statepb.Claim
	err := layout.Scan(k.r, append([]byte{layout.PrefixClaimByCid}, c...), func(key, _ []byte) error {
		claim, _, err := k.claimOf(key)
		if claim != nil { // otherwise checkClaimIndexes reports the key
			claims = append(claims, claim)
		}
		return err
	})
	if err != nil {
		return err
	}
	k.satisfied += uint64(len(claims))
	if len(claims) == 0 {
		k.report("the pin %s is marked as claimed, but no claim on it can be found", cidText(c))
	} else if owner := layout.OwnerOf(claims); !bytes.Equal(owner, pin.Namespace) {
		k.report("the pin %s belongs to namespace %q, its claims say %q", cidText(c), pin.Namespace, owner)
	}
	for _, claim := range claims {
		if option := layout.Unsatisfied(pin, claim); option != "" {
			k.report("the %s of the pin %s does not satisfy a claim of namespace %s", option, cidText(c), claim.Namespace)
		}
	}
	return nil
}

// claimOf returns the claim that an index key refers to. It is nil if the key is corrupt, or the claim
// is missing or corrupt.
func (k *checker) claimOf(key []byte) (*statepb.Claim, cid.Cid, error) {
	c, ref, corrupt := layout.ParseClaimKey(key)
	if corrupt != nil {
		return nil, cid.Undef, nil
	}
	value, _, err := layout.Get(k.r, layout.ClaimKey(c.Bytes(), ref))
	claim, _ := layout.DecodeClaim(ref, value)
	return claim, c, err
}

// eachClaim calls fn with every claim that can be decoded. It reports the others if verbose is set.
func (k *checker) eachClaim(verbose bool, fn func(c cid.Cid, claim *statepb.Claim, hash uint64) error) error {
	return k.scan(layout.PrefixClaim, func(key, value []byte) error {
		var claim *statepb.Claim
		c, ref, err := layout.ParseClaimKey(key)
		if err == nil {
			claim, err = layout.DecodeClaim(ref, value)
		}
		if err == nil {
			return fn(c, claim, layout.RecordHash(key, value))
		}
		if verbose {
			k.report("the claim under key %x cannot be read: %v", key, err)
		}
		return nil
	})
}

// readClaims checks every claim and computes the expected counters (INV-USAGE) and index checksums.
func (k *checker) readClaims() error {
	var lastCid cid.Cid
	var last *statepb.Namespace
	var onCid []*statepb.Claim // the claims of last on lastCid so far, and the entries of its trash once a name is among them
	var named bool
	version := layout.EnabledVersion(k.meta)
	err := k.eachClaim(true, func(c cid.Cid, claim *statepb.Claim, hash uint64) error {
		if _, err := layout.ClaimFromProto(c, claim); err != nil {
			k.report("a claim of namespace %s is invalid: %v", claim.Namespace, err)
		}
		k.keys.FillClaim(c.Bytes(), claim)
		k.expect(k.keys.Keys...)
		k.counted.RecordSum += hash
		k.counted.Claims++
		name := string(claim.Namespace)
		if name == api.DefaultNamespace {
			k.counted.DefaultClaims++
			return nil
		}
		usage := k.namespaces[name]
		if usage == nil {
			usage = &statepb.Namespace{}
			k.namespaces[name] = usage
		}
		usage.Claims++
		if claim.Pending {
			usage.Pending++
		}
		if usage != last || c != lastCid {
			usage.Cids++
			onCid, named = onCid[:0], false
		}
		usage.Bytes -= layout.NameExcess(onCid, name, version)
		if onCid = append(onCid, claim); !named && layout.IsTarget(claim, version) {
			entries, err := k.trashEntries(name, c)
			if err != nil {
				return err
			}
			onCid, named = append(onCid, entries...), true
		}
		usage.Bytes += layout.OwnCharge(claim, version) + layout.NameExcess(onCid, name, version)
		last, lastCid = usage, c
		return nil
	})
	if err != nil || k.satisfied == k.counted.Claims {
		return err
	}
	return k.eachClaim(false, k.reportUnpinned)
}

// trashEntries returns the entries for c in the trash of a namespace, except corrupt ones.
func (k *checker) trashEntries(namespace string, c cid.Cid) (entries []*statepb.Claim, _ error) {
	err := layout.Scan(k.r, layout.ClaimKey(c.Bytes(), layout.ClaimRef{Namespace: trash.Of(namespace)}), func(key, _ []byte) error {
		entry, _, err := k.claimOf(key)
		if entry != nil {
			entries = append(entries, entry)
		}
		return err
	})
	return entries, err
}

// reportUnpinned reports a claim whose CID has no pin, or a pin not marked as claimed (INV-CLAIM).
func (k *checker) reportUnpinned(c cid.Cid, claim *statepb.Claim, _ uint64) error {
	key := layout.PinKey(c.Bytes())
	value, found, err := layout.Get(k.r, key)
	switch {
	case err != nil:
		return err
	case !found:
		k.report("namespace %s has a claim on %s, which is not pinned", claim.Namespace, c)
	case !k.decode(key, value, false).GetClaimed():
		k.report("namespace %s has a claim on %s, whose pin is not marked as claimed", claim.Namespace, c)
	}
	return nil
}

func (k *checker) checkClaimIndexes() error {
	for _, index := range layout.ClaimIndexes {
		ok, err := k.asExpected(index)
		if err == nil && !ok {
			err = errors.Join(k.reportMissingClaims(index), k.reportExtraClaims(index))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (k *checker) reportMissingClaims(index layout.Index) error {
	return k.eachClaim(false, func(c cid.Cid, claim *statepb.Claim, _ uint64) error {
		k.keys.FillClaim(c.Bytes(), claim)
		for _, key := range k.keys.Keys {
			if key[0] != index.Prefix {
				continue
			}
			_, found, err := layout.Get(k.r, key)
			if err != nil {
				return err
			}
			if !found {
				k.report("the %s is missing a claim of namespace %s on %s: no key %x", index.Name, claim.Namespace, c, key)
			}
		}
		return nil
	})
}

func (k *checker) reportExtraClaims(index layout.Index) error {
	return k.scan(index.Prefix, func(key, _ []byte) error {
		claim, c, err := k.claimOf(key)
		if err != nil {
			return err
		}
		if k.keys.FillClaim(c.Bytes(), claim); !slices.ContainsFunc(k.keys.Keys, func(want []byte) bool { return bytes.Equal(want, key) }) {
			k.report("the %s has the key %x, which matches no claim", index.Name, key)
		}
		return nil
	})
}

// checkClaimCounts compares the stored claim counters and record checksum with the recomputed ones.
func (k *checker) checkClaimCounts() error {
	for _, counter := range []struct {
		name      string
		got, want []uint64
	}{
		{"claims", []uint64{k.counted.Claims}, []uint64{k.meta.Claims}},
		{"claims of the default namespace", []uint64{k.counted.DefaultClaims}, []uint64{k.meta.DefaultClaims}},
		{"claimed pins", []uint64{k.counted.ClaimedPins}, []uint64{k.meta.ClaimedPins}},
		{"pins that are only in a trash", []uint64{k.counted.TrashedPins}, []uint64{k.meta.TrashedPins}},
		{"shards", []uint64{k.counted.ShardPins}, []uint64{k.meta.ShardPins}},
		{"pins of other namespaces by type", k.counted.ForeignTypes, k.meta.ForeignTypes},
		{"pins of other namespaces by peer number", k.counted.ForeignHolders, k.meta.ForeignHolders},
	} {
		if !slices.Equal(counter.got, counter.want) {
			k.report("the number of %s is %d, the counter says %d", counter.name, counter.got, counter.want)
		}
	}
	if k.counted.RecordSum != k.meta.RecordSum {
		k.report("the claims, namespaces, usage, tokens, events, webhooks and records have the checksum %x, want %x", k.counted.RecordSum, k.meta.RecordSum)
	}
	return nil
}
