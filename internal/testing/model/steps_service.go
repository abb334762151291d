package model

import (
	"context"
	"fmt"
	"net/http"
	"strings"
)

// serviceKinds are the steps of the Pinning Service API. Name identifies a request.
func serviceKinds() []kind {
	drawNew := func(g generator, s *Step) {
		g.origin(s)
		s.Max = oneOf(g.rng, 1, 2, 2, 3)
		s.Name = fmt.Sprint(s.Seed)
	}
	return []kind{
		{name: "request", feature: apis, weight: 3, routes: []string{"pinning POST /pins"}, draw: drawNew, perform: (*run).createRequest},
		{name: "replace request", feature: apis, weight: 3, routes: []string{"pinning POST /pins/{requestid}"},
			draw: func(g generator, s *Step) { drawNew(g, s); s.Old = oneOf(g.rng, g.Items...) },
			possible: func(r *run, s Step) bool {
				return len(r.openRequests(s.Namespace, s.Old)) > 0 && (s.Outside || r.covers(s.Item))
			}, perform: (*run).replaceRequest},
		{name: "remove request", feature: apis, weight: 2, routes: []string{"pinning DELETE /pins/{requestid}"},
			possible: func(r *run, s Step) bool { return len(r.openRequests(s.Namespace, s.Item)) > 0 }, perform: (*run).removeRequest},
	}
}

// openRequests returns the requests for an item that its namespace can address.
func (r *run) openRequests(namespace, item string) []claimID {
	return r.ids(func(id claimID, c claim) bool {
		return pinsOf(namespace, item)(id, c) && !c.doubt && r.requests[id] != ""
	})
}

// sendRequest creates a request, or replaces the one that the path names.
func (r *run) sendRequest(s Step, path string) (id claimID, accepted bool) {
	s.Min = s.Max // the API has one factor
	options, req := r.prepare(s)
	req.key = byRequest + s.Name
	pin := serviceRequest{Cid: r.pool[s.Item].cid().String(), Meta: map[string]string{"holdfast-replication": fmt.Sprint(s.Max)}}
	for _, origin := range options.Origins {
		pin.Origins = append(pin.Origins, origin.String())
	}
	return req.claimID, r.writeClaim(&req, func(ctx context.Context) (err error) {
		r.requests[req.claimID], err = r.service(ctx, s, http.MethodPost, path, &pin)
		return err
	})
}

func (r *run) createRequest(s Step) { r.sendRequest(s, "/pins") }

func (r *run) replaceRequest(s Step) {
	old := r.openRequests(s.Namespace, s.Old)[0]
	next, accepted := r.sendRequest(s, "/pins/"+r.requests[old])
	if _, exists := r.claims[next]; accepted {
		r.replace(old, next, r.began)
	} else if exists {
		r.maybe(func() { r.replace(old, next, r.began) })
	}
}

func (r *run) removeRequest(s Step) {
	id := r.openRequests(s.Namespace, s.Item)[0]
	r.write(func(ctx context.Context) error {
		if !strings.Contains(r.requests[id], ".") {
			r.fail(WrongBytes, id, "the requestid %q names all requests for its CID", r.requests[id])
		}
		return ignore(r.service(ctx, s, http.MethodDelete, "/pins/"+r.requests[id], nil))
	}, func() { r.unpin(id, r.began) })
}
