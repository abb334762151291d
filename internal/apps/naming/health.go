package naming

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
)

const (
	alertAfter      = 15 * time.Minute // or a quarter of the lifetime, if that is less
	maxNamedInAlert = 5
)

// failure is a series of failed rounds. The zero value means that the last round succeeded.
type failure struct {
	message        string // of the first round, so that a varying text causes no further writes
	since, alertAt time.Time
}

// note records the outcome of a round in f.
func (r *renewer) note(ctx context.Context, f *failure, e entry, err error) {
	now := r.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hasPut = r.hasPut || f == &r.putFailure
	switch {
	case ctx.Err() != nil:
	case err == nil || errors.Is(err, api.ErrNotFound): // the name or its namespace has just been removed
		*f = failure{}
	case f.message == "":
		*f = failure{fmt.Sprintf("%.500s", strings.ToValidUTF8(err.Error(), "?")), now, now.Add(min(alertAfter, e.Value.Lifetime/4))}
		r.Logger.Warn("cannot maintain an IPNS name; retrying", "namespace", r.key.Namespace, "name", r.key.Name, "err", err)
	}
}

// storeError copies the current failure to the record, where every peer can read it.
func (r *renewer) storeError(ctx context.Context, e entry) {
	r.mu.Lock()
	message, known := cmp.Or(r.maintainFailure.message, r.putFailure.message), r.hasPut
	r.mu.Unlock()
	if message != e.Value.LastError && (known || message != "") {
		_, _ = r.update(ctx, e, "", func(stored *record) error { // the next round tries again
			stored.LastError = message
			return nil
		})
	}
}

// Conditions returns, on the leader, the alert conditions about failing names: one for the default namespace,
// and one for all others.
func (l *Leader) Conditions() []api.Condition {
	return append(l.failing(""), l.failing(api.SubjectTenants)...)
}

func (l *Leader) failing(subject string) []api.Condition {
	tenants, now := subject == api.SubjectTenants, l.now()
	var failing alerts.Failures
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, r := range l.renewers {
		f := cmp.Or(r.putFailure, r.maintainFailure)
		if tenants != (key.Namespace == api.DefaultNamespace) && f.message != "" && walltime.Elapsed(f.since, now, f.alertAt.Sub(f.since)) {
			failing.Add(key.Name, key.Namespace, f.since)
		}
	}
	return failing.Raise(api.AlertName, subject, "the leader cannot renew or distribute the record, or keep the target, of "+failing.List(maxNamedInAlert))
}
