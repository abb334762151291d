package alerts

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Failures collects failing objects of namespaces, such as follows, for one alert. The zero value is empty.
type Failures struct {
	names []string
	since time.Time // of the oldest
}

// Add records an object that has been failing since a time.
func (f *Failures) Add(name, namespace string, since time.Time) {
	if len(f.names) == 0 || since.Before(f.since) {
		f.since = since
	}
	f.names = append(f.names, name+" in namespace "+namespace)
}

// List names up to limit of the objects, and counts the others.
func (f *Failures) List(limit int) string {
	slices.Sort(f.names)
	text := strings.Join(f.names[:min(len(f.names), limit)], ", ")
	if more := len(f.names) - limit; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// Raise returns the condition, or nil if nothing fails. subject is api.SubjectTenants, or "" for the default namespace.
func (f *Failures) Raise(alert, subject, detail string) []api.Condition {
	if len(f.names) == 0 {
		return nil
	}
	return Raise(api.Condition{Name: alert, Subject: subject, Tenant: subject == api.SubjectTenants, Since: f.since,
		Count: uint64(len(f.names)), Detail: detail})
}
