package share

import (
	"context"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The blocks of an upload that was to be pinned and failed stay until GC. They have an allowance of their
// own, because counting them against the quota would refuse the retry.
const (
	failedQuotas   = 4         // the allowance, as a multiple of max-bytes
	failedDrain    = time.Hour // the time in which one quota of them stops counting
	minFailedQuota = 2 << 20   // a smaller max-bytes counts as this many bytes
)

// failedNow returns the current account of a namespace's failed uploads, and their allowance, which is 0 if
// there is no limit. The caller holds u.mu.
func (u *Unpinned) failedNow(namespace string) (now unpinnedAccount, allowance float64) {
	n, _ := u.lookup(namespace)
	if n.Quota.MaxBytes == 0 {
		return now, 0
	}
	quota := float64(max(n.Quota.MaxBytes, minFailedQuota))
	now = unpinnedAccount{at: time.Now(), created: n.Created, collections: u.collections()}
	if old := u.failed[namespace]; now.continues(old) {
		now.bytes = max(0, old.bytes-quota*now.at.Sub(old.at).Seconds()/failedDrain.Seconds())
	}
	return now, failedQuotas * quota
}

// CheckFailed fails with api.CodeOverQuota if earlier failures leave no room for an upload of that many bytes.
func (u *Unpinned) CheckFailed(namespace string, bytes uint64) error {
	if u == nil {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if _, exists := u.failed[namespace]; !exists {
		return nil
	}
	now, allowance := u.failedNow(namespace)
	if now.bytes == 0 {
		delete(u.failed, namespace)
	} else if now.bytes+float64(bytes) > allowance {
		// The upload may have more bytes to come, and those so far fill the allowance. So wait for one quota.
		wait := failedDrain + time.Duration(max(0, now.bytes/allowance-1)*failedQuotas*float64(failedDrain))
		return api.Errorf(api.CodeOverQuota, "failed uploads of namespace %s have left %s of garbage, and its quota allows %s including this upload; "+
			"nothing was pinned: wait %s (less for a small upload), or have GC run or max-bytes raised",
			namespace, humanize.IBytes(uint64(now.bytes)), humanize.IBytes(uint64(allowance)), (wait + time.Second - 1).Truncate(time.Second))
	}
	return nil
}

// ChargeFailed counts the bytes that an upload of the caller in ctx stored before it failed with err. It does
// nothing if err is nil or the cluster's fault.
func (u *Unpinned) ChargeFailed(ctx context.Context, bytes uint64, err error) {
	if u == nil || err == nil {
		return
	}
	switch api.CodeOf(err) {
	case api.CodeUnavailable, api.CodeNoLeader, api.CodeNoSpace, api.CodeNotEnoughPeers, api.CodeUnknownOutcome:
		if ctx.Err() == nil { // otherwise the client gave up
			return
		}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	namespace := api.CallerOf(ctx).In()
	if now, allowance := u.failedNow(namespace); allowance > 0 {
		now.bytes += float64(bytes)
		u.failed[namespace] = now
	}
}
