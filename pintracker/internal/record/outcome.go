package record

import "github.com/holdfast-ipfs/holdfast/api"

// Started returns a queued record marked as in progress. It keeps Due for Interrupted.
func Started(rec Record, now int64) Record {
	status := api.StatusPinning
	if rec.Class == Unpin {
		status = api.StatusUnpinning
	}
	rec.Status, rec.Since, rec.Class = status, now, Idle
	return rec
}

// Aborted returns the record requeued after a cancelled operation, which does not count as an attempt.
func Aborted(rec Record, now int64) Record {
	if rec.Status == api.StatusUnpinning {
		rec.Status, rec.Since, rec.Class, rec.Due = api.StatusUnpinQueued, now, Unpin, now
		return rec
	}
	rec.Status, rec.Since, rec.Due = api.StatusPinQueued, now, now
	if rec.Class = Retry; rec.Attempts == 0 {
		rec.Class = classOfRank[rec.rank]
	}
	return rec
}

// Interrupted is like Aborted for an operation that the tracker's shutdown cancelled. The record
// gets its old queue position back, so that the order of pins is preserved. A due time in the past
// is safe because no queue is being read.
func Interrupted(rec Record, now int64) Record {
	due := rec.Due
	rec = Aborted(rec, now)
	if due > 0 { // records of earlier releases have no due time while in progress
		rec.Due = min(due, now)
	}
	return rec
}

// Pinned returns the record after the node has pinned the CID in the given mode.
func Pinned(rec Record, mode api.PinMode, now int64) Record {
	rec.Status, rec.Since, rec.Mode = api.StatusPinned, now, mode
	rec.Class, rec.Due, rec.Converting, rec.NeverStored = Idle, 0, false, false
	rec.Attempts++
	rec.Claims.Complete(mode, rec.Blocks, rec.Bytes)
	rec.Code, rec.ErrText, rec.Reason, rec.Loss = "", "", "", ""
	return rec
}

// Lost returns a record requeued because what it had pinned is incomplete. why is shown to users.
func Lost(rec Record, why error, now int64) Record {
	if rec.Claims.Lose(api.ModeDirect); rec.Status != api.StatusPinned { // only its shallow copies were complete
		return Recovered(rec, now)
	}
	rec.rank = rec.rank.aged()
	rec.Status, rec.Since, rec.Class, rec.Due = api.StatusPinQueued, now, classOfRank[rec.rank], now
	rec.Attempts, rec.Code, rec.ErrText, rec.Reason, rec.Loss = 0, "", "", api.ReasonOf(why), why.Error()
	return rec
}

// InOtherRepo returns the record of an unfinished pin after the repository has changed. Only a failure shows that
// the old one lacked the pin: a record that is merely queued may have been pinned just before a crash.
func InOtherRepo(rec Record) Record {
	rec.NeverStored = rec.Code != "" && rec.Loss == "" && !rec.Converting && rec.Claims.Deepest() == ""
	rec.Claims.Lose(api.ModeDirect)
	return rec
}

// Orphan returns a record that queues the unpin of a CID that the IPFS node has pinned for the
// cluster but that had no record.
func Orphan(now int64) Record {
	return Record{Status: api.StatusUnpinQueued, Since: now, Class: Unpin, Due: now, rank: rankOld}
}

// IsOrphan reports whether the record has never matched a pin of the pinset.
func (r *Record) IsOrphan() bool { return r.Revision == 0 }

// Postponed returns the record of an unpin that must wait. why is shown to users.
func Postponed(rec Record, pin api.Pin, why string, now int64) Record {
	if !rec.Rejected() {
		rec.Reason = ""
	}
	rec.Revision = max(rec.Revision, pin.Revision)
	rec.Status, rec.Class, rec.Due = api.StatusUnpinQueued, Unpin, now+int64(PostponeDelay)
	rec.Code, rec.ErrText = "", why
	return rec
}

// Due returns a failed record queued for an immediate retry.
func Due(rec Record, now int64) Record {
	rec.Since, rec.Due = now, now
	if rec.Status == api.StatusUnpinError {
		rec.Status, rec.Class = api.StatusUnpinQueued, Unpin
	} else {
		rec.Status, rec.Class = api.StatusPinQueued, Retry
	}
	return rec
}

// Recovered is like Due for a retry that a user requested: the pin is queued as fresh and its
// attempt count is reset.
func Recovered(rec Record, now int64) Record {
	rec = Due(rec, now)
	rec.Attempts = 0
	if rec.Class == Retry {
		rec.Class = Fresh
	}
	return rec
}

// GivenUp returns the record of a pin that will not fit on the disk. It is retried only on request.
func GivenUp(rec Record, why string) Record {
	rec.Class, rec.Due, rec.ErrText = Idle, 0, why
	rec.rank = rec.rank.aged()
	return rec
}
