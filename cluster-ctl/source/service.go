package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// statusFailed does not mean that the content is gone: IPFS Cluster calls a pin failed as soon as one of its peers has an error with it.
const statusFailed = "failed"

// page is a response of GET /pins.
type page struct {
	Count   json.Number
	Results []request
}

// count returns the number of matching pins that the service reports, or 0 if it reports none.
func (p page) count() int {
	n, _ := strconv.Atoi(p.Count.String())
	return n
}

// request is one pin as a pinning service lists it: the PinStatus object of the specification.
type request struct {
	RequestID text
	Status    string
	Created   timestamp
	Pin       struct {
		Cid, Name text
		Origins   []string
		Meta      map[string]text
	}
	Delegates []string

	err error // decoding error
}

// UnmarshalJSON keeps the error of one malformed pin, so that the rest of its page is read.
func (r *request) UnmarshalJSON(data []byte) error {
	type plain request
	if err := json.Unmarshal(data, (*plain)(r)); err != nil {
		r.err = api.Errorf(api.CodeInvalid, "invalid pin record from the service: %w", err)
	}
	return nil
}

// text is a JSON string, or another value as it was written.
type text string

func (t *text) UnmarshalJSON(data []byte) error {
	if json.Unmarshal(data, (*string)(t)) != nil {
		*t = text(data)
	}
	return nil
}

// timestamp is an RFC 3339 time. Without a zone it is UTC; one that cannot be read is zero.
type timestamp struct{ time.Time }

func (t *timestamp) UnmarshalJSON(data []byte) error {
	written := strings.Replace(strings.Trim(string(data), `"`), " ", "T", 1)
	for _, zone := range []string{"", "Z"} {
		if parsed, err := time.Parse(time.RFC3339, written+zone); err == nil {
			t.Time = parsed
		}
	}
	return nil
}

// key identifies a listed pin, even if the service's request IDs are missing or not unique.
func (r request) key() string {
	if r.RequestID == "" {
		return r.Created.String() + " " + string(r.Pin.Cid)
	}
	return string(r.RequestID + " " + r.Pin.Cid)
}

// toPin converts a request to a pin. Its origins are the service's delegates, which have the
// content, or else the pin's own origins.
func (r request) toPin(local bool) Pin {
	pin := newPin(string(r.Pin.Cid), string(r.Pin.Name))
	pin.Options.Mode = api.ModeRecursive
	if r.err != nil {
		pin.Err = r.err
	}
	if len(r.Pin.Meta) > 0 {
		pin.Options.Metadata = map[string]string{}
	}
	for key, value := range r.Pin.Meta {
		pin.Options.Metadata[key] = string(value)
	}
	if pin.Options.Origins = reachable(r.Delegates, local); len(pin.Options.Origins) == 0 {
		pin.Options.Origins = reachable(r.Pin.Origins, local)
	}
	return pin
}

// service is a pinning service whose pins are read.
type service struct{ server }

func openService(ctx context.Context, s service) (Source, error) {
	// List the statuses in lifecycle order, so that a pin that advances between two listings is not missed.
	statuses := []string{"queued", "pinning", "pinned", statusFailed}
	filters := []string{strings.Join(statuses, ",")}
	first, err := s.page(ctx, url.Values{"status": filters, "limit": {"1"}})
	if err != nil && !rejected(err) {
		return Source{}, err
	}
	// Some services reject a list of statuses, and some use only the first one. To detect the latter,
	// compare with a query for "pinned" alone.
	var pinned page
	if err := s.retry(ctx, overloaded, func() (err error) {
		pinned, err = s.page(ctx, url.Values{"status": {"pinned"}, "limit": {"1"}})
		return err
	}); err != nil {
		return Source{}, err
	}
	if err != nil || pinned.count() > first.count() || len(pinned.Results) > len(first.Results) {
		filters = statuses
	}
	name := "a pinning service"
	if first.count() > len(first.Results) && len(filters) == 1 {
		name += fmt.Sprintf(" with %d pins", first.count())
	}
	return Source{Name: name, Pins: s.pins(ctx, filters)}, nil
}

// page sends one GET /pins.
func (s service) page(ctx context.Context, query url.Values) (page, error) {
	p, err := get[page](ctx, s.server, http.MethodGet, "/pins", query)
	if err == nil && p.Count == "" && p.Results == nil {
		err = errors.New("the response to GET /pins has no count and no results")
	}
	return p, err
}

// pins lists the pins of each status filter.
func (s service) pins(ctx context.Context, filters []string) iter.Seq2[Pin, error] {
	return func(yield func(Pin, error) bool) {
		var problems []error
		failed := 0
		for _, filter := range filters {
			l := listing{service: s, status: filter, limit: pageSize, seen: map[string]bool{}, yield: func(r request) bool {
				if r.Status == statusFailed {
					failed++
				}
				return yield(r.toPin(s.local()), nil)
			}}
			err := l.run(ctx)
			if errors.Is(err, errStopped) {
				return
			}
			if lacksStatus := filter == statusFailed && rejected(err) && len(l.seen) == 0; !lacksStatus {
				problems = append(problems, err)
			}
		}
		if failed > 0 {
			s.notify(fmt.Sprintf("the service calls %d of its pins failed; they are imported too, and 'cluster-ctl status' shows whether their content arrives", failed))
		}
		if err := errors.Join(problems...); err != nil {
			yield(Pin{}, fmt.Errorf("list the pins: %w", err))
		}
	}
}
