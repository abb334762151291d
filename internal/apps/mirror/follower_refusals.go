package mirror

import (
	"errors"
	"fmt"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// maxOversized is the number of entries with understated sizes after which a pass pins no more.
const maxOversized = 16

var errOversized = errors.New("it is larger than its published size, or than the peers' pins.max_size")

// refusals counts the selected entries that are not pinned.
type refusals struct {
	Count     uint64 `json:"count"`
	Bytes     uint64 `json:"bytes"`
	Oversized int    `json:"oversized,omitempty"`
	Quota     bool   `json:"quota,omitempty"` // some exceeded the namespace's quota, so every check retries them
	Example   string `json:"example"`
}

func (r *refusals) add(c cid.Cid, size uint64, why error) {
	r.Count++
	r.Bytes += size
	r.Quota = r.Quota || api.CodeOf(why) == api.CodeOverQuota
	if errors.Is(why, errOversized) {
		r.Oversized++
	}
	if r.Example == "" {
		r.Example = fmt.Sprintf("%.100s: %.200s", c, why)
	}
}

// skipReason returns why this pass should not try any more new entries, or nil.
func (r refusals) skipReason() error {
	switch {
	case r.Oversized >= maxOversized:
		return api.Errorf(api.CodeTooLarge, "at least %d others are larger than their published sizes", maxOversized)
	case r.Quota:
		return api.Errorf(api.CodeOverQuota, "the namespace has reached its quota")
	}
	return nil
}

func (r refusals) err() error {
	if r.Count == 0 {
		return nil
	}
	return fmt.Errorf("%d of the selected pins cannot be kept, such as %s", r.Count, r.Example)
}

// isRefusal reports whether a pin failed for a reason that concerns only that entry.
func isRefusal(err error) bool {
	code := api.CodeOf(err)
	return code == api.CodeInvalid || code == api.CodeOverQuota || code == api.CodeTooLarge || code == api.CodeForbidden
}

// permanentFailure returns why an entry will never be complete, or nil. A holder that is unreachable may have a copy.
func permanentFailure(claim api.Claim, info api.GlobalPinInfo) error {
	switch reason := copies.In(info).FailedForGood(); {
	case reason == "":
		return nil
	case reason == api.ReasonUndecodable:
		return errors.New("its links cannot be decoded")
	case claim.Limit > 0 && api.Bytes(claim.Limit) < claim.Options.MaxSize:
		return errors.New("it exceeds the namespace's quota")
	}
	return errOversized
}
